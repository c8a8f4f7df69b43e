using System.Globalization;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Writes that take long to apply, and ends of sessions that take more than one entry.</summary>
public sealed class HeavyWriteTests
{
    [Fact]
    public void Others_pass_a_row_of_writes_of_which_many_are_told()
    {
        const int Watchers = 1_000;
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        greedy.AddCreate("/a");
        greedy.Send();
        greedy.Next();
        for (int i = 0; i < Watchers; i++)
        {
            TestClient watcher = silo.Join();
            watcher.Add(OpCode.AddWatch, w =>
            {
                w.WriteString("/");
                w.WriteInt(1);
            });
            watcher.Send();
        }

        silo.AutoSync = false;
        int[] row = [.. Enumerable.Range(0, 200).Select(_ => greedy.AddSet("/a", ""))];
        greedy.Send();
        other.AddCreate("/b");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long passed = other.Next().Zxid;
        int before = row.Count(_ => greedy.Next().Zxid < passed);
        Assert.InRange(before, 1, 8 * CoordLimits.MaxEndZnodes / Watchers);
    }

    [Fact]
    public void What_another_member_decided_is_told_to_thousands_in_several_turns()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient[] watchers = [.. Enumerable.Range(0, 400).Select(_ => JoinAndWatch(group, follower))];
        const int Writes = 500;
        TestClient writer = group.Join(leader);
        for (int i = 0; i < Writes; i++)
        {
            writer.AddSet("/", "");
        }

