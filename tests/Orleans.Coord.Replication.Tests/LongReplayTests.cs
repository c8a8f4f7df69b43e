using System.Net;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Replication.Tests;

/// <summary>A member that replays a long log has a state from the past. It must not act on that state.</summary>
public sealed class LongReplayTests
{
    private const int Entries = 9000;

    // One entry per turn, so that the replay takes seconds.
    private static readonly ReplicaOptions _slow =
        TestSilo.DefaultOptions with { ApplyWork = 1, SnapshotLogBytes = 1L << 30, ReadOnlyMode = true };

    private TestGroup _group = TestGroup.WithConfiguration(3, 1, _slow);

    [Fact]
    public void A_group_that_has_grown_keeps_its_new_voters()
    {
        _group = TestGroup.WithConfiguration(1, 1, _slow);
        TestClient admin = Join(_group.StartAll(), TestGroup.SuperUser);
        FillLog(admin);
        _group.AddWaiting();
        _group.AddWaiting();
        admin.AddReconfig($"{TestGroup.Line(2)},{TestGroup.Line(3)}", null, null);
        Assert.Equal(Ok, Call(admin));
        _group.RunUntil(() => _group.Members.All(m => m.Replica is { IsVoter: true, CanServe: true }), "three voters");
        Restart(_group.Members);
        RunUntilAllServe(replica => Assert.Equal(3, replica.Raft.Configuration.Voters.Length));
    }

    [Fact]
    public void A_session_does_not_expire_while_no_member_can_hear_it()
    {
        // The election must be over when the replay reaches the session's start.
        FillLog(_group.Join(_group.StartAll()));
        TestClient client = _group.Join(_group.Leader!, timeoutMs: 4000);
        FillLog(client);
        Restart(_group.Members);
        RunUntilAllServe(static _ => { });
        _group.Run(500);
        Assert.True(_group.Leader!.Replica.Machine.Sessions.TryGet(client.SessionId, out _));
    }

    [Fact]
    public void A_leader_does_not_judge_a_change_of_members_before_it_knows_them()
    {
        TestMember leader = _group.StartAll();
        TestClient admin = Join(leader, TestGroup.SuperUser);
        FillLog(admin);
        ElectDuringReplay(leader);
        admin.AddReconfig(TestGroup.Line(4, observer: true), null, null);
        Assert.Equal(Ok, Call(admin));
    }

    [Fact]
    public void A_leader_hands_over_if_the_clients_of_another_member_wait_for_its_replay()
    {
        TestMember leader = _group.StartAll();
        TestClient client = _group.Join(leader, timeoutMs: 4000);
        FillLog(client);
        TestMember slow = ElectDuringReplay(leader);
        client.Add(OpCode.Ping, xid: -2);
        Assert.Equal(Ok, Call(client));
        Assert.False(slow.Replica.CanServe);
    }

    [Fact]
    public void A_new_member_keeps_the_address_in_its_settings_while_it_replays_older_ones()
    {
        var moved = new ReplicaId(2);
        Dictionary<ReplicaId, DnsEndPoint> given = [];
        _group = TestGroup.WithConfiguration(3, 1, _slow with { Peers = given });
        TestClient admin = Join(_group.StartAll(), TestGroup.SuperUser);
        foreach (string line in new[] { "server.2=old.example:9:10;11", "server.2=new.example:9:10;11" })
        {
            admin.AddReconfig(line, null, null);
            Assert.Equal(Ok, Call(admin));
            FillLog(admin);
        }

        given[moved] = new DnsEndPoint("new.example", 9);
        TestMember joiner = _group.AddWaiting();
        admin.AddReconfig(TestGroup.Line(4), null, null);
        Assert.Equal(Ok, Call(admin));
        RunUntilAllServe(_ => Assert.Equal(given[moved], joiner.AddressOf(moved) ?? given[moved]));
    }

    [Fact]
    public void A_member_that_cannot_catch_up_tries_the_address_in_its_log()
    {
        Dictionary<ReplicaId, DnsEndPoint> given = [];
        _group = TestGroup.WithConfiguration(5, 1, _slow with { Peers = given });
        TestMember leader = _group.StartAll();
        TestMember away = _group.Follower(leader);
        TestClient admin = Join(leader, TestGroup.SuperUser);
        away.Crash();
        admin.AddReconfig($"server.{leader.Id}=new.example:9:10;11", null, null);
        Assert.Equal(Ok, Call(admin));
        long moved = leader.Replica.Machine.LastApplied;
        FillLog(admin);
        given[leader.Id] = new DnsEndPoint("old-alias.example", 9);
        _group.RunUntil(() => away.Replica.Machine.LastApplied >= moved, "the move");
        _group.Isolate(away);
        _group.RunUntil(() => away.AddressOf(leader.Id)!.Host == "new.example", "the new address");
    }

