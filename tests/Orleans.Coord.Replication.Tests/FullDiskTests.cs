using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Groups in which the disks of some members are full, or hang.</summary>
public sealed class FullDiskTests
{
    private readonly TestGroup _group = new(3, options: TestSilo.DefaultOptions with { ReadOnlyMode = true });
    private readonly TestMember _leader;
    private readonly TestMember _follower;
    private readonly TestClient _writer;

    public FullDiskTests()
    {
        Array.ForEach(_group.Members, member => member.Memory = new NoMemory());
        _leader = _group.StartAll();
        _follower = _group.Follower(_leader);
        _writer = _group.Join(_leader, timeoutMs: 40_000);
    }

    [Fact]
    public void A_member_that_cannot_follow_answers_no_ping_of_an_expired_session()
    {
        TestClient holder = _group.Join(_follower, timeoutMs: 4_000);
        Freeze();
        _group.RunUntil(() => !_leader.Replica.Machine.Sessions.TryGet(holder.SessionId, out _), "the expiry");
        holder.Add(OpCode.Ping, xid: -2);
        holder.Send();
        _group.Run(100);
        Assert.Equal((false, "the session has expired"), (holder.HasFrame, holder.Closed));
    }

    [Fact]
    public void A_member_that_cannot_follow_sends_its_clients_away_until_it_has_caught_up()
    {
        TestClient reader = _group.Join(_follower, timeoutMs: 40_000);
        _group.Run(10_000);
        Freeze();
        _group.Run(3_000);
        Assert.Null(reader.Closed);
        _group.Run(5_000);
        Assert.Contains("cannot follow", reader.Closed, StringComparison.Ordinal);
        Assert.False(_follower.Replica.CanServe);

        _follower.IsDiskStuck = false;
        _group.RunUntil(() => _follower.Replica.CanServe, "it to serve again");
    }

