using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

public sealed class PlannerTests
{
    [Fact]
    public void Each_step_of_a_move_waits_for_the_one_before()
    {
        var cluster = TestCluster.Of(4);
        cluster.Create("a");
        cluster.Ask(new(GridAction.Move, "a", Silo: 2, To: 4));
        cluster.Edit = report =>
            report.State == MemberCondition.Follower ? report with { State = MemberCondition.Waiting } : report;
        cluster.Settle();
        Assert.Equal(new SpaceMember(4, 4, MemberRole.Joining, "data 4", 2), cluster.Catalog.Find("a")!.Find(4));

        cluster.Edit = report => report with { Group = null };
        cluster.Settle();
        Assert.Equal(MemberRole.Leaving, cluster.Catalog.Find("a")!.Find(2)!.Role);

        cluster.Edit = report => report;
        cluster.Settle();
        Assert.Equal([1, 3, 4], cluster.SilosOf("a"));
    }

    [Fact]
    public void Members_are_rebuilt_only_when_their_silo_has_been_gone_for_long()
    {
        var cluster = TestCluster.Of(5);
        cluster.Create("a", "b", "c", "d", "e", "f");
        cluster.Absent.Add(2);
        Assert.False(cluster.Step());
        cluster.Gone.Add(2);
        cluster.Settle();
        Assert.Equal(0, cluster.Counts()[1]);
        Assert.All(cluster.Catalog.Namespaces, one => Assert.Equal(3, cluster.SilosOf(one.Name).Distinct().Count()));
    }

    [Fact]
    public void A_namespace_without_a_leader_uses_up_no_ids()
    {
        var cluster = TestCluster.Of(5);
        cluster.Create("a");
        cluster.Edit = report => report with { State = MemberCondition.Waiting };
        cluster.Gone.Add(2);
        Assert.False(cluster.Step());
    }

    [Fact]
    public void A_wiped_member_gets_a_successor_with_a_new_id_even_on_its_own_silo()
    {
        var cluster = TestCluster.Of(3);
        cluster.Create("a");
        cluster.Edit = report => report.Id == 2 ? report with { State = MemberCondition.Lost } : report;
        cluster.Settle();
        Assert.Equal([(1, 1), (3, 3), (4, 2)], cluster.Catalog.Find("a")!.Members.Select(m => (m.Id, m.Silo)));
    }

    [Fact]
    public void A_drained_silo_is_emptied_and_filled_again_by_a_rebalance()
    {
        var cluster = TestCluster.Of(4);
        cluster.Create("a", "b", "c", "d");
        cluster.Ask(new(GridAction.Drain, Silo: 4));
        cluster.Settle();
        Assert.Equal([4, 4, 4, 0], cluster.Counts());
        cluster.Ask(new(GridAction.Undrain, Silo: 4));
        Assert.False(cluster.Step());
        cluster.Ask(new(GridAction.Rebalance));
        cluster.Settle();
        Assert.Equal([3, 3, 3, 3], cluster.Counts());
        Assert.False(cluster.Catalog.IsRebalancing);
    }

    [Fact]
    public void A_rebalance_keeps_the_members_in_different_zones()
    {
        var cluster = new TestCluster("x", "y", "z", "z");
        cluster.Absent.Add(4);
        cluster.Create("a", "b", "c", "d");
        cluster.Absent.Clear();
        cluster.Ask(new(GridAction.Rebalance));
        cluster.Settle();
        Assert.Equal([4, 4, 2, 2], cluster.Counts());
    }

    [Fact]
    public void A_leader_hands_over_only_if_that_evens_out_the_silos()
    {
        var cluster = TestCluster.Of(3);
        cluster.Create("a");
        Assert.Null(cluster.Planner.NextTransfer());
        cluster.Create("b");
        (_, SpaceMember from, SpaceMember to) = cluster.Planner.NextTransfer()!.Value;
        Assert.Equal((1, 2), (from.Silo, to.Silo));
    }

    [Fact]
    public void A_catalog_that_is_older_than_its_group_is_left_alone()
    {
        var cluster = TestCluster.Of(4);
        cluster.Create("a");
        cluster.Edit = report => report.Id == 1
            ? report with { Group = new([2], HighestId: 4) }
            : report with { State = MemberCondition.Lost };
        Assert.False(cluster.Step());
    }

    [Fact]
    public void No_id_is_given_out_before_the_leader_has_reported_the_ids_of_its_group()
    {
        var cluster = TestCluster.Of(4);
        cluster.Create("a");
        cluster.Gone.Add(2);
        cluster.Edit = report => report with { Group = null };
        Assert.False(cluster.Step());
        cluster.Edit = report => report;
        Assert.True(cluster.Step());
    }
}
