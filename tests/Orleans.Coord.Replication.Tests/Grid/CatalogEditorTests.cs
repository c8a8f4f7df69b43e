using System.Text;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

public sealed class CatalogEditorTests
{
    private static readonly GridRequest _create = new(GridAction.Create, "b");

    [Fact]
    public void Members_go_to_different_zones_first_and_then_to_the_emptiest_silos()
    {
        var cluster = new TestCluster("x", "x", "y", "y", "z");
        cluster.Create("a", "b");
        Assert.Equal([1, 3, 5], cluster.SilosOf("a"));
        Assert.Equal([2, 4, 5], cluster.SilosOf("b"));
    }

    [Theory]
    [InlineData("a", 3, null, "The name a is in use")]
    [InlineData("", 3, null, "cannot be a name")]
    [InlineData("../x", 3, null, "cannot be a name")]
    [InlineData("Grüße", 3, null, "cannot be a name")]
    [InlineData("a.0", 3, null, "cannot be a name")]
    [InlineData("b", 2, null, "1, 3, 5 or 7 members, not 2")]
    [InlineData("b", 5, null, "Too few silos")]
    [InlineData("b", 3, 2200, "Port 2200 is in use: namespace a has it")]
    [InlineData("b", 3, 70_000, "from 1 to 65535")]
    [InlineData("b", 3, 2181, "Port 2181 is in use, or not allowed, on silo 2")]
    public void A_bad_namespace_is_refused_with_the_cause(string name, int members, int? port, string cause)
    {
        var cluster = TestCluster.Of(3);
        cluster.BusyPorts[2181] = 2;
        cluster.Create("a");
        Assert.Contains(cause, cluster.Refusal(new(GridAction.Create, name, members, port)), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_refusal_that_further_reports_can_lift_is_worth_waiting_for()
    {
        var cluster = new TestCluster("", "", "", "") { SiloBytes = TestCluster.Share };
        cluster.Create("a");
        cluster.Absent.Add(4);
        GridRequest[] needSilo4 =
        [
            _create with { Members = 1 }, new(GridAction.Move, "a", Silo: 2), new(GridAction.Move, "a", Silo: 2, To: 4),
            new(GridAction.Drain, Silo: 2), new(GridAction.Drain, Silo: 4),
        ];
        Assert.All(needSilo4, request => Assert.True(LacksSilos(request)));
        Assert.False(LacksSilos(_create with { Name = "a" }));
        Assert.False(LacksSilos(_create with { Port = 2200 }));
        Assert.False(LacksSilos(new(GridAction.Move, "a", Silo: 2, To: 3)));

        cluster.Absent.UnionWith([1, 2, 3]);
        Assert.True(LacksSilos(_create));
        cluster.Absent.Clear();
        Assert.All(needSilo4, request => new CatalogEditor(cluster.Catalog, cluster.Status, cluster.BusyPorts, () => 9)
            .Apply(request));

        bool LacksSilos(GridRequest request) =>
            Assert.Throws<GridRefusedException>(() => cluster.Ask(request)).Cause == RefusalCause.SilosAbsent;
    }

    [Fact]
    public void A_namespace_needs_no_port_and_can_get_one_once()
    {
        var cluster = new TestCluster("", "", "") { SiloBytes = 9 * TestCluster.Share };
        GridRequest portless = _create with { Port = Space.NoPort };
        GridRequest add = new(GridAction.Port, "b");
        Catalog catalog = Apply(Catalog.Empty, portless with { Name = "gone" });
        catalog = Apply(Apply(catalog, new(GridAction.Delete, "gone")), portless with { Stripes = 2 });
        catalog = Apply(catalog, portless with { Name = "c" });
        Assert.Contains("No silo has a ClientPort", Refusal(add, opensPorts: false), StringComparison.Ordinal);
        Assert.Contains("has no port", Refusal(add with { Port = Space.NoPort }), StringComparison.Ordinal);

        catalog = Apply(catalog, add);
        Assert.Equal([2200, 2210, Space.NoPort], catalog.Namespaces.Select(space => space.Port));
        Assert.Contains("keeps its port, 2200", Refusal(add with { Port = 3000 }), StringComparison.Ordinal);
        Assert.Contains("2210 is in use", Refusal(add with { Name = "c", Port = 2210 }), StringComparison.Ordinal);

        string Refusal(GridRequest request, bool opensPorts = true) =>
            Assert.Throws<GridRefusedException>(() => Apply(catalog, request, opensPorts)).Message;

        Catalog Apply(Catalog to, GridRequest request, bool opensPorts = true) => new CatalogEditor(
            to, new([.. cluster.Status.Silos.Select(silo => silo with { OpensPorts = opensPorts })]),
            cluster.BusyPorts, Random.Shared.NextInt64).Apply(request);
    }

    [Fact]
    public void No_silo_gets_more_than_it_offers()
    {
        var cluster = new TestCluster("", "", "") { SiloBytes = TestCluster.Share * 3 / 2 };
        cluster.Create("a");
        Assert.Contains("silo 1 has 192 MiB free", cluster.Refusal(_create), StringComparison.Ordinal);
        Assert.Contains("least 4 MiB", cluster.Refusal(_create with { MemoryBytes = 1 }), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 500, "A silo has at most 500 members")]
    [InlineData(3, 1000, "at most 1000 namespaces, counting each stripe, and this one has 1000")]
    public void The_number_of_namespaces_has_limits_with_clear_refusals(int silos, int most, string refusal)
    {
        var cluster = TestCluster.Of(silos);
        cluster.Catalog = Catalog.Empty with
        {
            Namespaces =
            [
                .. Enumerable.Range(1, most - 1).Select(i => new Space(
                    $"n{i}", -i, 10_000 + i, 4 << 20, 1, 2, [new SpaceMember(1, 1 + (i % silos), MemberRole.Voter)])),
            ],
        };
        var small = new GridRequest(GridAction.Create, "last", Members: 1, MemoryBytes: 4 << 20);
        cluster.Ask(small);
        Assert.Contains(refusal, cluster.Refusal(small with { Name = "more" }), StringComparison.Ordinal);
    }

    [Fact]
    public void A_rate_is_set_for_each_stripe_and_can_be_lifted()
    {
        var cluster = new TestCluster("", "", "") { SiloBytes = 3 * TestCluster.Share };
        cluster.Create("a");
        cluster.Ask(_create with { Stripes = 2, Rate = 50 });
        Assert.Equal([null, 50, 50], cluster.Catalog.Namespaces.Select(space => space.Rate));
        cluster.Ask(new(GridAction.Rate, "a", Rate: 7));
        cluster.Ask(new(GridAction.Rate, "b", Rate: 0));
        Assert.Equal([7, null, null], cluster.Catalog.Namespaces.Select(space => space.Rate));
        Assert.Contains("not -1", cluster.Refusal(new(GridAction.Rate, "a", Rate: -1)), StringComparison.Ordinal);
        Assert.Contains("no namespace x", cluster.Refusal(new(GridAction.Rate, "x")), StringComparison.Ordinal);
    }

    [Fact]
    public void Ports_leave_room_for_the_silos_of_one_machine_and_avoid_other_programs()
    {
        var cluster = new TestCluster("", "", "") { PortOffsets = 1 };
        cluster.BusyPorts[2210] = 1;
        cluster.Create("a", "c");
        Assert.Equal([2200, 2220], cluster.Catalog.Namespaces.Select(space => space.Port));
        Assert.Contains("2200 to 2202", cluster.Refusal(_create with { Port = 2198 }), StringComparison.Ordinal);
    }

    [Fact]
    public void A_pool_is_made_and_deleted_only_as_a_whole()
    {
        var cluster = new TestCluster("", "", "") { SiloBytes = 3 * TestCluster.Share };
        Assert.Contains("b.3 needs", cluster.Refusal(_create with { Stripes = 4 }), StringComparison.Ordinal);
        cluster.Ask(_create with { Stripes = 3 });
        Assert.Equal(["b.0", "b.1", "b.2"], cluster.Catalog.Namespaces.Select(space => space.Name));
        Assert.Contains("in use", cluster.Refusal(_create), StringComparison.Ordinal);
        Assert.Contains("as a whole", cluster.Refusal(new(GridAction.Delete, "b.1")), StringComparison.Ordinal);
        cluster.Ask(new(GridAction.Delete, "b"));
        Assert.Empty(cluster.Catalog.Namespaces);
        Assert.Equal(3, cluster.Catalog.Deleted.Length);
    }

    [Fact]
    public void A_former_port_is_not_chosen_again_and_needs_a_confirmation()
    {
        var cluster = new TestCluster("", "", "") { PortOffsets = 1 };
        cluster.Create("a");
        cluster.Ask(new(GridAction.Delete, "a"));
        cluster.Settle();
        cluster.Create("a");
        Assert.Equal(2210, cluster.Catalog.Find("a")!.Port);

        // The silos of one machine add their offsets, and each stripe adds ten.
        Assert.Contains("Port 2202 belonged", cluster.Refusal(_create with { Port = 2202 }), StringComparison.Ordinal);
        Assert.Contains(
            "Port 2200 belonged", cluster.Refusal(_create with { Port = 2190, Stripes = 2 }), StringComparison.Ordinal);
        cluster.Ask(_create with { Port = 2200, IsConfirmed = true });
        Assert.Equal(2200, cluster.Catalog.Find("b")!.Port);
    }

    [Fact]
    public void Ports_that_an_older_release_may_have_given_to_deleted_namespaces_are_skipped()
    {
        var cluster = TestCluster.Of(3);
        cluster.Create("a", "b", "c");
        cluster.Ask(new(GridAction.Delete, "c"));
        cluster.Ask(new(GridAction.Delete, "a"));
        cluster.Catalog = cluster.Catalog with { FormerPorts = null };
        cluster.Create("d");
        Assert.Equal(2230, cluster.Catalog.Find("d")!.Port);
    }

    [Fact]
    public void Only_what_the_catalog_has_struck_is_retired()
    {
        var cluster = TestCluster.Of(3);
        cluster.Create("a");
        long id = cluster.Catalog.Find("a")!.Id;
        Assert.False(cluster.Catalog.HasRetired(id, 1));
        Assert.False(cluster.Catalog.HasRetired(id, 4));
        Assert.False(Catalog.Empty.HasRetired(id, 1));
        cluster.Ask(new(GridAction.Delete, "a"));
        cluster.Settle();
        cluster.Create("a");
        Assert.True(cluster.Catalog.HasRetired(id, 1));
        Assert.False(cluster.Catalog.HasRetired(cluster.Catalog.Find("a")!.Id, 1));
    }

    [Theory]
    [InlineData("x", 1, 4, "There is no namespace x")]
    [InlineData("a", 4, 1, "no voter on silo 4")]
    [InlineData("a", 1, 2, "silo 2 has a member of a already")]
    [InlineData("a", 1, 9, "Silo 9 does not exist")]
    public void An_impossible_move_is_refused(string name, int from, int to, string cause)
    {
        var cluster = TestCluster.Of(4);
        cluster.Create("a");
        string refusal = cluster.Refusal(new(GridAction.Move, name, Silo: from, To: to));
        Assert.Contains(cause, refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_drain_that_cannot_end_is_refused()
    {
        var cluster = TestCluster.Of(3);
        cluster.Create("a");
        Assert.Contains("No silo can take", cluster.Refusal(new(GridAction.Drain, Silo: 1)), StringComparison.Ordinal);
        Assert.Contains("no silo 7", cluster.Refusal(new(GridAction.Drain, Silo: 7)), StringComparison.Ordinal);
    }

    [Fact]
    public void The_stored_form_stays_readable()
    {
        const string Stored = """{"format":1,"namespaces":[{"name":"a","id":1,"port":2200,"memoryBytes":402653184,"""
            + """ "size":1,"nextMember":3,"members":[{"id":1,"silo":1,"role":"Voter","incarnation":"data 1"},"""
            + """ {"id":2,"silo":2,"role":"Joining","replaces":1}]}],"""
            + """ "deleted":[],"drained":[],"isRebalancing":false}""";
        var cluster = TestCluster.Of(2);
        cluster.Ask(new(GridAction.Create, "a", Members: 1));
        cluster.Settle();
        cluster.Ask(new(GridAction.Move, "a", Silo: 1));
        Assert.Equal(
            GridZnodes.Write(cluster.Catalog.With(cluster.Catalog.Find("a")! with { FirstZxid = null })),
            GridZnodes.Write(GridZnodes.Read<Catalog>(Encoding.UTF8.GetBytes(Stored))));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"format":2,"namespaces":[],"deleted":[],"drained":[]}""")]
    [InlineData("""{"format":1,"namespaces":[{"name":"a","nextMember":4}],"deleted":[],"drained":[]}""")]
    public void A_damaged_or_newer_catalog_is_not_taken_for_an_empty_one(string stored) =>
        Assert.Throws<GridRefusedException>(() => GridZnodes.Read<Catalog>(Encoding.UTF8.GetBytes(stored)));
}
