using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A member that is slower than the majority, and its clients. All times are the test group's own.</summary>
public sealed class SlowMemberTests
{
    private const int Lead = CoordLimits.MaxLeadBytes;
    private const int BytesPerMs = 10_000;

    // Messages keep their order, as on a real link.
    private readonly TestGroup _group = new(3) { MaxDelayMs = 1 };
    private readonly TestMember _leader;
    private readonly TestMember _slow;

    public SlowMemberTests()
    {
        Array.ForEach(_group.Members, static member => member.Memory = new NoMemory());
        _leader = _group.StartAll();
        _slow = _group.Follower(_leader);
    }

    [Theory]
    [InlineData(1, 500_000, true)]
    [InlineData(4, 50_000, false)]
    [InlineData(60, 3_000, true)]
    [InlineData(200, 900, false)]
    public void A_flood_stays_close_to_a_member_with_a_slow_link(int writers, int bytes, bool atLeader)
    {
        _group.Join(_slow);
        _group.BytesPerMs[_slow.Id] = BytesPerMs;
        TestMember fast = atLeader ? _leader : _group.Members.Last(member => member != _leader);
        Assert.InRange(Flood(fast, writers, bytes, ms: 300), 300 * BytesPerMs, (300 * BytesPerMs) + (Lead * 3 / 2));
    }

    [Fact]
    public void Short_but_expensive_writes_count_for_their_work()
    {
        RaftNode raft = _leader.Replica.Raft;
        var tree = new CurrentTree(_leader.Replica.Machine, _group.Options);
        var clock = new ReplicaTime(raft, tree);
        var pace = new GroupPace(
            _group.Options, raft, tree, clock, new ReplicaStatus(raft, isAlone: false), new ReplicaCounters(),
            new Lag(tree, clock));
        pace.Take(_slow.Id, new byte[sizeof(long)]);
        foreach (bool isAhead in (bool[])[false, true])
        {
            pace.Applied(bytes: 100, work: 20_000_000);
            pace.Judge();
            Assert.Equal(isAhead, pace.IsAhead);
        }
    }

    [Fact]
    public void Nobody_waits_for_a_member_whose_clients_have_left()
    {
        TestClient gone = _group.Join(_slow);
        _slow.Turn(replica => replica.Disconnected(gone));
        _group.BytesPerMs[_slow.Id] = BytesPerMs;
        Assert.InRange(Flood(_leader, writers: 1, bytes: 500_000, ms: 100), 3 * Lead, long.MaxValue);
    }

    [Fact]
    public void A_frozen_member_slows_a_flood_for_a_second_and_stops_no_write()
    {
        _group.Join(_slow);
        TestClient other = _group.Join(_leader);
        _group.Isolate(_slow);
        long least = CoordLimits.LeastWriteRate / 2;
        Assert.InRange(Flood(_leader, writers: 1, bytes: 500_000, ms: 500), Lead + (least / 2), Lead + (2 * least));

        Write(other, new string('x', 50_000));
        _group.Run(400);
        Assert.True(other.HasFrame);

        _group.Run(220);
        Assert.InRange(Flood(_leader, writers: 1, bytes: 500_000, ms: 100), 3 * Lead, long.MaxValue);
    }

    [Fact]
    public void A_flood_does_not_fill_the_window_of_a_member_with_a_slow_disk()
    {
        TestClient neighbour = _group.Join(_slow);
        _slow.IsDiskStuck = true;
        Flood(_leader, writers: 1, bytes: 500_000, ms: 300);
        Write(neighbour, "x");
        _group.Run(20);
        Assert.True(neighbour.HasFrame);
    }

    [Fact]
    public void A_flood_at_the_leader_stays_close_to_its_own_slow_disk()
    {
        _leader.IsDiskStuck = true;
        Assert.InRange(Flood(_leader, writers: 1, bytes: 500_000, ms: 300), Lead, 3 * Lead);
        _leader.IsDiskStuck = false;
        Assert.InRange(Flood(_leader, writers: 1, bytes: 500_000, ms: 100), 3 * Lead, long.MaxValue);
    }

    [Fact]
    public void A_member_that_stays_behind_answers_a_sync_and_forwards_a_write_once()
    {
        (TestClient syncing, TestClient writing) = (_group.Join(_slow, 40_000), _group.Join(_slow, 40_000));
        syncing.AddSync("/");
        int forwards = RunBehind(ms: 8000, delayOf: static _ => 3000, halfway: () =>
        {
            syncing.Send();
            Write(writing, "x");
        });
        Assert.Equal((true, true, 1), (syncing.HasFrame, writing.HasFrame, forwards));
    }

    [Fact]
    public void A_member_that_falls_ever_further_behind_sends_its_clients_away()
    {
        TestClient client = _group.Join(_slow, 40_000);
        RunBehind(2 * CoordLimits.MaxLagMs, delayOf: static ms => 3 * ms, halfway: () => Assert.Null(client.Closed));
        Assert.Contains("cannot follow", client.Closed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 2_000)]
    [InlineData(true, CoordLimits.MaxLagMs + 2_000)]
    public void A_member_without_clients_that_stays_behind_asks_the_group_to_wait(bool restarts, int ms)
    {
        if (restarts)
        {
            _slow.Crash();
            _slow.Start();
        }

        RunBehind(2 * ms, delayOf: static _ => 2000, halfway: static () => { });
        Assert.Equal(!restarts, _slow.Replica.CanServe);
        Flood(_leader, writers: 1, bytes: 500_000, ms: 100);
        Assert.Equal(1, _leader.Replica.Counters.Slowdowns);
    }

