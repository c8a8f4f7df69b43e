namespace Orleans.Coord.Simulation.Tests;

/// <summary>The ownership of a log in grain storage. `./coord sim --store` runs any number of seeds.</summary>
public sealed class StoreTests
{
    private const int Seeds = 40;

    [Fact]
    public void One_owner_at_a_time_loses_nothing_and_is_replaced_in_time()
    {
        SimOutcome[] outcomes = [.. Enumerable.Range(1, Seeds).Select(seed => SimRun.Twice((ulong)seed, store: true))];
        Assert.All(outcomes, outcome => Assert.True(outcome.Failure is null, outcome.Failure));
        Assert.InRange(outcomes.Sum(outcome => outcome.Figures.Entries), Seeds * 20, int.MaxValue);
    }

    [Theory]
    [InlineData(848)]
    [InlineData(1444)]
    public void A_seed_that_once_failed_is_clean(ulong seed)
    {
        SimOutcome outcome = SimRun.Once(seed, store: true);
        Assert.True(outcome.Failure is null, outcome.Failure);
    }

    [Fact]
    public void An_owner_that_answers_pings_without_a_write_gives_a_lock_two_holders() => Assert.Contains(
        Enumerable.Range(1, Seeds).Select(seed => SimRun.Once((ulong)seed, PlantedBug.PingWithoutQuorum, store: true)),
        outcome => outcome.Error?.Message.StartsWith("exclusion", StringComparison.Ordinal) == true);
}
