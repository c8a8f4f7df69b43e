using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

/// <summary>The planner and the catalog when the ids of members, and of silos, go round.</summary>
public sealed class ReturningIdsTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_namespace_moves_beyond_its_255th_id_only_at_the_level_for_that(bool hasLevel)
    {
        var cluster = TestCluster.Of(4);
        cluster.Edit = report =>
            report with { Group = report.Group is { } own ? own with { IdsReturn = hasLevel } : null };
        cluster.Create("a");
        for (int moves = 0; moves < (hasLevel ? 600 : 252); moves++)
        {
            cluster.Ask(MoveOfNewest());
            Assert.Equal(4, cluster.Catalog.Find("a")!.Members.DistinctBy(member => member.Replica).Count());
            cluster.Settle();
        }

        // Members 1 and 2 have stayed, so each round skips their ids.
        Assert.Equal([1, 2, hasLevel ? 607 : 255], cluster.Catalog.Find("a")!.Members.Select(member => member.Id));
        if (!hasLevel)
        {
            Assert.Contains("feature level 14", cluster.Refusal(MoveOfNewest()), StringComparison.Ordinal);
        }

        GridRequest MoveOfNewest() => new(GridAction.Move, "a", Silo: cluster.Catalog.Find("a")!.Members[^1].Silo);
    }

    [Fact]
    public void A_removed_silo_is_no_longer_drained_because_its_id_may_return()
    {
        Catalog catalog = Catalog.Empty with { Drained = [2, 3] };
        var planner = new Planner(catalog, new GridStatus([]), new HashSet<int>()) { Removed = [3, 4] };
        Assert.Equal([2], planner.Plan().Next.Drained);
    }
}
