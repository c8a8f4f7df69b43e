using System.Net;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>Single rules. <see cref="LivenessFaultTests"/> has whole faults.</summary>
public sealed class LivenessTests
{
    private static readonly SiloAddress _other = SiloAddress.New(IPAddress.Loopback, 1, 1);

    private readonly Liveness _liveness = new();
    private TimeSpan _now;

    [Fact]
    public void An_outage_holds_votes_back_for_ten_seconds()
    {
        Assert.True(MayVoteAfter(0));
        _liveness.NoteOutage(TimeSpan.FromSeconds(2), _now);
        Assert.Equal([false, false, true], [MayVoteAfter(0), MayVoteAfter(9), MayVoteAfter(2)]);
    }

    [Theory]
    [InlineData(60, true)]
    [InlineData(600, false)]
    public void Queued_votes_are_refused_however_long_Orleans_backs_off(int seconds, bool mayBeQueued)
    {
        _liveness.NoteOutage(TimeSpan.FromSeconds(2), _now);
        Assert.Equal([!mayBeQueued, !mayBeQueued, true], [MayVoteAfter(seconds), MayVoteAfter(1), MayVoteAfter(4)]);
    }

    [Fact]
    public void A_refusal_kills_only_a_silo_whose_session_is_known_to_have_ended()
    {
        const Signs All = Signs.PortRefuses | Signs.LifelineClosed;
        Assert.False(_liveness.MayDeclareDead(_other, All));
        _liveness.NotePresent([_other.ToParsableString()]);
        Assert.False(_liveness.MayDeclareDead(_other, All));
        _liveness.NotePresent([]);
        Assert.False(_liveness.MayDeclareDead(_other, Signs.LifelineClosed));
        Assert.True(_liveness.MayDeclareDead(_other, Signs.PortRefuses));
    }

    [Fact]
    public void A_further_silo_is_not_spared()
    {
        _liveness.NotePresent([_other.ToParsableString()]);
        Assert.True(MayVoteAfter(0));
    }

    [Fact]
    public void A_spared_member_keeps_its_minute_when_it_falls_silent()
    {
        _liveness.NotePresent([_other.ToParsableString()]);
        Assert.False(MayVoteAfter(0, Signs.Member));
        _liveness.NotePresent([]);
        Assert.Equal([false, false, false, true], Enumerable.Range(0, 4).Select(_ => MayVoteAfter(15, Signs.Member)));
    }

    [Fact]
    public void A_frozen_member_is_spared_only_until_its_link_has_timed_out()
    {
        _liveness.NotePresent([]);
        Assert.False(MayVoteAfter(0, Signs.Member | Signs.Linked));
        Assert.True(MayVoteAfter(2, Signs.Member));
    }

    [Fact]
    public void A_spared_member_loses_its_minute_to_its_newer_silo()
    {
        _liveness.NotePresent([_other.ToParsableString()]);
        Assert.False(MayVoteAfter(0, Signs.Member | Signs.Linked));
        Assert.True(MayVoteAfter(2, Signs.None));
    }

    private bool MayVoteAfter(int seconds, Signs signs = Signs.None) =>
        _liveness.MayVote(_other, signs, _now += TimeSpan.FromSeconds(seconds), out _);
}
