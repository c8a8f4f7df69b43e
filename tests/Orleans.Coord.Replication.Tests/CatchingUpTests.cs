namespace Orleans.Coord.Replication.Tests;

/// <summary>A member that needs a snapshot gets it, even if its link or its disk is slow.</summary>
public sealed class CatchingUpTests
{
    [Fact]
    public void A_snapshot_with_a_large_znode_crosses_a_slow_link_once()
    {
        const int Large = 8 << 20;
        (TestGroup group, TestMember behind) = LeaveBehind(znodes: 1, Large);
        group.FarMs[behind.Id] = 200;
        // Pieces keep their order, as on a real link.
        group.MaxDelayMs = 1;
        long sent = 0;
        group.Loses = (_, to, bytes) =>
        {
            sent += to == behind.Id ? bytes.Length : 0;
            return false;
        };
        behind.Start();
        group.RunUntil(() => behind.Replica.Machine.MemoryBytes > Large, "the snapshot");
        Assert.InRange(sent, Large, Large * 3 / 2);
    }

    [Fact]
    public void A_leader_without_a_descriptor_for_its_snapshot_sends_it_later()
    {
        const int Bytes = 100_000;
        (TestGroup group, TestMember behind) = LeaveBehind(znodes: 1, Bytes);
        TestMember leader = group.Leader!;
        leader.Store.LacksDescriptors = true;
        behind.Start();
        group.Run(2000);
        Assert.InRange(behind.Replica.Machine.MemoryBytes, 0, Bytes);
        leader.Store.LacksDescriptors = false;
        group.RunUntil(() => behind.Replica.Machine.MemoryBytes > Bytes, "the snapshot");
    }

    [Fact]
    public void A_backup_reads_no_log_in_the_turn_in_which_a_snapshot_replaces_it()
    {
        (TestGroup group, TestMember behind) = LeaveBehind(znodes: 1, dataBytes: 100_000);
        behind.Start();
        behind.IsStarved = true;
        group.RunUntil(
            () =>
            {
                long token = behind.Store.Sync();
                behind.Turn(token == 0 ? static _ => { } : replica => replica.Persisted(token));
                return behind.Store.Finished.Count > 0;
            },
            "the snapshot");
        behind.Turn(replica =>
        {
            replica.SnapshotPersisted(behind.Store.Finished.Dequeue());
            Assert.Equal(replica.Machine.LastApplied + 1, replica.FirstReadable.Value);
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_with_a_slow_disk_takes_a_snapshot_only_as_fast_as_it_writes(bool leaderCrashes)
    {
        (TestGroup group, TestMember behind) = LeaveBehind(znodes: 20, dataBytes: 1_000_000);
        behind.Store.IsSlow = true;
        behind.Start();
        group.Run(5000);
        Assert.InRange(behind.Store.WaitingBytes, 8 << 20, 11 << 20);
        if (leaderCrashes)
        {
            group.Leader!.Crash();
            group.Run(5000);
        }

        behind.Store.IsSlow = false;
        group.RunUntil(() => behind.Replica.CanServe, "the member to serve");
    }

    [Fact]
    public void Small_chunks_of_a_snapshot_share_a_round_trip()
    {
        (TestGroup group, TestMember behind) = LeaveBehind(
            znodes: 100, dataBytes: 1000, TestSilo.DefaultOptions with { SnapshotSliceZnodes = 1 });
        group.FarMs[behind.Id] = 50;
        long start = group.NowMs;
        behind.Start();
        group.RunUntil(() => behind.Replica.CanServe, "the member to serve");
        Assert.InRange(group.NowMs - start, 0, 4000);
    }

    [Fact]
    public void A_distant_member_catches_up_although_snapshots_are_due_faster_than_one_reaches_it()
    {
        (TestGroup group, TestMember behind) = LeaveBehind(
            znodes: 20, dataBytes: 200_000,
            TestSilo.DefaultOptions with { SnapshotLogBytes = 1 << 20, SnapshotSliceZnodes = 1 });
        group.FarMs[behind.Id] = 100;
        group.MaxDelayMs = 1;
        TestClient client = group.Join(group.Leader!);
        behind.Start();
        // A snapshot is due every 1.3 s, and takes 4 s on its way.
        for (int step = 0; step < 400 && Lag() > 20; step++)
        {
            client.AddSet("/0", new string('y', 150_000));
            client.Send();
            group.Run(50);
        }

        Assert.InRange(Lag(), 0, 20);

        long Lag() => group.Leader!.Replica.Machine.LastApplied - behind.Replica.Machine.LastApplied;
    }

    [Fact]
    public void A_piece_that_is_not_answered_is_repeated_less_and_less_often()
    {
        const int Ms = 20_000;
        (TestGroup group, TestMember behind) = LeaveBehind(znodes: 1, dataBytes: 100_000);
        int copies = 0;
        group.Loses = (_, to, bytes) => to == behind.Id && bytes.Length > 100_000 && ++copies > 0;
        behind.Start();
        group.Run(Ms);
        Assert.InRange(copies, 3, Ms / (group.Options.Raft.ElectionTicks * 50) / 2);
    }

    [Fact]
    public void A_probe_that_is_not_answered_reads_the_log_only_once()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { Raft = new() { MaxWindowBytes = 0 } });
        TestMember leader = group.StartAll();
        TestMember behind = group.Follower(leader);
        TestClient client = group.Join(leader);
        group.Loses = (_, to, bytes) => to == behind.Id && TestGroup.IsAppend(bytes);
        client.AddSet("/", new string('x', 100_000));
        client.Send();
        group.Run(100);
        int before = leader.Store.Reads;
        leader.Turn(replica => replica.PeerUnreachable(behind.Id));
        group.Run(2000);
        Assert.Equal(before + 1, leader.Store.Reads);
    }

    // A group with a member that is down, and that needs a snapshot to catch up.
    private static (TestGroup Group, TestMember Behind) LeaveBehind(
        int znodes, int dataBytes, ReplicaOptions? options = null)
    {
        var group = new TestGroup(3, 14, options);
        TestMember leader = group.StartAll();
        TestMember behind = group.Follower(leader);
        behind.Crash();
        TestClient client = group.Join(leader, timeoutMs: 30_000);
        for (int i = 0; i < znodes + 2; i++)
        {
            client.AddCreate("/" + i, new string('x', i < znodes ? dataBytes : 0));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
            if (i >= znodes - 1)
            {
                leader.Turn(static replica => replica.SnapshotSoon());
                group.Run(2000);
            }
        }

        return (group, behind);
    }
}
