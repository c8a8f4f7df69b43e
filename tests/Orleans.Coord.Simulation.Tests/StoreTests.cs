namespace Orleans.Coord.Simulation.Tests;

/// <summary>The ownership of a log in grain storage. `./coord sim --store` runs any number of seeds.</summary>
public sealed class StoreTests
{
    private const int Seeds = 100;

    [Fact]
    public void One_owner_at_a_time_loses_nothing_and_is_replaced_in_time()
    {
        SimOutcome[] outcomes = [.. Enumerable.Range(1, Seeds).Select(seed => SimRun.Twice((ulong)seed, store: true))];
        Assert.All(outcomes, outcome => Assert.True(outcome.Failure is null, outcome.Failure));
        Assert.InRange(outcomes.Sum(outcome => outcome.Figures.Entries), Seeds * 20, int.MaxValue);
    }
}
