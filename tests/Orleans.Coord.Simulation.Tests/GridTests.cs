namespace Orleans.Coord.Simulation.Tests;

/// <summary>Several groups on shared silos, placed by the planner. `./coord sim --grid` runs any number.</summary>
public sealed class GridTests
{
    private const int Seeds = 40;

    // Any change of the planner shifts what a seed does. The search then goes on, so that the test only gets slower.
    private const int MostSeedsForBug = 1000;

    /// <summary>Each bug, the checker that must see it, and a seed from `./coord sim --grid --hunt`.</summary>
    public static TheoryData<PlantedBug, string, int> Bugs => new()
    {
        { PlantedBug.RunWithAnyData, "one tree", 2 },
        { PlantedBug.WriteAnyVersion, "one tree", 1 },
        { PlantedBug.StrikeEarly, "deletion", 4 },
        { PlantedBug.ReportListedRemoval, "deletion", 23 },
        { PlantedBug.ReuseId, "ids", 61 },
        { PlantedBug.AwaitLostJoiner, "placement settles", 154 },
    };

    [Fact]
    public void Placement_is_safe_and_settles_with_two_planners_old_catalogs_and_wiped_disks()
    {
        SimOutcome[] outcomes =
        [
            .. Enumerable.Range(1, Seeds).AsParallel().Select(
                seed => seed % 10 == 0 ? SimRun.Twice((ulong)seed, grid: true) : SimRun.Once((ulong)seed, grid: true)),
        ];
        Assert.All(outcomes, outcome => Assert.True(outcome.Failure is null, outcome.Failure));

        GridFigures[] grids = [.. outcomes.Select(outcome => outcome.Figures.Grid!)];
        Assert.InRange(outcomes.Sum(outcome => outcome.Figures.Replies), Seeds * 100, int.MaxValue);
        Assert.InRange(grids.Sum(grid => grid.Retired), Seeds, int.MaxValue);
        Assert.InRange(grids.Sum(grid => grid.Wiped), Seeds / 2, int.MaxValue);
        Assert.InRange(grids.Sum(grid => grid.Conflicts), Seeds, int.MaxValue);
        Assert.InRange(grids.Sum(grid => grid.StaleStarts), Seeds / 4, int.MaxValue);
    }

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_caught_by_its_checker_under_a_seed_that_is_clean_without_it(
        PlantedBug bug, string checker, int firstSeed)
    {
        SimOutcome? caught = Enumerable.Range(firstSeed, MostSeedsForBug).Select(seed => SimRun.Once((ulong)seed, bug))
            .FirstOrDefault(outcome => (outcome.Error as SimViolationException)?.Checker == checker);
        Assert.True(caught is not null, $"{bug} went unseen by the checker '{checker}'.");
        Assert.Null(SimRun.Once(caught.Seed, grid: true).Failure);
    }

    [Theory]
    [InlineData(83)] // A follower answered the pings of a local session that the leader had begun to time.
    [InlineData(4410)] // A new group refused to change its members, because a founder had not confirmed its level.
    public void A_seed_that_once_failed_is_clean(ulong seed) => Assert.Null(SimRun.Once(seed, grid: true).Failure);
}
