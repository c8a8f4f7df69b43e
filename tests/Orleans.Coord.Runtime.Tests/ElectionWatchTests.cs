using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>The five times of an election, on the test's own clock: member 1 of three, whose leader was 2.</summary>
public sealed class ElectionWatchTests
{
    private static readonly ReplicaId _own = new(1);
    private static readonly ReplicaId _old = new(2);
    private static readonly ReplicaId _other = new(3);

    private readonly ElectionWatch _watch = new();
    private byte[] _news = [];
    private readonly RaftNode _raft = new(
        new RaftStart
        {
            Id = _own,
            Snapshot = new SnapshotMetadata(default, default, QuorumConfig.Create([_own, _old, _other]).Encode()),
            FirstIndex = new LogIndex(1),
            ReadEntries = static (_, _, _, _) => throw new InvalidOperationException("nothing was logged"),
        },
        new RaftOptions(), new SplitMix64(1));

    [Fact]
    public void The_winner_measures_each_time_from_the_old_leaders_last_message()
    {
        Hear(at: 100);
        Win(at: 350);
        Assert.Equal((250, null, null, null, null), Times());
        Acknowledge(at: 380);
        Assert.Equal((250, 30, 280, null, null), Times());
        Assert.True(_raft.Propose("a write"u8.ToArray()).IsAccepted);
        Look(at: 1000);
        Acknowledge(at: 1004);
        Assert.Equal((250, 30, 280, 4, 284), Times());
        Assert.True(_watch.Measured is { IsOwn: true, Leader: 1, Before: 2, Term: 2 });
    }

    [Fact]
    public void The_winner_tells_the_others_and_one_that_was_away_is_told_all()
    {
        var follower = new ElectionWatch();
        Hear(at: 100);
        Win(at: 350);
        Acknowledge(at: 380);
        Assert.True(follower.Take(_news));
        Assert.Equal((250, 30, 280, null, null), TimesOf(follower));
        Assert.True(_raft.Propose("a write"u8.ToArray()).IsAccepted);
        Look(at: 1000);
        Acknowledge(at: 1004);
        Assert.True(follower.Take(_news));
        Assert.Equal((250, 30, 280, 4, 284), TimesOf(follower));
        Assert.True(follower.Elections is [{ IsOwn: false, Leader: 1, Before: 2, Term: 2 }]);

        var returned = new ElectionWatch();
        Assert.True(returned.Take(follower.Greeting.Span));
        Assert.Equal(follower.Elections, returned.Elections);
        // What this member has measured is not replaced, and old news changes nothing.
        Assert.True(_watch.Take(follower.Greeting.Span));
        Assert.True(_watch.Elections[^1].IsOwn);
    }

    [Fact]
    public void A_note_that_cannot_be_true_is_refused()
    {
        Win(at: 350);
        Acknowledge(at: 360);
        byte[] note = _watch.Greeting.ToArray();
        Assert.False(new ElectionWatch().Take(note.AsSpan(1)));
        for (int number = 0; number < note.Length; number += sizeof(long))
        {
            byte[] untrue = [.. note];
            untrue[number] = 0x80;
            Assert.False(new ElectionWatch().Take(untrue));
        }
    }

    [Fact]
    public void A_follower_knows_only_for_how_long_it_was_without_a_leader()
    {
        Hear(at: 100);
        _raft.Step(new Heartbeat(_other, _own, new Term(5), default, 0));
        _watch.Heard(_other);
        Look(at: 700);
        Assert.Equal((600, null, null, null, null), Times());
        Assert.Null(_watch.Measured);
    }

    [Fact]
    public void A_former_leader_that_comes_back_to_vote_does_not_shorten_the_time()
    {
        Hear(at: 100);
        _raft.Step(new TimeoutNow(_old, _own, _raft.Term));
        Persist();
        Look(at: 400);
        _raft.Step(new RequestVoteResponse(_old, _own, _raft.Term, true));
        _watch.Heard(_old);
        Look(at: 15_100);
        Assert.Equal((15_000, null, null, null, null), Times());
    }

    [Fact]
    public void The_first_leader_that_is_known_followed_nobody()
    {
        Win(at: 350);
        Acknowledge(at: 360);
        Assert.Equal((null, 10, null, null, null), Times());
    }

    [Fact]
    public void Old_elections_are_forgotten()
    {
        for (int term = 1; term <= ElectionWatch.Most + 5; term++)
        {
            _raft.Step(new Heartbeat(_other, _own, new Term(term), default, 0));
            Look(at: term);
        }

        Assert.Equal(ElectionWatch.Most, _watch.Elections.Count);
        Assert.Equal(ElectionWatch.Most + 5, _watch.Elections[^1].Term);
    }

    private void Hear(int at)
    {
        _raft.Step(new Heartbeat(_old, _own, new Term(1), default, 0));
        Look(at - 50);
        _watch.Heard(_old);
        Look(at);
        _watch.Heard(_other);
        Look(at + 20);
    }

    private void Win(int at)
    {
        _raft.Step(new TimeoutNow(_other, _own, _raft.Term));
        Persist();
        _raft.Step(new RequestVoteResponse(_other, _own, _raft.Term, true));
        Look(at);
        Assert.Equal(RaftRole.Leader, _raft.Role);
    }

    private void Acknowledge(int at)
    {
        Persist();
        _raft.Step(new AppendResponse(_other, _own, _raft.Term, true, _raft.Log.LastIndex, default, default));
        Look(at);
    }

    private void Persist()
    {
        while (_raft.TakeReady().Token is var token and not 0)
        {
            _raft.Persisted(token);
        }
    }

    private void Look(int at)
    {
        ReadOnlyMemory<byte> news = _watch.AfterTurn(_raft, at * (Stopwatch.Frequency / 1000));
        _news = news.IsEmpty ? _news : news.ToArray();
    }

    private (int?, int?, int?, int?, int?) Times() => TimesOf(_watch);

    private static (int?, int?, int?, int?, int?) TimesOf(ElectionWatch watch)
    {
        int?[] ms = [.. watch.Elections[^1].Times.Select(
            static one => one.Time is { } time ? (int?)Math.Round(time.TotalMilliseconds) : null)];
        return (ms[0], ms[1], ms[2], ms[3], ms[4]);
    }
}
