using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

public sealed class SiloRemovalTests
{
    private readonly TestCluster _cluster = TestCluster.Of(4);

    public SiloRemovalTests() => _cluster.Create("a");

    [Fact]
    public void A_silo_is_needed_until_it_is_drained()
    {
        Assert.Equal([1, 2, 3], Needed());
        _cluster.Ask(new(GridAction.Drain, Silo: 2));
        _cluster.Step();
        Assert.Equal([1, 2, 3, 4], Needed());
        _cluster.Settle();
        Assert.Equal([1, 3, 4], Needed());
    }

    [Fact]
    public void A_silo_that_is_away_is_needed_only_if_the_others_are_no_majority()
    {
        _cluster.Absent.Add(3);
        Assert.Equal([1, 2], Needed());
        _cluster.Absent.Add(2);
        Assert.Equal([1, 2, 3], Needed());
    }

    [Fact]
    public void A_silo_whose_data_are_lost_is_not_needed()
    {
        _cluster.Absent.Add(2);
        _cluster.Edit = report => report.Id == 3 ? report with { State = MemberCondition.Lost } : report;
        Assert.Equal([1, 2], Needed());
    }

    [Fact]
    public void Only_a_confirmed_drain_gives_up_members_that_cannot_move()
    {
        _cluster.Absent.UnionWith([3, 4]);
        Assert.Contains("No silo can take", _cluster.Refusal(new(GridAction.Drain, Silo: 3)), StringComparison.Ordinal);
        _cluster.Ask(new(GridAction.Drain, Silo: 3, IsConfirmed: true));
        Assert.Equal([3], _cluster.Catalog.Drained);
    }

    private int[] Needed() =>
    [
        .. Enumerable.Range(1, 4).Where(silo => SiloRemoval.Needing(_cluster.Catalog, _cluster.Status, silo) is not []),
    ];
}
