using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A snapshot restored while an ensemble serves.</summary>
public sealed class RestoreTests
{
    private TestGroup _group = new(3, 12, TestSilo.DefaultOptions with { SnapshotLogBytes = 2_000 });
    private byte[][] _parts = [];

    [Fact]
    public void All_members_change_over_and_clients_begin_anew()
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader);
        TestClient elsewhere = _group.Join(_group.Members.First(m => m != leader));
        Save(client);
        Restore(leader);
        _group.RunUntil(() => client.Closed is not null && elsewhere.Closed is not null, "clients to be let go");
        Assert.Equal((1, CoordErrorCode.Ok), leader.Replica.LastRestore);
        TestClient again = new TestClient(leader).Hello(client.SessionId, client.Password);
        _group.RunUntil(() => again.HasFrame, "the welcome");
        Assert.False(again.Welcomed());
        CheckRestored(leader);
    }

    [Fact]
    public void A_restore_goes_on_while_its_caller_offers_parts_to_slow_disks()
    {
        TestMember leader = _group.StartAll();
        Save(_group.Join(leader));
        for (int i = 1; i <= _parts.Length; i++)
        {
            Array.ForEach(_group.Members, member => member.IsDiskStuck = i is 2 or 3);
            Assert.Equal(PartVerdict.Taken, Offer(leader, i));
            _group.Run(6000);
        }

        Assert.Equal((1, CoordErrorCode.Ok), leader.Replica.LastRestore);
    }

    [Fact]
    public void A_member_whose_room_runs_out_during_a_restore_soon_gets_a_snapshot()
    {
        _group = new(3, 12, TestSilo.DefaultOptions with { LowDiskLogBytes = 50 });
        TestMember leader = _group.StartAll();
        TestMember small = _group.Follower(leader);
        // The restored tree must not be much smaller, because that brings a snapshot anyway.
        TestClient client = _group.Join(leader);
        client.AddCreate("/large", new string('x', 50_000));
        client.Send();
        _group.Next(client);
        Save(client);
        small.Turn(static replica => replica.DiskLow(true));
        for (int i = 1; i <= _parts.Length; i++)
        {
            _group.Run(i < 5 ? 100 : 0);
            Assert.Equal(PartVerdict.Taken, Offer(leader, i));
        }

        _group.Run(1000);
        Assert.True(small.Replica.Machine.IsRestoring);
        _group.RunUntil(() => small.Replica.Machine.Digest == leader.Replica.Machine.Digest, "the restored tree");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_local_session_ends_even_if_its_first_write_comes_right_after_the_last_part(bool isAtLeader)
    {
        _group = new(3, 12, _group.Options with { LocalSessions = true, LocalSessionsUpgrading = true });
        TestMember leader = _group.StartAll();
        TestMember owner = isAtLeader ? leader : _group.Follower(leader);
        Save(_group.Join(leader));
        TestClient local = _group.Join(owner);
        Assert.All(Enumerable.Range(1, _parts.Length), part => Assert.Equal(PartVerdict.Taken, Offer(leader, part)));
        local.AddSet("/a", "based on the old tree");
        local.Send();
        _group.Run(100);
        TestClient again = new TestClient(owner).Hello(local.SessionId, local.Password);
        _group.RunUntil(() => again.HasFrame, "the answer");
        Assert.False(again.Welcomed());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_local_session_outlives_a_leaders_snapshot_unless_that_hides_a_restore(bool restores)
    {
        _group = new(3, 12, _group.Options with { LocalSessions = true, LocalSessionsUpgrading = true });
        TestMember leader = _group.StartAll();
        TestMember behind = _group.Follower(leader);
        TestClient local = _group.Join(behind, timeoutMs: 40_000);
        _group.Isolate(behind);
        Save(_group.Join(leader));
        if (restores)
        {
            Restore(leader);
        }

        leader.Turn(static replica => replica.SnapshotSoon());
        _group.Run(500);
        _group.Heal();
        _group.RunUntil(() => behind.Store.Latest is not null && behind.Replica.CanServe, "the snapshot");
        TestClient again = new TestClient(behind).Hello(local.SessionId, local.Password);
        _group.RunUntil(() => again.HasFrame, "the answer");
        Assert.Equal(!restores, again.Welcomed());
    }

    [Fact]
    public void A_restore_waits_for_the_leaders_disk_before_the_leader_would_hand_over()
    {
        _group = new(3, 12, _group.Options with { Raft = _group.Options.Raft with { MaxUnsyncedBytes = 100_000 } });
        TestMember leader = _group.StartAll();
        _parts = [.. Enumerable.Repeat(new byte[10_000], 20)];
        leader.IsDiskStuck = true;
        int refused = Enumerable.Range(1, _parts.Length).First(part => Offer(leader, part) == PartVerdict.NoRoom);
        Assert.False(leader.Replica.Raft.IsDiskBehind);
        leader.IsDiskStuck = false;
        _group.Run(100);
        Assert.Equal(PartVerdict.Taken, Offer(leader, refused));
    }

    [Fact]
    public void A_restore_that_was_slow_is_still_reported_as_done()
    {
        Save(_group.Join(_group.StartAll()));
        var silo = new TestSilo();
        TestClient client = silo.Join();
        Array.ForEach(new int[100], _ => client.AddSet("/", "later"));
        client.Send();
        for (int part = 1; part <= _parts.Length; part++)
        {
            silo.AutoSync = part < _parts.Length;
            silo.Turn(replica => replica.OfferPart(1, part, _parts.Length, _parts[part - 1]));
        }

        silo.Pass(15_000);
        silo.Sync();
        Assert.Equal((1, CoordErrorCode.Ok), silo.Replica.LastRestore);
    }

    [Fact]
    public void A_slow_snapshot_does_not_keep_the_replaced_state()
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader);
        Save(client);
        for (int i = 0; i < 24; i++)
        {
            client.AddCreate("/large" + i, new string('x', 500_000));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
        }

        leader.Store.IsSlow = true;
        leader.Turn(static replica => replica.SnapshotSoon());
        TreeSnapshot old = leader.Replica.Machine.RunningSnapshot!;
        Restore(leader);
        Assert.True(old.IsFinished);
    }

    [Fact]
    public void A_small_snapshot_can_replace_the_tree_that_fills_the_disks()
    {
        TestMember leader = _group.StartAll();
        Save(_group.Join(leader));
        Array.ForEach(_group.Members, static member => member.Turn(static replica => replica.DiskLow(true)));
        _group.Run(1_000);
        Restore(leader);
        _group.RunUntil(() => leader.Replica.LastRestore is not null, "the restore");
        Assert.Equal((1, CoordErrorCode.Ok), leader.Replica.LastRestore);
    }

    [Fact]
    public void A_member_that_restarts_amid_the_parts_or_was_away_follows()
    {
        TestMember leader = _group.StartAll();
        TestMember[] others = [.. _group.Members.Where(m => m != leader)];
        TestClient client = _group.Join(leader);
        Save(client);
        others[0].Crash();
        for (int i = 1; i < _parts.Length; i++)
        {
            Offer(leader, i);
            _group.Run(20);
            if (i == _parts.Length / 2)
            {
                others[0].Start();
                _group.RunUntil(() => others[0].Replica.CanServe, "it to be back");
                others[1].Crash();
                others[1].Start();
            }
        }

        Assert.True(leader.Replica.Machine.IsRestoring);
        Offer(leader, _parts.Length);
        _group.RunUntil(() => leader.Replica.LastRestore is not null, "the restore");
        CheckRestored(leader);
    }

    [Fact]
    public void When_the_leader_is_lost_the_next_one_gives_it_up_and_snapshots_go_on()
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader);
        Save(client);
        Offer(leader, 1);
        Offer(leader, 2);
        _group.RunUntil(() => _group.Members.All(m => m.Replica.Machine.IsRestoring), "the parts everywhere");
        leader.Crash();
        TestMember next = _group.WaitForLeader();
        Assert.True(next.Replica.Machine.IsRestoring);
        _group.RunUntil(() => !next.Replica.Machine.IsRestoring, "the end of the restore");
        leader.Start();
        TestClient other = _group.Join(next);
        Assert.Equal("new", Get(other));
        Assert.Null(next.Replica.Machine.Successor);
    }

    [Fact]
    public void Only_the_leader_takes_parts_and_only_once_all_know_them()
    {
        TestMember leader = _group.StartAll();
        Save(_group.Join(leader));
        TestMember follower = _group.Members.First(m => m != leader);
        Assert.Equal(PartVerdict.NotLeader, Offer(follower, 1));
    }

    // Takes the parts of a snapshot, then changes the tree.
    private void Save(TestClient client)
    {
        client.AddCreate("/a", "old");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
        TestMember leader = _group.WaitForLeader();
        _group.RunUntil(() => leader.Replica.Machine.RunningSnapshot is null, "the snapshot to end");
        TreeSnapshot snapshot = leader.Replica.Machine.BeginSnapshot();
        var chunks = new List<ReadOnlyMemory<byte>>();
        var chunk = new JuteWriter();
        while (snapshot.NextSlice(chunk, 2, out _))
        {
            chunks.Add(chunk.Written.ToArray());
            chunk.Clear();
        }

        chunks.Add(chunk.Written.ToArray());
        _parts = [.. SnapshotParts.Cut(chunks).SelectMany(part => part.ToArray()).Chunk(100)];
        Assert.True(_parts.Length > 3);
        for (int i = 0; i < 20; i++)
        {
            client.AddCreate("/later" + i, new string('x', 200), mode: i % 2);
            client.AddSet("/a", "new");
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
            Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
        }
    }

    private void Restore(TestMember leader)
    {
        for (int i = 1; i <= _parts.Length; i++)
        {
            Assert.Equal(PartVerdict.Taken, Offer(leader, i));
        }

        _group.RunUntil(() => leader.Replica.LastRestore is not null, "the restore");
    }

    private PartVerdict Offer(TestMember member, int part)
    {
        PartVerdict verdict = default;
        member.Turn(replica => verdict = replica.OfferPart(1, part, _parts.Length, _parts[part - 1]));
        return verdict;
    }

    private void CheckRestored(TestMember leader)
    {
        _group.RunUntil(
            () => _group.Members.All(m => m.Replica.CanServe
                && m.Replica.Machine.LastApplied == leader.Replica.Machine.LastApplied),
            "all to follow");
        Assert.All(_group.Members, m => Assert.Equal(leader.Replica.Machine.Digest, m.Replica.Machine.Digest));
        foreach (TestMember member in _group.Members)
        {
            Assert.Equal("old", Get(_group.Join(member)));
            Assert.Equal(0, member.Replica.Machine.EphemeralCount);
        }

        // What follows is kept as ever: in snapshots, over restarts.
        TestClient writer = _group.Join(leader);
        for (int i = 0; i < 20; i++)
        {
            writer.AddCreate("/after" + i, new string('y', 200));
            writer.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(writer).Code);
        }

        foreach (TestMember member in _group.Members)
        {
            member.Crash();
            member.Start();
        }

        TestMember next = _group.WaitForLeader();
        Assert.Equal("old", Get(_group.Join(next)));
    }

    private string Get(TestClient client)
    {
        client.AddGet("/a");
        client.Send();
        return _group.Next(client).Text;
    }
}