    [Fact]
    public void No_member_accepts_writes_that_only_a_minority_has_room_for()
    {
        TestMember[] others = [.. _group.Members.Where(member => member != _leader)];
        others[0].Turn(static replica => replica.DiskLow(true));
        _group.Run(100);
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/a")));
        Assert.DoesNotContain(_group.Members, static member => member.Replica.IsGroupFull);

        others[1].Turn(static replica => replica.DiskLow(true));
        _group.Run(10_000);
        Assert.All(_group.Members, static member => Assert.True(member.Replica.IsGroupFull));
        Assert.Equal(CoordErrorCode.SystemError, Answer(() => _writer.AddCreate("/b")));
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddDelete("/a")));

        others[1].Turn(static replica => replica.DiskLow(false));
        _group.Run(100);
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/b")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_member_accepts_writes_that_only_a_minority_has_memory_for(bool isOneDiskLow)
    {
        TestMember[] others = [.. _group.Members.Where(member => member != _leader)];
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/large", new string('x', 30_000))));
        Shrink(others[0], 10_000);
        others[0].Turn(replica => replica.DiskLow(isOneDiskLow));
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/a")));

        Shrink(others[1], 20_000);
        Assert.Equal(CoordErrorCode.SystemError, Answer(() => _writer.AddCreate("/b")));
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddDelete("/large")));
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/b")));

        void Shrink(TestMember member, long bytes)
        {
            member.Crash();
            member.MaxTreeBytes = bytes;
            member.Start();
            _group.Run(10_000);
        }
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void A_low_disk_drops_the_log_of_an_intact_snapshot_unless_a_backup_needs_it(bool isIntact, bool hasBackup)
    {
        _follower.Store.ReplacesOldest = isIntact;
        _follower.Replica.KeepLogFrom(hasBackup ? new LogIndex(1) : null);
        _follower.Turn(static replica => replica.DiskLow(true));
        _group.Run(1_000);
        LogIndex first = isIntact && !hasBackup ? _follower.Store.Latest!.Index.Next : new LogIndex(1);
        Assert.Equal(first, _follower.Store.FirstIndex);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_without_room_takes_no_more_log_and_returns_when_the_tree_has_shrunk(bool leads)
    {
        TestMember small = leads ? _leader : _follower;
        TestClient client = Outgrow(small, leads ? _follower : _leader);
        Assert.NotEqual(small, _group.Leader);
        _group.Run(30_000);
        Assert.InRange(small.Replica.Machine.MemoryBytes, 0, 36_000_000);
        Assert.False(small.Replica.CanServe);
        for (int i = 0; i < 50; i++)
        {
            client.AddDelete($"/{i}");
        }

        client.Send();
        _group.Run(60_000);
        Assert.InRange(small.Store.AbortedCount, 3, 8);
        small.Store.IsFull = false;
        _group.Run(70_000);
        Assert.True(small.Replica.CanServe);
        Assert.InRange(small.Store.ReadChunks(small.Store.Latest!).Sum(static chunk => chunk.Length), 1, 10_000);
    }

    [Fact]
    public void A_member_whose_room_runs_out_during_a_large_write_takes_its_remaining_parts()
    {
        _follower.Turn(static replica => replica.DiskLow(true));
        _group.Run(500);
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddSet("/", new string('x', 12_000_000))));
        }

        _group.Run(5000);
        Assert.Equal(_leader.Replica.Machine.Digest, _follower.Replica.Machine.Digest);
    }

    [Fact]
    public void A_restart_does_not_let_a_member_without_room_take_all_the_log()
    {
        Outgrow(_follower, _leader, megabytes: 120);
        _follower.Crash();
        _follower.Start();
        _follower.Turn(static replica => replica.DiskLow(true));
        _group.Run(10_000);
        Assert.InRange(_follower.Replica.Machine.MemoryBytes, 0, 90_000_000);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_without_room_takes_the_log_again_when_the_group_needs_it(bool knowsWhy)
    {
        Outgrow(_follower, _leader);
        _group.Run(60_000);
        TestClient client = _group.Join(_leader, timeoutMs: 40_000);
        TestMember away = _group.Members.Single(member => member != _leader && member != _follower);
        away.Crash();
        _group.Run(100);
        if (knowsWhy)
        {
            _follower.Turn(replica => replica.PeerUnreachable(away.Id));
        }

        client.Add(OpCode.CloseSession);
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
    }

    [Fact]
    public void A_leader_without_room_hands_over_even_if_all_disks_are_low()
    {
        _leader.Store.IsFull = true;
        Array.ForEach(_group.Members, static member => member.Turn(static replica => replica.DiskLow(true)));
        for (int i = 0; i < 8; i++)
        {
            TestClient client = _group.Join(_follower);
            for (int delete = 0; delete < 5; delete++)
            {
                client.AddDelete("/" + new string('x', 1_000_000));
            }

            client.Send();
            _group.Run(11_000);
        }

        Assert.NotEqual(_leader, _group.WaitForLeader());
    }

    [Fact]
    public void A_voter_that_is_away_has_no_room_to_offer_but_can_be_replaced()
    {
        TestMember away = _group.Members.Single(member => member != _leader && member != _follower);
        away.Crash();
        _group.Run(100);
        _leader.Turn(replica => replica.PeerUnreachable(away.Id));
        Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddCreate("/a")));
        _follower.Turn(static replica => replica.DiskLow(true));
        _group.Run(100);
        Assert.Equal(CoordErrorCode.SystemError, Answer(() => _writer.AddCreate("/b")));
        Assert.NotEqual(CoordErrorCode.SystemError, Answer(() => _writer.AddReconfig(leaving: $"{away.Id}")));
    }

    [Fact]
    public void No_ping_is_answered_once_the_expiry_waits_for_the_disks()
    {
        TestClient[] holders = [_group.Join(_leader, timeoutMs: 4_000), _group.Join(_follower, timeoutMs: 4_000)];
        Array.ForEach(_group.Members, static member => member.IsDiskStuck = true);
        _group.Run(6_000);
        foreach (TestClient holder in holders)
        {
            Assert.True(_leader.Replica.Machine.Sessions.TryGet(holder.SessionId, out _));
            holder.Add(OpCode.Ping, xid: -2);
            holder.Send();
            _group.Run(100);
            Assert.Equal((false, "the session has expired"), (holder.HasFrame, holder.Closed));
        }
    }

    [Fact]
    public void A_new_leader_answers_no_ping_of_a_session_that_its_predecessor_has_expired()
    {
        TestMember[] others = [.. _group.Members.Where(member => member != _leader)];
        TestClient[] holders = [.. others.Select(member => _group.Join(member, timeoutMs: 4_000))];
        TestClient alive = _group.Join(_follower, timeoutMs: 40_000);
        Array.ForEach(_group.Members, static member => member.IsDiskStuck = true);
        _group.Run(6_000);
        _leader.Crash();
        Array.ForEach(others, static member => member.IsDiskStuck = false);
        _group.RunUntil(() => others.Any(member => member.Replica.Raft.Role == RaftRole.Leader), "an election");
        Array.ForEach(others, static member => member.IsDiskStuck = true);
        foreach (TestClient client in holders.Append(alive))
        {
            Assert.True(_follower.Replica.Machine.Sessions.TryGet(client.SessionId, out _));
            client.Add(OpCode.Ping, xid: -2);
            client.Send();
            _group.Run(100);
            Assert.Equal(
                client == alive ? (true, null) : (false, "the session has expired"), (client.HasFrame, client.Closed));
        }
    }

    [Fact]
    public void A_member_that_cannot_follow_leaves_read_only_mode_when_it_has_a_leader_again()
    {
        Freeze();
        _group.Isolate(_follower);
        _group.RunUntil(() => _follower.Replica.IsReadOnly, "read-only mode");
        _group.Run(10_000);
        Assert.True(_follower.Replica.IsReadOnly);
        _group.Heal();
        _group.Run(10_000);
        Assert.False(_follower.Replica.IsReadOnly || _follower.Replica.CanServe);
    }

    private TestClient Outgrow(TestMember small, TestMember roomy, int megabytes = 50)
    {
        TestClient client = _group.Join(roomy, timeoutMs: 40_000);
        small.Store.IsFull = true;
        small.Turn(static replica => replica.DiskLow(true));
        for (int i = 0; i < megabytes; i++)
        {
            client.AddCreate($"/{i}", new string('x', 1_000_000));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
            _group.Run(20);
        }

        return client;
    }

    // The leader sends only so much that is not acknowledged.
    private void Freeze()
    {
        _follower.IsDiskStuck = true;
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(CoordErrorCode.Ok, Answer(() => _writer.AddSet("/", new string('x', 900_000))));
        }
    }

    private CoordErrorCode Answer(Action add)
    {
        add();
        _writer.Send();
        return _group.Next(_writer).Code;
    }
}
