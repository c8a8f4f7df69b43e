using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Clients of the leader change what a crowd watches. The credit is enough for eight such changes.</summary>
public sealed class WriteCreditTests
{
    private const int Crowd = 96;
    private const int Ephemeral = 1;
    private const int EphemeralSequential = 3;
    private const int Container = 4;

    private readonly TestGroup _group = new(3, options: TestSilo.DefaultOptions with
    {
        ApplyWork = 50_000,
        MaxLateEvents = 20_000,
        CreditEvents = 8 * Crowd,
        ContainerCheckMs = 1000,
    });

    private readonly TestMember _leader;
    private readonly TestMember _follower;
    private readonly TestClient _writer;

    public WriteCreditTests()
    {
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
        _writer = Create(Join(_leader), "/hot");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_the_list_of_crowds_protects_the_watchers_from_a_burst(bool isLost)
    {
        Lose(isLost ? [EnvelopeKind.Crowds] : []);
        TestClient[] watchers = Watch(_follower);
        Write(_writer, "/hot", count: 500);
        _group.Run(3_000);
        Assert.Equal(500, Frames(_writer));
        Assert.All(watchers, watcher => Assert.Equal(isLost, Frames(watcher) < 500));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Without_that_list_the_reports_on_sessions_protect_them_from_steady_writers(bool areLost)
    {
        Lose(areLost ? [EnvelopeKind.Crowds, EnvelopeKind.Credit] : [EnvelopeKind.Crowds]);
        TestClient[] watchers = Watch(_follower);
        TestClient[] writers = [.. Enumerable.Range(0, 40).Select(_ => Join(_leader))];
        Array.ForEach(writers, writer => Write(writer, "/hot"));
        for (int ms = 0; ms < 2_000; ms++)
        {
            _group.Step();
            foreach (TestClient writer in writers.Where(writer => Frames(writer) > 0))
            {
                Write(writer, "/hot");
            }
        }

        Assert.Equal(areLost ? Crowd : 0, watchers.Count(watcher => watcher.Closed is not null));
    }

    [Fact]
    public void Other_writes_pass_and_the_writer_is_free_again_when_the_crowd_has_left()
    {
        TestClient other = Join(_leader);
        TestClient[] watchers = Watch(_follower);
        Assert.Equal(8, Write(_writer, "/hot", count: 40));
        Assert.Equal(40, Write(other, "/", count: 40));
        _group.Run(200);
        _follower.Turn(replica => Array.ForEach(watchers, replica.Disconnected));
        _group.Run(1_100);
        Assert.Equal(500, Write(_writer, "/hot", count: 500));
    }

    [Fact]
    public void Writes_that_never_reach_the_log_give_their_credit_back_soon()
    {
        TestClient[] refused = [.. Enumerable.Range(0, 8).Select(_ => Join(_leader))];
        Watch(_follower);
        _leader.Turn(static replica => replica.DiskLow(true));
        Assert.All(refused, client => Assert.Equal(0, Write(client, "/hot")));
        _leader.Turn(static replica => replica.DiskLow(false));
        Write(_writer, "/hot");
        _group.Run(120);
        Assert.Equal(1, Frames(_writer));
    }

    [Fact]
    public void A_request_for_an_index_that_never_comes_expires()
    {
        _follower.Receive(
            _leader.Id, [.. new Envelope(_leader.Level).Begin(EnvelopeKind.CreditRequest).WriteLong(1L << 60).Written]);
        foreach (bool isAsked in (bool[])[true, false])
        {
            bool hasReported = false;
            _group.Loses = (_, _, bytes) =>
            {
                hasReported |= (EnvelopeKind)bytes[0] == EnvelopeKind.Credit;
                return false;
            };
            Write(_writer, "/hot");
            _group.Run(1_100);
            Assert.Equal(isAsked, hasReported);
        }
    }

    [Fact]
    public void A_member_that_stops_following_delays_writers_only_briefly()
    {
        Watch(_follower);
        _group.Loses = (_, to, _) => to == _follower.Id;
        Write(_writer, "/hot", count: 500);
        _group.Run(150);
        Assert.Equal(8, Frames(_writer));
        _group.Run(200);
        Assert.Equal(8, Frames(_writer));
        _group.Run(1_500);
        Assert.Equal(500 - 16, Frames(_writer));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Watchers_follow_when_many_sessions_end(bool atLeader, bool byExpiry)
    {
        TestClient[] services = Register(400);
        TestClient[] watchers = Watch(atLeader ? _leader : _follower);
        Send(services, byExpiry ? OpCode.Ping : OpCode.CloseSession);
        _group.Run(byExpiry ? 25_000 : 3_000);
        Assert.All(watchers, watcher => Assert.Equal(services.Length, Frames(watcher)));
    }

    [Fact]
    public void A_dead_holder_without_a_crowd_passes_the_waiting_expiries_and_these_do_not_wait_for_ever()
    {
        // Each of them takes the whole credit, so all would take fifteen seconds.
        TestClient[] services = Register(300, ephemerals: 6);
        TestClient holder = Create(_group.Join(_leader, 21_000), "/lock", Ephemeral);
        Watch(_follower);
        Send([.. services, holder], OpCode.Ping);
        _group.Run(22_000);
        Assert.NotNull(holder.Closed);
        Assert.InRange(services.Count(service => service.Closed is null), 200, 290);
        _group.Run(CoordLimits.MaxCreditDelayMs);
        Assert.All(services, service => Assert.NotNull(service.Closed));
    }

    [Fact]
    public void Expiries_that_wait_briefly_again_and_again_do_not_switch_the_credit_off()
    {
        TestClient[] services = Register(400);
        TestClient[] watchers = Watch(_follower);
        Send(services, OpCode.Ping);
        for (int round = 0; round < 40; round++)
        {
            // Only one of each pair gets credit at once. The services expire among the last pairs.
            Register(2, ephemerals: 6, timeoutMs: 4_000);
            _group.Run(500);
        }

        _group.Run(5_000);
        Assert.All(services, static service => Assert.NotNull(service.Closed));
        Assert.All(watchers, static watcher => Assert.Null(watcher.Closed));
    }

    [Theory]
    [InlineData(16, 1)]
    [InlineData(0, 1100)]
    public void Watchers_follow_the_expiries_whatever_else_the_sessions_own(int unwatched, int nameLength)
    {
        TestClient[] services = Register(400, ephemerals: 0);
        foreach (TestClient service in services)
        {
            for (int i = 0; i <= unwatched; i++)
            {
                string path = i < unwatched ? "/cold" : "/hot/" + new string('n', nameLength);
                service.AddCreate(path, mode: EphemeralSequential);
            }

            service.Send();
            _group.Run(5);
        }

        TestClient[] watchers = Watch(_follower);
        Send(services, OpCode.Ping);
        _group.Run(32_000);
        Assert.All(watchers, watcher => Assert.Equal(services.Length, Frames(watcher)));
    }

    [Fact]
    public void Each_part_of_a_long_end_waits_for_the_watchers_member()
    {
        const int Part = CoordLimits.MaxEndZnodes;
        TestClient owner = Register(1, ephemerals: 4 * Part)[0];
        _group.RunUntil(() => _follower.Replica.Machine.EphemeralCount == 4 * Part, "all ephemerals");
        Watch(_follower);
        _group.Loses = (_, to, _) => to == _follower.Id;
        Send([owner], OpCode.CloseSession);
        _group.Run(150);
        Assert.Equal(3 * Part, _leader.Replica.Machine.EphemeralCount);
        _group.Run(1_000);
        Assert.Equal(0, _leader.Replica.Machine.EphemeralCount);
    }

    [Fact]
    public void Watchers_follow_when_many_containers_become_empty()
    {
        string[] paths = [.. Enumerable.Range(0, 400).Select(i => $"/hot/{i}")];
        foreach (string path in paths)
        {
            _writer.Add(OpCode.CreateContainer, w => TestClient.WriteCreate(w, path, mode: Container));
            _writer.AddCreate(path + "/last");
        }

        _writer.Send();
        _group.Run(500);
        TestClient[] watchers = Watch(_follower);
        Array.ForEach(paths, path => _writer.AddDelete(path + "/last"));
        _writer.Send();
        _group.Run(5_000);
        Assert.All(watchers, watcher => Assert.Equal(paths.Length, Frames(watcher)));
    }

    private static int Frames(TestClient client)
    {
        int count = 0;
        for (; client.HasFrame; count++)
        {
            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        }

        return count;
    }

    private static void Send(TestClient[] clients, OpCode op)
    {
        foreach (TestClient client in clients)
        {
            client.Add(op);
            client.Send();
        }
    }

    private void Lose(EnvelopeKind[] kinds) => _group.Loses = (_, _, bytes) => kinds.Contains((EnvelopeKind)bytes[0]);

    private TestClient Join(TestMember member) => _group.Join(member, timeoutMs: 40_000);

    private TestClient Create(TestClient client, string path, int mode = 0)
    {
        client.AddCreate(path, mode: mode);
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
        return client;
    }

    private TestClient[] Register(int count, int ephemerals = 1, int timeoutMs = 20_000) =>
        [.. Enumerable.Range(0, count).Select(_ =>
        {
            TestClient service = _group.Join(_leader, timeoutMs);
            for (int i = 0; i < ephemerals; i++)
            {
                service.AddCreate("/hot/", mode: EphemeralSequential);
            }

            service.Send();
            return service;
        })];

    // Returns how many of the writes go to the log at once.
    private long Write(TestClient writer, string path, int count = 1)
    {
        long before = _leader.Replica.Raft.Log.LastIndex.Value;
        for (int i = 0; i < count; i++)
        {
            writer.AddSet(path, "");
        }

        writer.Send();
        return _leader.Replica.Raft.Log.LastIndex.Value - before;
    }

    private TestClient[] Watch(TestMember member)
    {
        TestClient[] watchers = [.. Enumerable.Range(0, Crowd).Select(_ => Join(member))];
        foreach (TestClient watcher in watchers)
        {
            watcher.Add(OpCode.AddWatch, static w =>
            {
                w.WriteString("/hot");
                w.WriteInt(0);
            });
            watcher.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(watcher).Code);
        }

        _group.Run(100);
        return watchers;
    }
}
