using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Clients that ask for a little more than the least, beside many that ask for much.</summary>
public sealed class FairShareTests
{
    private const int Heavy = CoordLimits.HeavyWriteZnodes + 1;

    [Theory]
    [InlineData(Heavy)]
    [InlineData(CoordLimits.HeavyWriteZnodes / 2)]
    public void A_small_multi_passes_many_large_ones(int operations)
    {
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 10).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        long first = silo.Replica.Machine.LastApplied;
        silo.AutoSync = false;
        foreach (TestClient client in greedy)
        {
            SendChecks(client, operations);
        }

        SendChecks(other, 3);
        silo.Sync();
        Assert.Equal(first + 2, other.Next().Zxid);
        Assert.All(greedy, client => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Theory]
    [InlineData(1, 30, false)]
    [InlineData(1, 100, true)]
    [InlineData(100, 100, false)]
    public void A_pipeline_gets_less_room_only_while_it_delays_writes(int loneMs, int pipelinedMs, bool shrinks)
    {
        const int Room = CoordLimits.MaxPendingWriteBytes / 256;
        var silo = new TestSilo();
        (TestClient gone, TestClient client) = (silo.Join(), silo.Join());
        silo.AutoSync = false;
        SendSets(silo, gone, 1);
        silo.RawTurn(replica => replica.Disconnected(gone));
        SendSets(silo, client, 1);
        SyncAfter(silo, loneMs);

        // A slow write proves nothing while there is room.
        SendSets(silo, client, 1);
        SyncAfter(silo, 500);
        Assert.Equal(Room, SendSets(silo, client, 5 * Room));
        // The first write of each round is not pipelined.
        int later = shrinks ? 1 + (Room / 4) : Room;
        Assert.Equal(later, SyncAfter(silo, pipelinedMs));

        // A flood does not count as normal after a minute.
        Assert.Equal(1 + (Room / 4), SyncAfter(silo, 60_000));

        silo.Sync();
        silo.NowMs += 1000;
        Assert.Equal(Room, SendSets(silo, client, 2 * Room));
    }

    [Fact]
    public void A_small_multi_passes_the_end_of_a_long_wave_too()
    {
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 100).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        silo.AutoSync = false;
        Array.ForEach(greedy, client => SendChecks(client, 1_500));
        while (greedy.Count(client => client.HasFrame) < 80)
        {
            long token = silo.Store.Sync();
            silo.RawTurn(replica => replica.Persisted(token));
        }

