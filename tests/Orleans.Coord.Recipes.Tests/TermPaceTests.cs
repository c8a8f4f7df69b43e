namespace Orleans.Coord.Recipes.Tests;

public sealed class TermPaceTests
{
    [Fact]
    public void Terms_that_end_soon_are_followed_by_longer_and_longer_waits()
    {
        var pace = new TermPace();
        Assert.Equal(
            [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000],
            Enumerable.Range(0, 9).Select(_ => pace.DelayAfter(TimeSpan.FromSeconds(1)).TotalMilliseconds));
        Assert.Equal(TimeSpan.Zero, pace.DelayAfter(TermPace.Most));
        Assert.Equal(TermPace.First, pace.DelayAfter(TimeSpan.Zero));
    }
}
