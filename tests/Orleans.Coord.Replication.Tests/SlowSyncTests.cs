namespace Orleans.Coord.Replication.Tests;

/// <summary>Disks whose syncs take longer than an election time-out make a group slow, but do not stop it.</summary>
public sealed class SlowSyncTests
{
    [Theory]
    [InlineData(3, 1, 1000)]
    [InlineData(3, 2, 500)]
    [InlineData(3, 2, 2000)]
    [InlineData(5, 4, 1000)]
    public void The_group_elects_a_leader_and_is_quick_again_afterwards(int members, int slow, int syncMs)
    {
        for (ulong seed = 1; seed <= 5; seed++)
        {
            var group = new TestGroup(
                members, seed, TestSilo.DefaultOptions with { Raft = new() { ElectionTicks = 8 } });
            TestMember first = group.StartAll();
            Array.ForEach([.. group.Members.Where(m => m != first).Take(slow)], member => member.SyncMs = syncMs);
            first.Crash();
            TestMember second = group.WaitForLeader();

            Array.ForEach(group.Members, static member => member.SyncMs = 0);
            first.Start();
            group.Run(5000);
            second.Crash();
            group.Run(2000);
            Assert.NotNull(group.Leader);
        }
    }

    [Fact]
    public void A_member_that_returns_does_not_wait_for_the_end_of_a_long_election()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with { Raft = new() { ElectionTicks = 8 } });
        TestMember healthy = group.StartAll();
        TestMember[] others = [.. group.Members.Where(member => member != healthy)];
        others[0].Crash();
        group.Join(healthy);
        others[1].IsDiskStuck = true;
        healthy.Crash();
        Term late = new(healthy.Start().Raft.Term.Value + 6);
        group.RunUntil(
            () => healthy.Replica.Raft.Term >= late && healthy.Replica.Raft.Role == Consensus.RaftRole.Candidate,
            "a long election");
        group.Run(100);
        others[0].Start();
        group.Run(2500);
        Assert.Equal(healthy, group.Leader);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_client_gets_a_session_and_writes(bool isAtLeader)
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        Array.ForEach(group.Members, static member => member.SyncMs = 2500);
        TestClient client = new TestClient(isAtLeader ? leader : group.Follower(leader)).Hello(timeoutMs: 30_000);
        group.RunUntil(() => client.HasFrame, "the welcome");
        Assert.True(client.Welcomed());
        client.AddCreate("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
    }
}
