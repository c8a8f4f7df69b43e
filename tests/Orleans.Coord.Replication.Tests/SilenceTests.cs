using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What a member makes of a leader that it does not hear, or of its own absence.</summary>
public sealed class SilenceTests
{
    private const int LongestSleep = 5;
    private readonly TestGroup _group = new(3);

    [Fact]
    public void A_member_that_did_not_run_itself_lets_no_client_go()
    {
        TestMember leader = _group.StartAll();
        TestMember follower = _group.Follower(leader);
        TestClient client = _group.Join(follower, 20_000);
        client.Add(OpCode.Ping, xid: -2);
        client.Send();
        _group.Loses = (_, to, _) => to == follower.Id;
        follower.IsStarved = true;
        _group.Run(8_000);
        follower.IsStarved = false;
        _group.Loses = null;
        Assert.Equal(-2, _group.Next(client).Xid);
        Assert.True(follower.Replica.CanServe);
    }

    [Fact]
    public void A_leader_that_is_heard_and_answers_late_costs_no_client()
    {
        TestMember leader = _group.StartAll();
        TestMember follower = _group.Follower(leader);
        TestClient client = _group.Join(follower, 20_000);
        _group.Loses = (_, to, bytes) => to == follower.Id && bytes[0] == (byte)EnvelopeKind.TouchAck;
        client.Add(OpCode.Ping, xid: -2);
        client.Send();
        _group.Run(10_000);
        Assert.Null(client.Closed);
        _group.Loses = null;
        Assert.Equal(-2, _group.Next(client).Xid);
    }

    [Fact]
    public void A_leader_that_is_heard_but_never_answers_loses_clients_in_time_for_another_member()
    {
        TestMember leader = _group.StartAll();
        TestMember follower = _group.Follower(leader);
        TestClient client = _group.Join(follower, 20_000);
        client.Add(OpCode.Ping, xid: -2);
        client.Send();
        Assert.Equal(-2, _group.Next(client).Xid);
        long answeredMs = _group.NowMs;
        _group.Loses = (_, to, bytes) => to == follower.Id && bytes[0] == (byte)EnvelopeKind.TouchAck;
        client.Add(OpCode.Ping, xid: -2);
        client.Send();
        _group.RunUntil(() => client.Closed is not null, "the end of the connection");
        Assert.InRange(_group.NowMs - answeredMs, 10_000, 15_000);
        Assert.NotNull(leader.Replica.Leases.Remaining(client.SessionId, _group.NowMs));
    }

    [Fact]
    public void A_new_leader_whose_group_waits_for_its_disks_keeps_all_clients()
    {
        TestMember old = _group.StartAll();
        TestMember[] others = [.. _group.Members.Where(member => member != old)];
        TestClient[] clients = [.. others.Select(member => _group.Join(member))];
        old.Crash();
        _group.RunUntil(() => others.Any(member => member.Replica.Raft.Role == RaftRole.Leader), "a new leader");
        TestMember leader = others.First(member => member.Replica.Raft.Role == RaftRole.Leader);
        foreach (TestMember member in others)
        {
            member.IsDiskStuck = true;
        }

        for (int i = 0; i < 10; i++)
        {
            _group.Run(3_000);
            foreach (TestClient client in clients)
            {
                client.Add(OpCode.Ping, xid: -2);
                client.Send();
                Assert.Equal(-2, _group.Next(client).Xid);
            }
        }

        Assert.False(leader.Replica.Raft.HasCommittedInTerm);
    }

    [Fact]
    public void A_leader_that_is_found_again_still_has_who_was_attaching()
    {
        TestMember leader = _group.StartAll();
        TestMember follower = _group.Follower(leader);
        _group.Run(500);
        _group.Loses = (from, to, _) => from == leader.Id && to == follower.Id;
        TestClient client = new TestClient(follower).Hello();
        _group.RunUntil(() => follower.Replica.Raft.Leader == ReplicaId.None, "the follower to miss its leader");
        Assert.Null(client.Closed);
        _group.Loses = null;
        _group.RunUntil(() => client.HasFrame || client.Closed is not null, "an answer");
        Assert.True(client.Welcomed());
        Assert.Equal(RaftRole.Leader, leader.Replica.Raft.Role);
    }

    [Fact]
    public void A_leader_whose_port_stays_closed_delays_expiries_only_for_a_while()
    {
        TestMember leader = _group.StartAll();
        _group.Join(_group.Follower(leader), 4_000);
        leader.Turn(replica => replica.Reachable(false));
        _group.Run(_group.Options.MaxSessionTimeoutMs);
        Assert.Equal(1, leader.Replica.Machine.Sessions.Count);
        _group.Run(6_000);
        Assert.Equal(0, leader.Replica.Machine.Sessions.Count);
    }

    [Fact]
    public void A_group_without_clients_says_nothing_of_sessions()
    {
        _group.StartAll();
        _group.Run(1_000);
        int touches = 0;
        _group.Loses = (_, _, bytes) =>
        {
            touches += bytes[0] == (byte)EnvelopeKind.Touch ? 1 : 0;
            return false;
        };
        _group.Run(5_000);
        Assert.Equal(0, touches);
    }

    [Fact]
    public void Only_a_member_with_nothing_under_way_may_sleep()
    {
        TestMember leader = _group.StartAll();
        TestMember follower = _group.Follower(leader);
        _group.Run(1_000);
        Assert.Equal(LongestSleep, follower.Replica.TicksUntilDue(LongestSleep));
        _group.RunUntil(
            () => leader.Replica.TicksUntilDue(LongestSleep) == _group.Options.Raft.HeartbeatTicks, "a sleep");
        new TestClient(follower).Hello();
        Assert.Equal(1, follower.Replica.TicksUntilDue(LongestSleep));
    }
}
