using System.Runtime.CompilerServices;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Taking or receiving a snapshot does not double the memory of a large state.</summary>
public sealed class SnapshotMemoryTests
{
    private const int Znodes = 40;
    private const int DataBytes = 500_000;
    private const long TreeBytes = Znodes * DataBytes;

    [Theory]
    [InlineData(TreeBytes * 3 / 2, true)]
    [InlineData(TreeBytes * 5 / 2, false)]
    public void The_old_state_goes_first_if_the_leaders_does_not_fit_beside_it(long memoryBytes, bool goesFirst)
    {
        (TestGroup group, TestMember behind) = LeaveBehind(memoryBytes);
        WeakReference old = TreeOf(behind);
        group.RunUntil(() => group.Leader!.Store.ChunksRead > 11, "most of the snapshot");
        GC.Collect();
        Assert.Null(behind.Store.Latest);
        Assert.Equal(goesFirst, !old.IsAlive);
        CatchUp(group, behind);
        Assert.Equal(0, behind.Store.SnapshotReads);
    }

    [Fact]
    public void A_member_that_has_dropped_its_state_catches_up_with_the_next_leader()
    {
        (TestGroup group, TestMember behind) = LeaveBehind(TreeBytes);
        behind.Store.IsSlow = true;
        group.RunUntil(() => behind.Store.WaitingBytes > 4 << 20, "a part of the snapshot");
        Assert.True(behind.Replica.Machine.ZnodeCount < Znodes);
        group.Leader!.Crash();
        group.Run(3000);
        behind.Store.IsSlow = false;
        CatchUp(group, behind);
    }

    [Fact]
    public void A_member_gives_up_a_snapshot_that_exceeds_its_memory_and_takes_a_smaller_one()
    {
        (TestGroup group, TestMember behind) = LeaveBehind(TreeBytes, inboundBytes: TreeBytes / 2);
        group.Run(20_000);
        Assert.Null(behind.Store.Latest);
        Assert.Contains("needs more than 9 MiB of memory", Assert.Single(behind.Drops));
        TestClient client = group.Join(group.Leader!);
        Send(client, client.AddDelete);
        CatchUp(group, behind);
    }

