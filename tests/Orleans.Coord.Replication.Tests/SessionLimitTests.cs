using System.Net;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Nobody gets more sessions and identities than are allowed, or another client's session.</summary>
public sealed class SessionLimitTests
{
    [Fact]
    public void Identities_are_limited_and_the_next_one_ends_the_connection()
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        for (int i = 1; i < CoordLimits.MaxIdentities; i++)
        {
            client.AddAuth("digest", $"user{i}:secret");
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        }

        client.AddAuth("digest", "user1:secret");
        client.AddAuth("digest", "one-more:secret");
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal(CoordErrorCode.AuthFailed, client.Next().Code);
        Assert.Contains("more than 64 identities", client.Closed);
        Assert.Equal(1, silo.Replica.Counters.RefusedIdentities);
    }

    [Theory]
    [InlineData(CoordLimits.MaxIdentitiesBytes, 6)]
    [InlineData(4, CoordLimits.MaxCredentialsBytes)]
    public void One_huge_identity_is_too_much(int userBytes, int passwordBytes)
    {
        var silo = new TestSilo();
        TestClient client = silo.Join();
        client.AddAuth("digest", new string('u', userBytes) + ":" + new string('p', passwordBytes));
        client.Send();
        Assert.Equal(CoordErrorCode.AuthFailed, client.Next().Code);
        Assert.NotNull(client.Closed);
    }

    [Fact]
    public void A_wrong_password_is_turned_away_and_keeps_the_session_alive_for_nobody()
    {
        var silo = new TestSilo();
        TestClient owner = silo.Join(timeoutMs: 4000);
        silo.Turn(replica => replica.Disconnected(owner));
        for (int i = 0; i < 8; i++)
        {
            silo.Pass(1000);
            var thief = new TestClient(silo);
            thief.Hello(owner.SessionId, new byte[CoordLimits.PasswordBytes], timeoutMs: 4000);
            thief.Add(OpCode.Ping, xid: -2);
            thief.Send();
            Assert.False(thief.Welcomed());
        }

        Assert.False(silo.Replica.Machine.Sessions.TryGet(owner.SessionId, out _));
    }

    [Fact]
    public void Nor_does_a_wrong_password_at_another_member()
    {
        var group = new TestGroup(3);
        TestMember leader = group.StartAll();
        TestClient owner = group.Join(leader, timeoutMs: 4000);
        TestMember follower = group.Follower(leader);
        leader.Turn(replica => replica.Disconnected(owner));
        for (int i = 0; i < 8; i++)
        {
            group.Run(1000);
            var thief = new TestClient(follower);
            thief.Hello(owner.SessionId, new byte[CoordLimits.PasswordBytes], timeoutMs: 4000);
            thief.Add(OpCode.Ping, xid: -2);
            thief.Send();
        }

        group.RunUntil(
            () => !leader.Replica.Machine.Sessions.TryGet(owner.SessionId, out _), "the session expires");
    }

    [Fact]
    public void New_sessions_beyond_the_limit_are_refused_and_old_ones_come_back()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 2 });
        TestClient one = silo.Join();
        silo.Join();
        TestClient third = new TestClient(silo).Hello();
        Assert.Contains("2 sessions", third.Closed);
        silo.Turn(replica => replica.Disconnected(one));
        TestClient again = new TestClient(silo).Hello(one.SessionId, one.Password);
        Assert.True(again.Welcomed());
    }

    [Fact]
    public void A_client_that_leaves_sessions_behind_keeps_nobody_out()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 16 });
        TestClient owner = silo.Join();
        owner.AddCreate("/lock", mode: 1);
        owner.Send();
        silo.Turn(replica => replica.Disconnected(owner));
        TestClient returning = silo.Join();
        silo.Turn(replica => replica.Disconnected(returning));
        Assert.True(new TestClient(silo).Hello(returning.SessionId, returning.Password).Welcomed());
        for (int i = 0; i < 100; i++)
        {
            TestClient client = silo.Join();
            silo.Turn(replica => replica.Disconnected(client));
        }

        Assert.Equal(14, silo.Replica.Machine.Sessions.Count);
        Assert.All(
            [owner.SessionId, returning.SessionId], id => Assert.True(silo.Replica.Machine.Sessions.TryGet(id, out _)));
    }

    [Fact]
    public void A_session_that_comes_back_just_in_time_gets_nobody_past_the_limit()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 64 });
        TestClient bait = silo.Join();
        for (int i = 0; i < 100; i++)
        {
            silo.Turn(replica => replica.Disconnected(bait));
            silo.AutoSync = false;
            bait = new TestClient(silo).Hello(bait.SessionId, bait.Password);
            new TestClient(silo).Hello();
            silo.AutoSync = true;
            silo.Sync();
            Assert.True(bait.Welcomed());
        }

        Assert.InRange(silo.Replica.Machine.Sessions.Count, 56, 61);
        var elsewhere = new IPEndPoint(IPAddress.Parse("192.0.2.1"), 1);
        Assert.True(new TestClient(silo) { RemoteEndPoint = elsewhere }.Hello().Welcomed());
    }

    [Fact]
    public void Sessions_that_move_to_a_second_address_still_count_for_the_first()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 32 });
        var second = new IPEndPoint(IPAddress.Parse("192.0.2.1"), 1);
        TestClient client;
        while ((client = new TestClient(silo).Hello(timeoutMs: 40_000)).Closed is null)
        {
            Assert.True(client.Welcomed());
            var keeper = new TestClient(silo) { RemoteEndPoint = second };
            Assert.True(keeper.Hello(client.SessionId, client.Password, timeoutMs: 40_000).Welcomed());
            silo.Pass(silo.Replica.Machine.Sessions.Count >= 28 ? 1_100 : 0);
        }

        Assert.Equal(28, silo.Replica.Machine.Sessions.Count);
    }

    [Fact]
    public void A_client_whose_sessions_own_ephemerals_leaves_room_for_other_addresses()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 32 });
        TestClient client;
        while ((client = new TestClient(silo).Hello()).Closed is null)
        {
            Assert.True(client.Welcomed());
            client.AddCreate($"/lock-{client.SessionId}", mode: 1);
            client.Send();
            silo.Turn(replica => replica.Disconnected(client));
        }

        Assert.Contains("its address has many", client.Closed);
        Assert.Equal(28, silo.Replica.Machine.Sessions.Count);
        var elsewhere = new IPEndPoint(IPAddress.Parse("192.0.2.1"), 1);
        Assert.True(new TestClient(silo) { RemoteEndPoint = elsewhere }.Hello().Welcomed());
    }
}