    [Fact]
    public void Pings_of_many_sessions_do_not_flood_a_long_link()
    {
        TestClient[] clients = [.. Enumerable.Range(0, 1000).Select(_ => _group.Join(_slow, 40_000))];
        _group.FarMs[_slow.Id] = 25;
        long sent = 0;
        _group.Loses = (_, _, bytes) =>
        {
            sent += bytes[0] == (byte)EnvelopeKind.Touch ? bytes.Length : 0;
            return false;
        };
        foreach (TestClient client in clients)
        {
            client.Add(OpCode.Ping, xid: WireFrames.PingXid);
            client.Send();
        }

        _group.Run(150);
        Assert.All(clients, static client => Assert.True(client.HasFrame));
        Assert.InRange(sent, 0, 100 * clients.Length);
    }

    [Fact]
    public void One_lost_write_on_a_long_link_does_not_flood_the_log_with_copies()
    {
        const int Writes = 60;
        TestClient client = _group.Join(_slow, 40_000);
        _group.FarMs[_slow.Id] = 100;
        Write(client, "x");
        _group.Next(client);
        _group.Run(1000);
        long before = _leader.Replica.Machine.LastApplied;
        int forwards = 0;
        _group.Loses = (_, _, bytes) => bytes[0] == (byte)EnvelopeKind.Forward && ++forwards == 1;
        for (int i = 0; i < Writes; i++)
        {
            Write(client, "x");
            _group.Run(10);
        }

        for (int i = 0; i < Writes; i++)
        {
            _group.Next(client);
        }

        Assert.InRange(_leader.Replica.Machine.LastApplied - before, Writes + 1, 3 * Writes);
    }

    [Fact]
    public void A_tiny_least_session_time_out_causes_no_endless_touches()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { MinSessionTimeoutMs = 1 });
        int touches = 0;
        group.Loses = (_, _, bytes) => bytes[0] == (byte)EnvelopeKind.Touch && ++touches > 1000;
        TestClient client = group.Join(group.Follower(group.StartAll()));
        client.Add(OpCode.Ping, xid: WireFrames.PingXid);
        client.Send();
        group.Run(500);
        Assert.InRange(touches, 1, 20);
    }

    [Fact]
    public void A_member_sends_its_clients_away_when_a_snapshot_begins_to_arrive()
    {
        TestClient client = _group.Join(_slow, 40_000);
        _slow.IsStarved = true;
        _group.Isolate(_slow);
        TestClient writer = _group.Join(_leader);
        _group.Run(2000);
        for (int i = 0; i < 3; i++)
        {
            writer.AddCreate($"/{i}", new string('x', 900_000));
            writer.Send();
            _group.Next(writer);
            _leader.Turn(static replica => replica.SnapshotSoon());
            _group.Run(100);
        }

        _slow.IsStarved = false;
        _group.Heal();
        _group.RunUntil(() => client.Closed is not null, "the client to be sent away");
        Assert.InRange(_slow.Replica.Machine.MemoryBytes, 0, 900_000);
        _group.Join(_slow);
    }

    [Fact]
    public void A_heavy_write_that_was_lost_with_its_client_and_the_leader_holds_up_nobody()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { WindowWork = 2 });
        TestMember leader = group.StartAll();
        TestMember member = group.Follower(leader);
        (TestClient gone, TestClient next) = (group.Join(member), group.Join(member));
        string heavy = new('x', 500_000);
        leader.Crash();
        Write(gone, heavy);
        member.Turn(replica => replica.Disconnected(gone));

        group.WaitForLeader();
        Write(next, heavy);
        group.Run(500);
        Assert.True(next.HasFrame);
    }

    private static void Write(TestClient client, string data)
    {
        client.AddSet("/", data);
        client.Send();
    }

    // Returns the bytes that were acknowledged.
    private long Flood(TestMember member, int writers, int bytes, int ms)
    {
        string data = new('x', bytes);
        TestClient[] clients = [.. Enumerable.Range(0, writers).Select(_ => _group.Join(member))];
        Array.ForEach(clients, client => Write(client, data));
        long written = 0;
        for (int i = 0; i < ms; i++)
        {
            _group.Step();
            foreach (TestClient client in clients.Where(static client => client.HasFrame))
            {
                Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
                written += bytes;
                Write(client, data);
            }
        }

        return written;
    }

    // Entries reach the slow member late, and other messages at once. Returns how often it has forwarded writes.
    private int RunBehind(int ms, Func<long, long> delayOf, Action halfway)
    {
        TestClient writer = _group.Join(_leader);
        Queue<(long DueMs, byte[] Bytes)> late = [];
        (int forwards, int now) = (0, 0);
        _group.Loses = (_, to, bytes) =>
        {
            forwards += bytes[0] == (byte)EnvelopeKind.Forward ? 1 : 0;
            bool isLate = to == _slow.Id && TestGroup.IsAppend(bytes);
            if (isLate)
            {
                late.Enqueue((now + delayOf(now), bytes));
            }

            return isLate;
        };
        for (; now < ms; now += 100)
        {
            if (now == ms / 2)
            {
                halfway();
            }

            Write(writer, "x");
            _group.Run(100);
            while (late.TryPeek(out var next) && next.DueMs <= now)
            {
                _slow.Receive(_leader.Id, late.Dequeue().Bytes);
            }
        }

        return forwards;
    }
}