    [Fact]
    public void Writes_wait_while_a_slow_snapshot_keeps_too_much_old_data()
    {
        (TestSilo silo, TestClient client) = InASlowSnapshot(TreeBytes * 5 / 4);
        TestClient reader = silo.Join();
        Send(client, path => client.AddSet(path, new string('y', DataBytes)));
        silo.Pass(500);
        Assert.InRange(silo.Replica.Machine.RunningSnapshot!.AsideBytes, TreeBytes / 5, (TreeBytes / 4) + DataBytes);
        reader.AddGet("/");
        reader.Send();
        Assert.Equal(CoordErrorCode.Ok, reader.Next().Code);

        silo.Store.IsSlow = false;
        silo.Pass(2000);
        AssertAnswered(client);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void Writes_do_not_wait_for_ever_if_the_snapshot_is_stuck()
    {
        (TestSilo silo, TestClient client) = InASlowSnapshot(TreeBytes * 5 / 4);
        Send(client, path => client.AddSet(path, new string('y', DataBytes)));
        silo.Pass(4000);
        AssertAnswered(client);
        silo.Store.IsSlow = false;
        silo.Pass(1000);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void A_snapshot_ends_although_the_disk_stalls_during_every_attempt()
    {
        (TestSilo silo, TestClient client) = InASlowSnapshot(TreeBytes * 5 / 4);
        Tree.TreeSnapshot? survivor = null;
        for (int attempt = 0; attempt < 12 && survivor is null; attempt++)
        {
            Tree.TreeSnapshot begun = silo.Replica.Machine.RunningSnapshot!;
            Send(client, path => client.AddSet(path, new string('y', DataBytes)));
            silo.Pass(1500);
            survivor = silo.Replica.Machine.RunningSnapshot == begun ? begun : null;
        }

        Assert.NotNull(survivor);
        silo.Store.IsSlow = false;
        silo.Pass(1000);
        Assert.NotNull(silo.Store.Latest);
    }

    [Fact]
    public void A_snapshot_has_more_time_to_write_a_large_znode()
    {
        var silo = new TestSilo(With(TreeBytes));
        TestClient client = silo.Join();
        client.AddSet("/", new string('x', 25 << 20));
        Send(client, path => client.AddCreate(path, new string('x', DataBytes)));
        silo.Pass(1000);
        silo.Store.IsSlow = true;
        silo.Turn(static replica => replica.SnapshotSoon());
        Tree.TreeSnapshot begun = silo.Replica.Machine.RunningSnapshot!;
        Send(client, path => client.AddSet(path, new string('y', DataBytes)));
        silo.Pass(2500);
        Assert.Same(begun, silo.Replica.Machine.RunningSnapshot);
        silo.Pass(1500);
        Assert.NotSame(begun, silo.Replica.Machine.RunningSnapshot);
    }

    [Fact]
    public void Deletes_do_not_wait_for_a_slow_snapshot()
    {
        (TestSilo silo, TestClient client) = InASlowSnapshot(TreeBytes / 2);
        Send(client, client.AddDelete);
        AssertAnswered(client);
        Assert.NotNull(silo.Replica.Machine.RunningSnapshot);
    }

    private static ReplicaOptions With(long memoryBytes) =>
        TestSilo.DefaultOptions with { SnapshotMemoryBytes = memoryBytes, SnapshotLogBytes = 1L << 30 };

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference TreeOf(TestMember member) => new(member.Replica.Machine.Prefetch);

    private static void CatchUp(TestGroup group, TestMember behind) => group.RunUntil(
        () => behind.Replica.CanServe && behind.Replica.Machine.Digest == group.Leader?.Replica.Machine.Digest,
        "the member to catch up");

    private static void Send(TestClient client, Func<string, int> add)
    {
        for (int i = 0; i < Znodes; i++)
        {
            add("/" + i);
            client.Send();
        }
    }

    private static void AssertAnswered(TestClient client) =>
        Assert.All(Enumerable.Range(0, Znodes), _ => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));

    private static (TestSilo, TestClient) InASlowSnapshot(long memoryBytes)
    {
        var silo = new TestSilo(With(memoryBytes));
        TestClient client = silo.Join();
        Send(client, path => client.AddCreate(path, new string('x', DataBytes)));
        silo.Pass(1000);
        AssertAnswered(client);
        silo.Store.IsSlow = true;
        silo.Turn(static replica => replica.SnapshotSoon());
        return (silo, client);
    }

    // A member that has served a large tree, and that needs a snapshot to catch up.
    private static (TestGroup, TestMember) LeaveBehind(long memoryBytes, long inboundBytes = long.MaxValue)
    {
        var group = new TestGroup(3, 14, With(memoryBytes) with { MaxInboundStateBytes = inboundBytes });
        TestMember leader = group.StartAll();
        TestMember behind = group.Follower(leader);
        TestClient client = group.Join(leader, timeoutMs: 30_000);
        Send(client, path => client.AddCreate(path, new string('x', DataBytes)));
        group.RunUntil(() => behind.Replica.Machine.MemoryBytes > TreeBytes, "the tree");
        TestClient watcher = group.Join(behind, timeoutMs: 30_000);
        watcher.AddGet("/0", watch: true);
        watcher.Send();
        group.Loses = (_, to, _) => to == behind.Id;
        for (int i = 0; i < 2; i++)
        {
            client.AddSet("/", "later");
            client.Send();
            group.Run(500);
            leader.Turn(static replica => replica.SnapshotSoon());
            group.Run(2000);
        }

        group.Loses = static (_, _, _) => false;
        return (group, behind);
    }
}