        writer.Send();
        group.RunUntil(
            () => leader.Replica.Machine.LastApplied - follower.Replica.Machine.LastApplied is > 0 and < Writes
                && follower.Replica.Raft.Log.Commit.Value > follower.Replica.Machine.LastApplied,
            "a turn that leaves some for the next one");
        Assert.True(follower.Replica.WantsTurn);
        group.RunUntil(
            () => follower.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied, "the follower to follow");
        foreach (TestClient watcher in watchers)
        {
            Assert.Equal(Writes, Enumerable.Range(0, Writes).Count(_ => watcher.Next().Xid == -1));
        }
    }

    [Fact]
    public void A_long_write_that_was_lost_with_its_client_stops_nobody()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        TestClient lost = group.Join(follower);
        TestClient next = group.Join(follower);
        Fill(lost, CoordLimits.MaxEndZnodes + 1);
        group.RunUntil(
            () => follower.Replica.Machine.ZnodeCount > CoordLimits.MaxEndZnodes, "a subtree to remove");

        group.Loses = (from, _, _) => from == follower.Id;
        lost.Add(OpCode.Multi, RemoveInVain);
        lost.Send();
        follower.Turn(replica => replica.Disconnected(lost));
        group.Loses = null;
        next.Add(OpCode.Multi, RemoveInVain);
        next.Send();
        group.RunUntil(() => next.HasFrame, "the next long write");
    }

    [Fact]
    public void A_small_subtree_is_no_reason_to_wait()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        TestClient other = silo.Join();
        Fill(client, 10);
        silo.AutoSync = false;
        client.Add(OpCode.Multi, RemoveInVain);
        client.Add(OpCode.Multi, RemoveInVain);
        client.Send();
        other.AddCreate("/a");
        other.Send();
        silo.AutoSync = true;
        silo.Sync();
        long first = client.Next().Zxid;
        Assert.Equal(first + 1, client.Next().Zxid);
        Assert.Equal(first + 2, other.Next().Zxid);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_end_of_a_session_goes_on_until_its_last_ephemeral_is_gone(bool says)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Znodes = 3 } });
        TestClient client = silo.Join(4_000);
        TestClient other = silo.Join(40_000);
        for (int i = 0; i < 20; i++)
        {
            client.AddCreate($"/e{i}", mode: 1);
        }

        client.Send();
        Assert.Equal(20, silo.Replica.Machine.EphemeralCount);
        long before = silo.Replica.Machine.LastApplied;
        if (says)
        {
            client.Add(OpCode.CloseSession);
            client.Send();
        }
        else
        {
            silo.Pass(6_000);
        }

        Assert.NotNull(client.Closed);
        Assert.Equal((0, 1), (silo.Replica.Machine.EphemeralCount, silo.Replica.Machine.Sessions.Count));
        Assert.Equal(before + 7, silo.Replica.Machine.LastApplied);
        Assert.Null(other.Closed);
    }

    [Fact]
    public void Nobody_waits_for_many_sessions_that_end_together()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { EndZnodes = 2 } });
        TestClient other = silo.Join();
        TestClient[] clients = [.. Enumerable.Range(0, 5).Select(_ => silo.Join())];
        foreach (TestClient client in clients)
        {
            for (int i = 0; i < 20; i++)
            {
                client.AddCreate("/e", mode: 3);
            }

            client.Send();
        }

        silo.AutoSync = false;
        foreach (TestClient client in clients)
        {
            client.Add(OpCode.CloseSession);
            client.Send();
        }

        // Between two of this client's writes, one entry at most goes on with one of the ends.
        other.AddCreate("/a");
        other.Send();
        SyncOnce();
        long last = other.Next().Zxid;
        int writes = 0;
        for (; silo.Replica.Machine.Sessions.Count > 1; writes++)
        {
            other.AddSet("/a", "1");
            other.Send();
            SyncOnce();
            long zxid = other.Next().Zxid;
            Assert.InRange(zxid, last + 1, last + 2);
            last = zxid;
        }

        Assert.InRange(writes, 5 * 9, 5 * 11);
        void SyncOnce()
        {
            long done = silo.Store.Sync();
            silo.RawTurn(replica => replica.Persisted(done));
        }
    }

    [Fact]
    public void A_new_leader_goes_on_with_an_end_that_it_finds()
    {
        var group = new TestGroup(
            3, options: TestSilo.DefaultOptions with { EntryLimits = new EntryLimits { Znodes = 1 } });
        TestMember leader = group.StartAll();
        TestClient client = group.Join(leader);
        for (int i = 0; i < 50; i++)
        {
            client.AddCreate($"/e{i}", mode: 1);
        }

        client.Add(OpCode.CloseSession);
        client.Send();
        group.RunUntil(() => leader.Replica.Machine.EphemeralCount is > 0 and < 50, "an end that has begun");
        leader.Crash();
        TestMember next = group.WaitForLeader();
        group.RunUntil(() => next.Replica.Machine.EphemeralCount == 0, "the end of the session");
        Assert.Equal(0, next.Replica.Machine.Sessions.Count);
    }

    [Fact]
    public void Who_watches_for_more_than_one_write_may_tell_is_cut_and_others_are_not()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxEntryEvents = 10 });
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        greedy.Add(OpCode.AddWatch, w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
        });
        greedy.Send();
        other.AddGet("/f", watch: true);
        other.Send();
        Fill(other, 100);
        Assert.Contains("triggered too many of its watches", greedy.Closed, StringComparison.Ordinal);
        Assert.Null(other.Closed);
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(2_000, true)]
    public void An_event_of_a_long_path_counts_as_several(int length, bool isCut)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxEntryEvents = 10 });
        TestClient watcher = silo.Join();
        TestClient other = silo.Join();
        watcher.Add(OpCode.AddWatch, w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
        });
        watcher.Send();
        other.AddCreate("/" + new string('n', length));
        other.Send();
        Assert.Equal(isCut, watcher.Closed is not null);
    }

    private static TestClient JoinAndWatch(TestGroup group, TestMember member) => Watch(group, group.Join(member));

    private static TestClient Watch(TestGroup group, TestClient watcher, string path = "/")
    {
        watcher.Add(OpCode.AddWatch, w =>
        {
            w.WriteString(path);
            w.WriteInt(1);
        });
        watcher.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(watcher).Code);
        return watcher;
    }

    private static void Fill(TestClient client, int znodes)
    {
        client.AddCreate("/f");
        client.Send();
        for (int done = 0; done < znodes; done += 1000)
        {
            int from = done;
            client.Add(OpCode.Multi, w =>
            {
                for (int i = from; i < Math.Min(znodes, from + 1000); i++)
                {
                    WriteHeader(w, OpCode.Create, done: false);
                    TestClient.WriteCreate(w, "/f/" + i.ToString(CultureInfo.InvariantCulture));
                }

                WriteHeader(w, (OpCode)(-1), done: true);
            });
            client.Send();
        }

        while (client.HasFrame)
        {
            client.Next();
        }
    }

    private static void RemoveInVain(JuteWriter w)
    {
        WriteHeader(w, OpCode.RemoveRecursive, done: false);
        w.WriteString("/f");
        w.WriteInt(-1);
        WriteHeader(w, OpCode.Check, done: false);
        w.WriteString("/none");
        w.WriteInt(-1);
        WriteHeader(w, (OpCode)(-1), done: true);
    }

    private static void WriteHeader(JuteWriter w, OpCode op, bool done)
    {
        w.WriteInt((int)op);
        w.WriteBool(done);
        w.WriteInt(-1);
    }
}
