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

    [Fact]
    public void A_follower_serves_and_answers_a_sync_even_if_each_confirmation_needs_a_slow_write()
    {
        var group = new TestGroup(3, options: TestSilo.DefaultOptions with
        {
            Raft = new() { ConfirmReadsByWrite = true },
        });
        TestMember follower = group.Follower(group.StartAll());
        TestClient client = group.Join(follower, timeoutMs: 40_000);
        Array.ForEach(group.Members, static member => member.SyncMs = 6000);
        client.AddSync("/");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);

        follower.Crash();
        follower.Start();
        group.RunUntil(() => follower.Replica.CanServe, "the follower to serve again");
    }

    [Fact]
    public void A_write_that_waits_for_the_disks_is_repeated_less_and_less_often()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient client = group.Join(group.Follower(leader), timeoutMs: 40_000);
        Array.ForEach(group.Members, static member => member.SyncMs = 14_000);
        long before = leader.Replica.Raft.Log.LastIndex.Value;
        client.AddCreate("/a");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, group.Next(client).Code);
        Assert.InRange(leader.Replica.Raft.Log.LastIndex.Value - before, 1, 5);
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