        long last = silo.Replica.Raft.Log.LastIndex.Value;
        SendChecks(other, 3);
        silo.Sync();
        Assert.InRange(other.Next().Zxid - last, 1, 3);
    }

    [Fact]
    public void A_write_behind_large_reads_does_not_wait_for_heavy_writes_once_the_reads_are_answered()
    {
        var silo = new TestSilo();
        TestClient[] greedy = [.. Enumerable.Range(0, 10).Select(_ => silo.Join())];
        TestClient other = silo.Join();
        const int Children = 1_900;
        for (int i = 0; i < Children; i++)
        {
            other.AddCreate("/c", mode: 2);
        }

        other.Send();
        Assert.Equal(Children, Enumerable.Range(0, Children).Count(_ => other.Next().Code == CoordErrorCode.Ok));
        silo.AutoSync = false;
        Array.ForEach(greedy, client => SendChecks(client, Heavy));
        other.AddSet("/", "");
        for (int i = 0; i < 17; i++)
        {
            other.Add(OpCode.GetChildren, static w => WatchedPathRequest.Write(w, "/", watch: false));
        }

        other.AddSet("/", "");
        other.Send();
        silo.Sync();
        Reply[] replies = [.. Enumerable.Range(0, 19).Select(_ => other.Next())];
        Assert.InRange(replies[^1].Zxid - replies[0].Zxid, 1, 4);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_heavy_write_does_not_wait_behind_a_client_that_has_stopped_reading(int moreTurns)
    {
        var silo = new TestSilo();
        (TestClient first, TestClient deaf, TestClient last) = (silo.Join(), silo.Join(), silo.Join());
        silo.AutoSync = false;
        Array.ForEach([first, deaf, last], client => SendChecks(client, Heavy));

        // Waiting sessions try again in an order that changes from turn to turn.
        for (int i = 0; i < moreTurns; i++)
        {
            silo.RawTurn(static _ => { });
        }

        long token = silo.Store.Sync();
        silo.RawTurn(replica =>
        {
            deaf.IsOutputFull = true;
            replica.Persisted(token);
        });
        silo.Sync();
        Assert.Equal((true, false, true), (first.HasFrame, deaf.HasFrame, last.HasFrame));
    }

    [Fact]
    public void A_write_in_parts_passes_a_heavy_one_that_has_to_wait()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { MaxEntryBytes = 100_000 });
        TestMember leader = group.StartAll();
        TestClient[] greedy = [.. group.Members.Select(member => group.Join(member))];
        TestClient other = group.Join(leader);
        HoldDisks(group, true);
        Array.ForEach(greedy, client => SendChecks(client, Heavy));
        group.Run(100);
        long last = leader.Replica.Raft.Log.LastIndex.Value;
        other.AddSet("/", new string('x', 110_000));
        other.Send();
        Assert.True(leader.Replica.Raft.Log.LastIndex.Value > last);
        HoldDisks(group, false);
        Assert.All([.. greedy, other], client => Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code));
    }

    [Theory]
    [InlineData(Heavy)]
    [InlineData(CoordLimits.HeavyWriteZnodes - 200)]
    public void Small_multis_do_not_pass_a_large_one_for_ever(int operations)
    {
        var silo = new TestSilo();
        TestClient busy = silo.Join();
        TestClient large = silo.Join();
        silo.AutoSync = false;
        SendChecks(busy, 100);
        SendChecks(large, operations);
        for (int i = 0; i < 200; i++)
        {
            SendChecks(busy, 100);
        }

        silo.Sync();
        long zxid = large.Next().Zxid;
        Assert.InRange(Enumerable.Range(0, 201).Count(_ => busy.Next().Zxid < zxid), 1, 100);
    }

    [Fact]
    public void A_heavy_write_waits_as_long_as_the_last_one_took_and_others_do_not()
    {
        const int TookMs = 100;
        var silo = new TestSilo();
        TestClient greedy = silo.Join();
        TestClient other = silo.Join();
        silo.AutoSync = false;
        SendChecks(greedy, Heavy);
        SendChecks(greedy, Heavy);
        long token = silo.Store.Sync();
        silo.RawTurn(replica => replica.Persisted(token));
        Assert.Equal(CoordErrorCode.Ok, greedy.Next().Code);

        silo.NowMs += TookMs;
        silo.AutoSync = true;
        SendChecks(other, 3);
        Assert.Equal(CoordErrorCode.Ok, other.Next().Code);
        silo.Pass(TookMs / 2);
        Assert.False(greedy.HasFrame);
        Assert.Equal(1, silo.Replica.TicksUntilDue(most: 25));
        silo.Pass(TookMs / 2);
        Assert.Equal(CoordErrorCode.Ok, greedy.Next().Code);
    }

    [Fact]
    public void The_log_of_a_group_has_one_heavy_write_at_a_time_and_sessions_keep_their_order()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient[] clients = [.. group.Members.Select(member => group.Join(member))];
        group.Run(100);
        long first = leader.Replica.Raft.Log.LastIndex.Value;
        HoldDisks(group, true);
        foreach (TestClient client in clients)
        {
            SendChecks(client, Heavy);
            SendChecks(client, 3);
        }

        group.Run(100);
        Assert.Equal(first + 1, leader.Replica.Raft.Log.LastIndex.Value);
        HoldDisks(group, false);
        Assert.All(clients, client => Assert.True(group.Next(client).Zxid < group.Next(client).Zxid));

        // Nothing came after a gap, or twice.
        Assert.Equal(first + (2 * clients.Length), leader.Replica.Raft.Log.LastIndex.Value);
    }

    [Fact]
    public void Heavy_writes_that_a_lost_leader_had_put_off_are_applied_by_the_next()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient[] clients = [.. group.Members.Where(one => one != leader).Select(member => group.Join(member))];
        HoldDisks(group, true);
        foreach (TestClient client in clients)
        {
            SendChecks(client, Heavy);
        }

        group.Run(100);
        leader.Crash();
        HoldDisks(group, false);
        Assert.All(clients, client => Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code));
    }

    private static void HoldDisks(TestGroup group, bool holds)
    {
        foreach (TestMember member in group.Members)
        {
            member.IsDiskStuck = holds;
        }
    }

    private static long SendSets(TestSilo silo, TestClient client, int count)
    {
        for (int i = 0; i < count; i++)
        {
            client.AddSet("/", "");
        }

        client.Send();
        return WritesUnderWay(silo);
    }

    private static long SyncAfter(TestSilo silo, int ms)
    {
        silo.NowMs += ms;
        silo.RawTurn(replica => replica.Persisted(silo.Store.Sync()));
        return WritesUnderWay(silo);
    }

    private static long WritesUnderWay(TestSilo silo)
    {
        while (silo.Replica.WantsTurn)
        {
            silo.RawTurn(static _ => { });
        }

        return silo.Replica.Raft.Log.LastIndex.Value - silo.Replica.Machine.LastApplied;
    }

    internal static void SendChecks(TestClient client, int count)
    {
        client.Add(OpCode.Multi, w =>
        {
            for (int i = 0; i < count; i++)
            {
                MultiHeader.Write(w, OpCode.Check, done: false);
                w.WriteString("/");
                w.WriteInt(-1);
            }

            MultiHeader.Write(w, OpCode.Error, done: true);
        });
        client.Send();
    }
}
