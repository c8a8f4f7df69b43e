using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

/// <summary>A namespace that begins with a restored tree on one silo.</summary>
public sealed class RestoreTests
{
    private readonly TestCluster _cluster = TestCluster.Of(5);

    [Fact]
    public void The_founder_is_alone_until_the_others_have_joined_it()
    {
        _cluster.Ask(Restore("a", silo: 4));
        Assert.Equal([new SpaceMember(1, 4, MemberRole.Voter, "restored")], _cluster.Catalog.Find("a")!.Members);

        _cluster.Settle();

        Space space = _cluster.Catalog.Find("a")!;
        Assert.Equal((900, 1L << 32), (space.Id, space.FirstZxid));
        // An id up to 3 would make a member a founder, which begins with an empty tree.
        Assert.Equal([1, 4, 5], space.Members.Select(member => member.Id));
        Assert.Equal([1, 2, 4], _cluster.SilosOf("a"));
        Assert.False(space.IsMoving);
    }

    [Fact]
    public void A_member_that_is_lost_while_it_joins_is_made_up_for()
    {
        _cluster.Ask(Restore("a", silo: 4));
        _cluster.Step();
        _cluster.Absent.Add(1);
        _cluster.Gone.Add(1);

        _cluster.Settle();

        Assert.Equal([2, 3, 4], _cluster.SilosOf("a"));
    }

    [Fact]
    public void A_trial_changes_nothing_and_is_refused_as_the_restore_would_be()
    {
        _cluster.Create("a");
        _cluster.Ask(new(GridAction.Drain, Silo: 5));
        Catalog before = _cluster.Catalog;

        _cluster.Ask(new(GridAction.Restore, "b", Seed: new(4)));

        Assert.Same(before, _cluster.Catalog);
        Assert.Contains("made or deleted a", _cluster.Refusal(new(GridAction.Restore, "a", Seed: new(4))));
        Assert.Contains("cannot be a name", _cluster.Refusal(new(GridAction.Restore, "B", Seed: new(4))));
        Assert.Contains("silo 5 is drained", _cluster.Refusal(new(GridAction.Restore, "b", Seed: new(5))));
        Assert.Contains("not in this cluster", _cluster.Refusal(new(GridAction.Restore, "b", Seed: new(6))));
        Assert.Contains("Too few silos", _cluster.Refusal(new(GridAction.Restore, "b", Members: 5, Seed: new(4))));
    }

    [Fact]
    public void Only_a_namespace_without_its_majority_is_replaced_and_its_data_are_kept()
    {
        _cluster.Ask(new(GridAction.Create, "pool", Stripes: 2, Rate: 7));
        _cluster.Settle();
        Space old = _cluster.Catalog.Find("pool.0")!;
        GridRequest request = Restore("pool.0", silo: 3, replaces: old.Id);
        Assert.Contains("needs no new group", _cluster.Refusal(request));

        // Two of three are between two leaders.
        _cluster.Absent.Add(1);
        _cluster.Edit = report => report with { State = MemberCondition.Waiting };
        Assert.Contains("needs no new group", _cluster.Refusal(request));

        _cluster.Absent.Add(2);
        _cluster.Ask(request);

        Space next = _cluster.Catalog.Namespaces[0];
        Assert.Equal((900, "pool.0", "pool", old.Port, 7), (next.Id, next.Name, next.Pool, next.Port, next.Rate));
        Assert.Equal(old.Identity, next.Identity);
        Assert.Single(_cluster.Catalog.Namespaces, space => space.Name == "pool.0");
        Assert.All(old.Members, member => Assert.False(_cluster.Catalog.HasRetired(old.Id, member.Id)));
        Assert.Contains("made or deleted pool.0", _cluster.Refusal(request));
    }

    [Fact]
    public void The_id_of_a_deleted_namespace_does_not_return()
    {
        _cluster.Ask(Restore("a", silo: 1));
        _cluster.Ask(new(GridAction.Delete, "a"));
        _cluster.Settle();

        Assert.Contains("used before", _cluster.Refusal(Restore("a", silo: 1)));
    }

    [Fact]
    public void A_catalog_from_a_backup_gives_no_member_id_out_again()
    {
        _cluster.Create("a");
        GridRequest move = new(GridAction.Move, "a", Silo: 2, To: 5);

        _cluster.Edit = report => report with { Group = report.Group is null ? null : new([], HighestId: 4) };
        Assert.Contains("does not know all members", _cluster.Refusal(move));
        _cluster.Edit = report => report with { Group = null };
        Assert.Contains("Try again", _cluster.Refusal(move));
    }

    private static GridRequest Restore(string name, int silo, long? replaces = null) =>
        new(GridAction.Restore, name, Seed: new(silo, Space: 900, "restored", Zxid: 1L << 32, replaces));
}
