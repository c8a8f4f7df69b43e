using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>The write window and the round of sessions. All times are the test group's own.</summary>
public sealed class WriteWindowTests
{
    private const int Watchers = 300;

    // The follower tells its watchers of about one write in a millisecond.
    private static readonly ReplicaOptions _slow = TestSilo.DefaultOptions with
    {
        ApplyWork = 50_000,
        OverloadWork = 5_000_000,
        WindowWork = 1_000_000,
    };

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public void A_burst_to_many_watchers_at_a_follower_slows_the_writers_and_loses_nobody(int writers)
    {
        const int Writes = 5_000;
        var group = new TestGroup(3, options: _slow);
        Array.ForEach(group.Members, static member => member.Memory = new NoMemory());
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient[] watchers = Watch(group, follower);
        TestClient[] writing = [.. Enumerable.Range(0, writers).Select(_ => group.Join(leader, 40_000))];
        (long mostBehind, long end) = (0, leader.Replica.Machine.LastApplied + Writes);
        Array.ForEach(writing, writer => AddSets(writer, Writes / writers).Send());
        group.RunUntil(
            () =>
            {
                long applied = follower.Replica.Machine.LastApplied;
                mostBehind = Math.Max(mostBehind, leader.Replica.Machine.LastApplied - applied);
                return applied >= end;
            },
            "the last write");
        const int EventBytes = 33;
        Assert.Equal([(null, Writes * EventBytes)], watchers.Select(one => (one.Closed, one.Output.Length)).Distinct());
        // A few windows pass before the follower's first report arrives.
        Assert.InRange(mostBehind, 1, Writes / 3);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(14)]
    [InlineData(15)]
    [InlineData(16)]
    public void Pauses_and_credits_of_an_older_member_are_ignored(byte kind)
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient client = group.Join(leader);
        leader.Receive(group.Follower(leader).Id, [kind, leader.Level, .. new byte[kind == 10 ? 0 : 8]]);
        Assert.Equal(100, Proposed(leader.Replica, AddSets(client, 100).Send));
        Assert.Empty(leader.Blamed);
    }

    [Fact]
    public void The_window_limits_all_sessions_together_and_they_share_it()
    {
        var silo = new TestSilo(_slow);
        TestClient[] floods = [.. Enumerable.Range(0, 5).Select(_ => silo.Join())];
        TestClient late = silo.Join();
        silo.AutoSync = false;
        Assert.Equal(1_000, Proposed(silo.Replica, () => Array.ForEach(floods, one => AddSets(one, 3_000).Send())));
        AddSets(late, 1).Send();
        long before = silo.Replica.Machine.LastApplied;
        silo.Sync();
        Assert.InRange(late.Next().Zxid - before, 1_000, 2_000);
        Assert.All(floods, static one => Assert.Equal((0, null), (one.Unreleased, one.Closed)));
    }

    [Fact]
    public void The_end_of_a_session_passes_a_full_window_and_a_client_that_leaves_frees_its_part()
    {
        var silo = new TestSilo(_slow);
        (TestClient flood, TestClient leaving, TestClient next) = (silo.Join(), silo.Join(), silo.Join());
        silo.AutoSync = false;
        AddSets(flood, 3_000).Send();
        leaving.Add(OpCode.CloseSession);
        Assert.Equal(1, Proposed(silo.Replica, leaving.Send));
        Assert.Equal(0, Proposed(silo.Replica, AddSets(next, 10).Send));
        Assert.Equal(10, Proposed(silo.Replica, () => silo.Turn(replica => replica.Disconnected(flood))));
    }

    [Fact]
    public void Sessions_get_equal_work_whatever_the_size_of_their_requests()
    {
        var silo = new TestSilo();
        (TestClient small, TestClient large) = (silo.Join(), silo.Join());
        large.AddCreate("/large", new string('x', 500_000));
        large.Send();
        for (int i = 0; i < 50_000; i++)
        {
            small.AddGet("/");
            large.AddGet("/large");
        }

        silo.RawTurn(replica => Array.ForEach([small, large], one => one.SendIn(replica)));
        (long smallWork, long largeWork) = (0, 0);
        for (int turn = 0; turn < 20; turn++)
        {
            Array.ForEach([small, large], static one => one.ForgetOutput());
            silo.RawTurn(static _ => { });
            smallWork += FrameDecoder.Scan(small.Output.Written, 0, int.MaxValue).Frames * Cost.OfRead(14, 92);
            largeWork += large.Output.Length;
        }

        Assert.InRange(smallWork, largeWork * 2 / 3, largeWork * 3 / 2);
    }

    [Theory]
    [InlineData(OpCode.Exists, 2)]
    [InlineData(OpCode.GetData, 2)]
    [InlineData(OpCode.GetChildren, 1)]
    [InlineData(OpCode.GetAcl, 1)]
    [InlineData(OpCode.GetChanges, 1)]
    public void A_write_is_proposed_behind_a_read_only_if_that_is_known_to_be_small(OpCode read, int proposed)
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        silo.AutoSync = false;
        AddSets(client, 1).Add(read, static w =>
        {
            w.WriteString("/");
            w.WriteRaw(new byte[12]);
        });
        Assert.Equal(proposed, Proposed(silo.Replica, AddSets(client, 1).Send));
        silo.Sync();
        Assert.Equal([1, 2, 3], new[] { client.Next().Xid, client.Next().Xid, client.Next().Xid });
    }

    private static TestClient AddSets(TestClient client, int count)
    {
        for (int i = 0; i < count; i++)
        {
            client.AddSet("/", "");
        }

        return client;
    }

    private static long Proposed(Replica replica, Action send)
    {
        long before = replica.Raft.Log.LastIndex.Value;
        send();
        return replica.Raft.Log.LastIndex.Value - before;
    }

    private static TestClient[] Watch(TestGroup group, TestMember member) =>
    [
        .. Enumerable.Range(0, Watchers).Select(_ =>
        {
            TestClient watcher = group.Join(member, timeoutMs: 40_000);
            watcher.AddWatch("/");
            watcher.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(watcher).Code);
            watcher.ForgetOutput();
            return watcher;
        }),
    ];
}
