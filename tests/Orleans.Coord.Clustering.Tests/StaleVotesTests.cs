using Orleans.Coord.Server.Clustered;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>Votes that have waited in Orleans' queue while the table had no quorum.</summary>
public sealed class StaleVotesTests
{
    private readonly ManualClock _clock = new();
    private readonly StaleVotes _votes;

    public StaleVotesTests() => _votes = new(TimeSpan.FromSeconds(2), _clock);

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public async Task A_call_that_takes_longer_than_a_probe_holds_votes_back_for_ten_seconds(int seconds, bool holds)
    {
        await _votes.ObserveAsync(() => Task.FromResult(RefusesAfter(seconds)));
        Assert.Equal([holds, holds, false], [RefusesAfter(0), RefusesAfter(9), RefusesAfter(2)]);
    }

    [Theory]
    [InlineData(60, true)]
    [InlineData(600, false)]
    public async Task Queued_votes_are_refused_however_long_Orleans_backs_off(int seconds, bool mayBeQueued)
    {
        await Assert.ThrowsAsync<TimeoutException>(
            () => _votes.ObserveAsync(static () => Task.FromException<bool>(new TimeoutException())));
        Assert.Equal([mayBeQueued, mayBeQueued, false], [RefusesAfter(seconds), RefusesAfter(1), RefusesAfter(4)]);
    }

    private bool RefusesAfter(int seconds)
    {
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        return _votes.Refuses();
    }
}