    [Fact]
    public void A_member_without_a_leader_serves_reads_only_after_the_replay()
    {
        TestMember member = _group.StartAll();
        FillLog(_group.Join(member));
        _group.Isolate(member);
        Restart(member);
        _group.RunUntil(() => member.Replica.IsReadOnly, "reads");
        Assert.InRange(member.Replica.Machine.LastApplied, Entries - 100, long.MaxValue);
    }

    [Fact]
    public void A_snapshot_that_is_asked_for_during_the_replay_contains_the_whole_log()
    {
        TestMember member = _group.StartAll();
        FillLog(_group.Join(member));
        Restart(member);
        member.Turn(static replica => replica.SnapshotSoon());
        _group.RunUntil(() => !member.Replica.IsSnapshotPending, "the snapshot");
        Assert.InRange(member.Store.Latest!.Index.Value, Entries - 100, long.MaxValue);
    }

    [Fact]
    public void A_former_administrator_does_not_get_the_rights_back()
    {
        _group = new TestGroup(3, 1, _slow with { Authentication = new() { RootAdmins = true } });
        TestClient former = Join(_group.StartAll(), "former:secret");
        GiveRoot(former, "former:secret");
        FillLog(former);
        GiveRoot(former, "next:secret");
        Restart(_group.Members);
        RunUntilAllServe(replica => Assert.Equal(NoAuth, replica.RightToRestore("::1", "digest", "former:secret")));
        Assert.Equal(Ok, _group.Leader!.Replica.RightToRestore("::1", "digest", "next:secret"));
    }

    [Fact]
    public void A_member_that_is_cut_off_does_not_trust_its_old_administrators()
    {
        _group = new TestGroup(3, 1, _slow with { Authentication = new() { RootAdmins = true } });
        TestClient former = Join(_group.StartAll(), "former:secret");
        GiveRoot(former, "former:secret");
        _group.Run(1_000);
        TestMember away = _group.Follower(_group.Leader!);
        _group.Isolate(away);
        GiveRoot(former, "next:secret");
        _group.RunUntil(() => !away.Replica.CanServe, "the member to notice");
        Assert.Equal(NoAuth, away.Replica.RightToRestore("::1", "digest", "former:secret"));
    }

    private TestMember ElectDuringReplay(TestMember leader)
    {
        TestMember slow = _group.Follower(leader);
        Restart(slow);
        _group.Run(500);
        leader.Turn(replica => Assert.True(replica.HandOver(member => member == slow.Id)));
        _group.RunUntil(() => leader.Replica.Raft.Leader == slow.Id, "the new leader");
        return slow;
    }

    private void GiveRoot(TestClient client, string user)
    {
        client.Add(OpCode.SetAcl, body =>
        {
            body.WriteString("/");
            body.WriteInt(1);
            body.WriteInt((int)Permissions.All);
            body.WriteString("digest");
            body.WriteString(CallerIdentities.DigestId(user));
            body.WriteInt(-1);
        });
        Assert.Equal(Ok, Call(client));
    }

    private TestClient Join(TestMember member, string user)
    {
        TestClient client = _group.Join(member, timeoutMs: 40_000);
        client.AddAuth("digest", user);
        Assert.Equal(Ok, Call(client));
        return client;
    }

    private CoordErrorCode Call(TestClient client)
    {
        client.Send();
        return _group.Next(client).Code;
    }

    private void FillLog(TestClient client)
    {
        int[] batch = new int[30];
        for (int i = 0; i < Entries; i += batch.Length)
        {
            Array.ForEach(batch, _ => client.AddSet("/", "x"));
            client.Send();
            Assert.All(batch, _ => Assert.Equal(Ok, _group.Next(client).Code));
            client.ForgetOutput();
        }
    }

    private void Restart(params TestMember[] members)
    {
        _group.Run(200);
        foreach (TestMember member in members)
        {
            member.Crash();
            member.Start();
        }
    }

    private void RunUntilAllServe(Action<Replica> check) => _group.RunUntil(
        () =>
        {
            Array.ForEach(_group.Members, member => check(member.Replica));
            return _group.Members.All(static member => member.Replica.CanServe);
        },
        "all members to serve");
}
