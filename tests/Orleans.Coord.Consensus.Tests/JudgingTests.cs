namespace Orleans.Coord.Consensus.Tests;

/// <summary>What cannot be true is named, and changes nothing.</summary>
public sealed class JudgingTests
{
    private static readonly ReplicaId One = Group.Id(1);
    private static readonly ReplicaId Two = Group.Id(2);
    private static readonly ReplicaId Three = Group.Id(3);

    [Fact]
    public void A_leader_hears_of_no_other_leader_of_its_term()
    {
        RaftNode leader = Group.Led(3)[1];
        Term term = leader.Term;
        Message[] untrue =
        [
            new Heartbeat(Two, One, term, default, 0),
            new Append(Two, One, term, default, default, default, default),
            new InstallSnapshot(
                Two, One, term, new SnapshotMetadata(new LogIndex(9), term, Config()), 0, default, true),
            new TimeoutNow(Two, One, term),
        ];
        Assert.All(untrue, message => Assert.Contains("which this member leads", leader.WhyUntrue(message)));
    }

    [Fact]
    public void A_follower_hears_of_no_other_leader_than_its_own()
    {
        Group group = Group.Led(3);
        RaftNode follower = group[2];
        Assert.Contains(
            "which member 1 leads", follower.WhyUntrue(new Heartbeat(Three, Two, follower.Term, default, 0)));
        Assert.Null(follower.WhyUntrue(new Heartbeat(One, Two, follower.Term, default, 0)));
        Assert.Null(follower.WhyUntrue(new Heartbeat(Three, Two, follower.Term.Next, default, 0)));
    }

    [Theory]
    [InlineData(CoordLimits.MaxTerm)]
    [InlineData((1L << 62) - 2)]
    public void A_term_that_leaps_is_refused(long leap)
    {
        RaftNode node = Group.Led(3)[2];
        var term = new Term(node.Term.Value + leap);
        Message[] messages =
        [
            new Heartbeat(One, Two, term, default, 0),
            new PreVote(One, Two, term, default, default),
            new RequestVote(One, Two, term, default, default, false),
            new AppendResponse(One, Two, term, false, default, default, default),
        ];
        Assert.All(messages, message => Assert.Contains("no group has had so many elections", node.WhyUntrue(message)));
    }

    [Fact]
    public void Leaps_do_not_add_up_and_the_highest_term_grows_with_time()
    {
        RaftNode node = Group.Led(3)[2];
        var highest = new Heartbeat(One, Two, new Term(CoordLimits.MaxTerm + 5), default, 0);
        Assert.Null(node.WhyUntrue(highest, wallMs: 5_000));
        node.Step(highest);
        Heartbeat next = highest with { Term = highest.Term.Next };
        Assert.NotNull(node.WhyUntrue(next, wallMs: 5_000));
        Assert.Null(node.WhyUntrue(next, wallMs: 6_000));
        // A clock that goes back does not cut a member off from its own term.
        Assert.Null(node.WhyUntrue(highest, wallMs: 0));
    }

    [Fact]
    public void A_leader_is_not_told_of_entries_and_rounds_that_it_never_sent()
    {
        RaftNode leader = Group.Led(3)[1];
        Assert.Contains("acknowledges entry 99", leader.WhyUntrue(
            new AppendResponse(Two, One, leader.Term, true, new LogIndex(99), default, default)));
        Assert.Contains("answers round 99", leader.WhyUntrue(new HeartbeatResponse(Two, One, leader.Term, 99)));
        Assert.Null(leader.WhyUntrue(
            new AppendResponse(Two, One, leader.Term, true, leader.Log.LastIndex, default, default)));
    }

    [Fact]
    public void Nobody_hears_of_itself_or_what_is_for_others()
    {
        RaftNode node = Group.Led(3)[2];
        Assert.NotNull(node.WhyUntrue(new TimeoutNow(Two, Two, node.Term)));
        Assert.NotNull(node.WhyUntrue(new TimeoutNow(One, Three, node.Term)));
        Assert.NotNull(node.WhyUntrue(new TimeoutNow(ReplicaId.None, Two, node.Term)));
    }

    [Fact]
    public void An_append_or_a_snapshot_that_has_another_term_for_what_is_committed_contradicts_it()
    {
        Group group = Group.Led(3);
        group.Propose(1);
        group.Propose(1);
        group.Tick(3, 1);
        RaftNode follower = group[2];
        Term term = follower.Term;
        LogIndex commit = follower.Log.Commit;
        Assert.Equal(new LogIndex(3), commit);
        Append Of(LogIndex previous, Term previousTerm, params Term[] terms) => new(
            Three, Two, term.Next, previous, previousTerm, default,
            terms.Select((t, i) => new Entry(previous + i + 1, t, EntryKind.NoOp, default)).ToArray());

        Assert.Equal(commit, follower.Contradicts(Of(commit - 1, term, term.Next)));
        Assert.Equal(commit, follower.Contradicts(Of(commit, term.Next)));
        Assert.Equal(commit - 1, follower.Contradicts(Of(commit - 1, term.Next, term.Next)));
        Assert.Null(follower.Contradicts(Of(commit - 1, term, term, term.Next)));
        Assert.Null(follower.Contradicts(Of(commit, term, term.Next)));
        Assert.Null(follower.Contradicts(Of(commit + 5, term.Next)));
        Assert.Null(follower.Contradicts(
            new Append(Three, Two, new Term(term.Value - 1), commit, default, default, default)));

        InstallSnapshot Snapshot(LogIndex last, Term lastTerm) =>
            new(Three, Two, term.Next, new SnapshotMetadata(last, lastTerm, Config()), 0, default, Done: false);
        Assert.Equal(commit - 1, follower.Contradicts(Snapshot(commit - 1, term.Next)));
        Assert.Null(follower.Contradicts(Snapshot(commit - 1, term)));
        Assert.Null(follower.Contradicts(Snapshot(commit + 1, term.Next)));
    }

    private static byte[] Config() => Group.Config([1, 2, 3]).Encode();
}
