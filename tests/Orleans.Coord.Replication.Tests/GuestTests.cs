using System.Buffers;
using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests;

/// <summary>An unknown sender gains nothing, but a real member that was added meanwhile is heard.</summary>
public sealed class GuestTests
{
    private static readonly ReplicaId _guest = new(9);

    private readonly TestGroup _group = TestGroup.WithConfiguration(3);
    private readonly TestMember _leader;

    public GuestTests()
    {
        _leader = _group.StartAll();
        _group.Run(500);
        Array.ForEach(_group.Members, member => member.IsTrusted = false);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_guest_gains_nothing_from_an_election_or_a_restart(bool hasKey)
    {
        Array.ForEach(_group.Members, member => member.IsTrusted = hasKey);
        _group.Run(30_000);
        _leader.Crash();
        PesterUntil(() => _group.Leader is not null);
        _leader.Start();
        PesterUntil(() => _leader.Replica.CanServe);
        Assert.All(_group.Members, member => Assert.NotEqual(0, member.Replica.Counters.IgnoredGuestMessages));
    }

    [Fact]
    public void A_guest_without_the_key_gains_nothing_from_a_lost_quorum_or_a_member_that_waits_to_be_added()
    {
        _leader.Crash();
        _group.Follower(_leader).Crash();
        TestMember joiner = _group.AddWaiting();
        joiner.IsTrusted = false;
        _group.Run(60_000);
        Pester();

        byte level = (byte)(FeatureLevels.Latest + 1);
        byte[] command = [1, 1, 0, 0];
        CommandCodec.SetLevel(command, level);
        Entry[] future = [new(new LogIndex(1), new Term(1), EntryKind.Command, command)];
        Say(joiner, new Append(_guest, joiner.Id, new Term(1), default, default, default, future), level);
        Assert.Contains("would stop this one", joiner.Blamed[^1].Reason);
    }

    [Fact]
    public void A_flood_of_a_guest_does_not_become_a_flood_of_questions()
    {
        int questions = 0;
        _group.Loses = (_, _, bytes) => bytes[0] == (byte)EnvelopeKind.VouchRequest && ++questions > 0;
        Pester();
        Pester();
        Assert.Equal(3 * 2, questions);
    }

    [Fact]
    public void A_guest_gets_neither_answers_nor_reports()
    {
        TestMember guest = _group.AddWaiting();
        List<EnvelopeKind> received = [];
        _group.Loses = (_, to, bytes) =>
        {
            received.AddRange(to == guest.Id ? [(EnvelopeKind)bytes[0]] : []);
            return false;
        };
        foreach (TestMember member in _group.Members[..3])
        {
            member.Receive(guest.Id, [(byte)EnvelopeKind.VouchRequest, FeatureLevels.Latest, 1]);
            Say(member, new PreVote(guest.Id, member.Id, new Term(1), default, default));
            TestClient client = _group.Join(member);
            client.AddCreate($"/{member.Id}", new string('x', 900_000));
            client.Send();
            Assert.Equal(CoordErrorCode.Ok, _group.Next(client).Code);
        }

        _group.Run(3_000);
        Assert.Empty(received);
    }

    [Fact]
    public void A_new_member_that_lists_only_a_follower_finds_the_leader()
    {
        Lead(_group.Members[2]);
        TestMember joiner = _group.AddWaiting();
        (joiner.ListedUpTo, joiner.IsTrusted) = (1, false);
        Add(joiner);
        Assert.NotEqual(0, joiner.Replica.Counters.IgnoredGuestMessages);
    }

    [Fact]
    public void A_member_that_was_away_follows_a_leader_that_another_member_vouches_for()
    {
        TestMember away = GrowWithoutOne();
        Lead(_group.Members[3]);
        away.Start();
        _group.RunUntil(() => away.Replica.CanServe, "the member to serve");
        Assert.Equal(new ReplicaId(4), away.Replica.Raft.Leader);
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 5)]
    public void If_nobody_is_left_to_vouch_the_key_or_the_settings_are_enough(bool hasKey, int listedUpTo)
    {
        TestMember away = GrowWithoutOne();
        Array.ForEach(_group.Members[..3], member => member.Crash());
        away.Start();
        _group.Run(20_000);
        Assert.Null(_group.Leader);

        away.Crash();
        (away.IsTrusted, away.ListedUpTo) = (hasKey, listedUpTo);
        away.Start();
        _group.RunUntil(() => away.Replica.CanServe, "the member to serve");
    }

    private TestMember GrowWithoutOne()
    {
        TestMember away = _group.Follower(_leader);
        away.Crash();
        Add(_group.AddWaiting());
        Add(_group.AddWaiting());
        return away;
    }

    private void Add(TestMember joiner)
    {
        TestClient admin = _group.Join(_group.WaitForLeader());
        admin.AddAuth("digest", TestGroup.SuperUser);
        admin.AddReconfig(TestGroup.Line(joiner.Id.Value), null, null);
        admin.Send();
        _group.RunUntil(() => joiner.Replica.IsVoter, "the new member to vote");
        _group.Run(500);
    }

    private void Lead(TestMember member)
    {
        _leader.Turn(replica => replica.HandOver(member.Id.Equals));
        _group.RunUntil(() => _group.Leader == member, "the chosen leader");
    }

    private void PesterUntil(Func<bool> condition) => _group.RunUntil(
        () =>
        {
            Pester();
            return condition();
        },
        "the group to go on");

    // The guest vouches for itself, and says all that a leader or a candidate would.
    private void Pester()
    {
        foreach (TestMember member in _group.Members.Where(member => member.IsUp))
        {
            RaftNode raft = member.Replica.Raft;
            (Term term, ReplicaId leader, LogIndex last) = (raft.Term, raft.Leader, raft.Log.LastIndex);
            Entry[] entries = [new(last.Next, term.Next, EntryKind.NoOp, default)];
            var snapshot = new SnapshotMetadata(last + 9, term.Next, QuorumConfig.Create([_guest]).Encode());
            member.Receive(_guest, [(byte)EnvelopeKind.Vouch, FeatureLevels.Latest, _guest.Value]);
            Say(member, new Heartbeat(_guest, member.Id, term, default, 0));
            Say(member, new TimeoutNow(_guest, member.Id, term));
            Say(member, new HeartbeatResponse(_guest, member.Id, term.Next, 0));
            Say(member, new RequestVote(_guest, member.Id, term.Next, last, term, IsTransfer: true));
            Say(member, new Append(_guest, member.Id, term.Next, last, raft.Log.LastTerm, last.Next, entries));
            Say(member, new InstallSnapshot(_guest, member.Id, term.Next, snapshot, 0, default, Done: false));
            Assert.Equal((term, leader, last), (raft.Term, raft.Leader, raft.Log.LastIndex));
        }
    }

    private static void Say(TestMember to, Message message, byte level = FeatureLevels.MultiStat)
    {
        var bytes = new ArrayBufferWriter<byte>();
        MessageCodec.Write(message, bytes);
        to.Receive(message.From, [(byte)EnvelopeKind.Raft, level, .. bytes.WrittenSpan]);
    }
}
