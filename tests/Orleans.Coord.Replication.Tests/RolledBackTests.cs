using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A member whose disk is put back in time is noticed.</summary>
public sealed class RolledBackTests
{
    [Fact]
    public void Members_know_how_far_the_others_have_committed()
    {
        var group = new TestGroup(3);
        var memories = new Dictionary<ReplicaId, Memory>();
        foreach (TestMember member in group.Members)
        {
            member.Memory = memories[member.Id] = new Memory();
        }

        TestMember leader = group.StartAll();
        Write(group, leader, 5);
        long committed = leader.Replica.Raft.Log.Commit.Value;
        foreach (TestMember member in group.Members)
        {
            foreach (TestMember other in group.Members.Where(m => m != member))
            {
                group.RunUntil(
                    () => memories[member.Id].Of.GetValueOrDefault(other.Id) >= committed,
                    $"{member.Id} to know how far {other.Id} is");
            }
        }
    }

    [Fact]
    public void What_is_told_is_never_more_than_what_is_durable()
    {
        var group = new TestGroup(3, seed: 8);
        var memory = new Memory();
        TestMember leader = group.StartAll();
        TestMember follower = group.Follower(leader);
        follower.Crash();
        follower.Memory = memory;
        follower.Start();
        for (int i = 0; i < 20; i++)
        {
            Write(group, leader, 3);
            foreach (TestMember other in group.Members.Where(m => m != follower))
            {
                Assert.InRange(
                    memory.Of.GetValueOrDefault(other.Id), 0, other.Replica.Raft.Log.Stable.Value);
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_whose_committed_entries_a_new_leader_lacks_stops_at_once(bool areInSnapshot)
    {
        // Members 1 and 2 commit, member 2 is put back, members 2 and 3 go on without it; then 1 comes back.
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestMember other = group.Members.First(m => m != leader);
        TestMember behind = group.Members.Last(m => m != leader && m != other);
        MemoryStore.Copy old = other.Store.Save();
        group.Isolate(behind);
        Write(group, leader, 3);
        for (int snapshots = areInSnapshot ? 2 : 0; snapshots > 0; snapshots--)
        {
            Write(group, leader, 20);
            leader.Turn(static replica => replica.SnapshotSoon());
            group.Run(100);
        }

        Assert.Equal(areInSnapshot, leader.Replica.Raft.Log.BaseIndex > old.Last + 10);
        group.Isolate(leader);
        other.Crash();
        other.Store.PutBack(old);
        group.Heal();
        group.Isolate(leader);
        other.Start();
        group.RunUntil(
            () => group.Leader is { } next && next != leader && next.Replica.Raft.HasCommittedInTerm,
            "a leader without the entries");

        group.Heal();
        DivergenceException e = Assert.Throws<DivergenceException>(() => group.Run(5000));
        Assert.Contains("has lost acknowledged writes", e.Message);
        Assert.Contains("Keep its data directory", e.Message);
    }

    [Fact]
    public void The_last_write_before_a_quiet_time_is_defended_after_a_restart()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestMember other = group.Follower(leader);
        TestMember behind = group.Members.Last(m => m != leader && m != other);
        TestClient client = group.Join(leader, timeoutMs: 40_000);
        group.Run(100);
        MemoryStore.Copy old = other.Store.Save();
        group.Isolate(behind);
        client.AddCreate("/last");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        group.Run(2000);
        leader.Crash();
        other.Crash();
        other.Store.PutBack(old);
        other.Start();
        group.Heal();
        group.RunUntil(() => group.Leader?.Replica.Raft.HasCommittedInTerm == true, "a leader without the write");

        leader.Start();
        Assert.Throws<DivergenceException>(() => group.Run(5000));
    }

    private static void Write(TestGroup group, TestMember member, int count)
    {
        TestClient client = group.Join(member);
        for (int i = 0; i < count; i++)
        {
            client.AddCreate($"/{group.NowMs}-{i}", "x");
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        }
    }

    private sealed class Memory : IPeerMemory
    {
        public Dictionary<ReplicaId, long> Of { get; } = [];

        public void Committed(ReplicaId member, long index) =>
            Of[member] = Math.Max(index, Of.GetValueOrDefault(member));
    }
}
