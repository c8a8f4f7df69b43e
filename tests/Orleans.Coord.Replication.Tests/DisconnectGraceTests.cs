using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A session that has asked for a grace ends that long after its client's side has closed.</summary>
public sealed class DisconnectGraceTests
{
    private const int GraceMs = 500;
    private const int WithdrawnXid = -10;
    private readonly TestGroup _group = new(3);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_session_ends_after_the_grace_and_not_before(bool atLeader)
    {
        TestMember leader = _group.StartAll();
        TestMember member = atLeader ? leader : _group.Follower(leader);
        TestClient client = Graced(member);
        HangUp(member, client);
        _group.Run(GraceMs - 1);
        Assert.True(Lives(leader, client));
        _group.Run(100);
        Assert.False(Lives(leader, client));
    }

    [Fact]
    public void A_new_leader_does_not_prolong_the_grace()
    {
        TestMember leader = _group.StartAll();
        TestMember member = _group.Follower(leader);
        TestClient client = Graced(member);
        HangUp(member, client);
        leader.Crash();
        _group.WaitForLeader();
        _group.Run((2 * GraceMs) + 100);
        Assert.False(Lives(member, client));
    }

    [Fact]
    public void A_session_that_has_attached_elsewhere_outlives_the_end_of_its_older_connection()
    {
        TestMember leader = _group.StartAll();
        TestMember member = _group.Follower(leader);
        TestClient client = Graced(member);
        HangUp(member, client);

        // The member does not learn of the attach, so its expiry reaches the log.
        _group.Loses = (_, to, bytes) => to == member.Id && TestGroup.IsAppend(bytes);
        TestClient again = new TestClient(leader).Hello(client.SessionId, client.Password);
        _group.RunUntil(() => again.HasFrame, "the welcome");
        long attached = leader.Replica.Machine.LastApplied;
        _group.Run(2 * GraceMs);
        Assert.True(leader.Replica.Machine.LastApplied > attached);
        Assert.True(Lives(leader, client));
        Assert.Null(again.Closed);
    }

    [Fact]
    public void A_connection_that_the_host_ends_starts_no_grace()
    {
        TestMember leader = _group.StartAll();
        TestClient client = Graced(leader);
        leader.Turn(replica => replica.Disconnected(client));
        _group.Run(4 * GraceMs);
        Assert.True(Lives(leader, client));
    }

    [Fact]
    public void Without_a_grace_the_time_out_applies()
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader);
        HangUp(leader, client);
        _group.Run(client.TimeoutMs - 100);
        Assert.True(Lives(leader, client));
    }

    [Fact]
    public void A_member_that_stops_withdraws_the_grace()
    {
        TestMember leader = _group.StartAll();
        TestMember member = _group.Follower(leader);
        TestClient client = Graced(member);
        member.Turn(replica => replica.Reachable(false));
        Assert.Equal(WithdrawnXid, client.Next().Xid);
        HangUp(member, client);
        _group.Run(4 * GraceMs);
        Assert.True(Lives(leader, client));
    }

    [Fact]
    public void A_member_that_closes_a_connection_withdraws_the_grace_first()
    {
        TestMember member = _group.Follower(_group.StartAll());
        TestClient client = Graced(member);
        _group.Isolate(member);
        _group.RunUntil(() => client.Closed is not null, "the end of the connection");
        Assert.Equal(WithdrawnXid, client.Next().Xid);
    }

    [Theory]
    [InlineData(199, true, CoordErrorCode.BadArguments)]
    [InlineData(-1, true, CoordErrorCode.BadArguments)]
    [InlineData(GraceMs, false, CoordErrorCode.Unimplemented)]
    public void A_grace_that_is_too_short_or_cannot_work_is_refused(int graceMs, bool seesClose, CoordErrorCode code)
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader);
        client.SeesClientClose = seesClose;
        Assert.Equal(code, Ask(client, graceMs));
        HangUp(leader, client);
        _group.Run(4 * GraceMs);
        Assert.True(Lives(leader, client));
    }

    [Fact]
    public void A_lone_member_sleeps_until_a_lease_is_due_and_ends_it_within_a_step()
    {
        const int LongestSleep = 25;
        var silo = new TestSilo();
        TestClient client = silo.Join(timeoutMs: 4_150);
        long deadlineMs = silo.NowMs + client.TimeoutMs;
        int turns = 0;
        for (; client.Closed is null; turns++)
        {
            int ticks = silo.Replica.TicksUntilDue(LongestSleep);
            silo.NowMs += ticks * TestSilo.DefaultOptions.TickMs;
            silo.Turn(replica => replica.Tick(ticks));
        }

        Assert.InRange(silo.NowMs - deadlineMs, 0, 100 + TestSilo.DefaultOptions.TickMs);
        Assert.InRange(turns, 1, (client.TimeoutMs / (LongestSleep * TestSilo.DefaultOptions.TickMs)) + 2);
    }

    private static void HangUp(TestMember member, TestClient client)
    {
        client.IsClosedByClient = true;
        member.Turn(replica => replica.Disconnected(client));
    }

    private static bool Lives(TestMember member, TestClient client) =>
        member.Replica.Machine.Sessions.TryGet(client.SessionId, out _);

    private TestClient Graced(TestMember member)
    {
        TestClient client = _group.Join(member);
        Assert.Equal(CoordErrorCode.Ok, Ask(client, GraceMs));
        return client;
    }

    private CoordErrorCode Ask(TestClient client, int graceMs)
    {
        client.Add(OpCode.DisconnectGrace, writer => writer.WriteInt(graceMs));
        client.Send();
        return _group.Next(client).Code;
    }
}
