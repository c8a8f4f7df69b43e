using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

/// <summary>When a deleted namespace's name is free, where the next one begins, and what the catalog keeps.</summary>
public sealed class DeletionTests
{
    private readonly TestCluster _cluster = TestCluster.Of(6);
    private readonly HashSet<int> _busy = [];
    private long? _writes = 100;
    private bool _mayMissHolders;

    public DeletionTests() => _cluster.EditSilo = silo => silo with
    {
        SweptUpTo = _cluster.Catalog.Deleted.LastOrDefault(),
        Ended =
        [
            .. from ended in _cluster.Catalog.Tombstones ?? []
               where !_busy.Contains(silo.Id)
               select new EndReport(ended.Id, ended.FirstZxid + _writes, _mayMissHolders),
        ],
    };

    private long FirstZxid => _cluster.Catalog.Find("a")!.FirstZxid!.Value;

    [Fact]
    public void A_name_is_taken_until_each_silo_that_reports_is_done_with_its_holders()
    {
        _cluster.Create("a");
        _busy.Add(2);
        Delete("a");

        Assert.Equal(RefusalCause.NameHeld, CauseOf(new(GridAction.Create, "a")));
        Assert.Equal(RefusalCause.NameHeld, CauseOf(new(GridAction.Restore, "a", Seed: new(4))));
        _cluster.Create("b");

        _cluster.Absent.Add(2);
        _cluster.Settle();
        _cluster.Create("a");
    }

    [Fact]
    public void While_a_member_is_absent_the_others_outwait_every_session()
    {
        _cluster.Create("a");
        _mayMissHolders = true;
        _cluster.Absent.Add(1);
        Delete("a");
        Assert.Equal(RefusalCause.NameHeld, CauseOf(new(GridAction.Create, "a")));

        _cluster.Absent.Clear();
        _cluster.Settle();
        _cluster.Create("a");
    }

    [Fact]
    public void A_majority_that_is_cut_off_keeps_the_name_until_its_silos_are_gone()
    {
        _cluster.Create("a");
        _cluster.Absent.UnionWith([1, 2]);
        Delete("a");
        Assert.Equal(RefusalCause.NameHeld, CauseOf(new(GridAction.Create, "a")));

        var timers = new PlannerTimers(healAfterMs: 10);
        Assert.Empty(timers.Gone(_cluster.Catalog, _cluster.Status, static _ => false, nowMs: 0));
        _cluster.Gone.UnionWith(timers.Gone(_cluster.Catalog, _cluster.Status, static _ => false, nowMs: 10));
        _cluster.Settle();
        _cluster.Create("a");
    }

    [Theory]
    [InlineData(100L, 101)]
    [InlineData(null, FirstZxids.Leap + 1)]
    public void The_next_namespace_begins_above_the_deleted_one_though_the_clock_was_set_back(long? writes, long gap)
    {
        _writes = writes;
        _cluster.Create("a");
        long first = FirstZxid;
        _cluster.Now -= TimeSpan.FromDays(1);

        Delete("a");
        _cluster.Create("a");

        Assert.Equal(first + gap, FirstZxid);
    }

    [Fact]
    public void A_name_that_an_older_release_has_deleted_begins_at_the_clock()
    {
        _cluster.Catalog = GridZnodes.Read<Catalog>(
            """{"format":1,"namespaces":[],"deleted":[77],"drained":[],"isRebalancing":false}"""u8);

        _cluster.Create("a");

        Assert.Equal(_cluster.Now.ToUnixTimeMilliseconds() * 1000, FirstZxid);
    }

    [Theory]
    [InlineData(5)]
    [InlineData(1_798_761_599_000_000)]
    public void Two_restores_of_the_same_data_begin_apart(long highest)
    {
        long first = FirstZxids.After(highest, _cluster.Now);

        Assert.InRange(first, highest + 1_000_000, 1L << 53);
        Assert.Equal(first + 1_000_000, FirstZxids.After(highest, _cluster.Now.AddSeconds(1)));
    }

    [Fact]
    public void The_catalog_forgets_old_ids_but_not_while_a_silo_may_have_their_folders()
    {
        _cluster.Create("a");
        long first = _cluster.Catalog.Find("a")!.Id;
        Delete("a");
        _cluster.Absent.Add(6);
        Churn(Deletions.KeptIds + 5);
        Assert.True(_cluster.Catalog.HasRetired(first, 1));

        _cluster.Absent.Clear();
        Churn(1);

        Assert.Equal(Deletions.KeptIds, _cluster.Catalog.Deleted.Length);
        Assert.Equal(Deletions.KeptIds, _cluster.Catalog.FormerPorts!.Length);
        Assert.Empty(_cluster.Catalog.Tombstones!);
        _cluster.Create("a");
        Assert.Equal(2210, _cluster.Catalog.Find("a")!.Port);
    }

    [Fact]
    public void A_silo_that_stays_away_does_not_fill_the_catalog()
    {
        long[] ids = [.. Enumerable.Range(1000, Deletions.MostIds).Select(static id => (long)id)];
        _cluster.Catalog = _cluster.Catalog with { Deleted = ids, FormerPorts = new int[ids.Length] };
        _cluster.Absent.Add(6);

        Churn(2);

        Assert.Equal(Deletions.MostIds, _cluster.Catalog.Deleted.Length);
    }

    private void Churn(int count)
    {
        for (int number = 0; number < count; number++)
        {
            _cluster.Ask(new(GridAction.Create, "t", Members: 1, Port: Space.NoPort));
            Delete("t");
        }
    }

    private void Delete(string name)
    {
        _cluster.Ask(new(GridAction.Delete, name));
        _cluster.Settle();
    }

    private RefusalCause CauseOf(GridRequest request) =>
        Assert.Throws<GridRefusedException>(() => _cluster.Ask(request)).Cause;
}
