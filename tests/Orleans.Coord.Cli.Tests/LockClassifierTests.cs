namespace Orleans.Coord.Cli.Tests;

/// <summary>Recipes are recognised by the names of their znodes.</summary>
public sealed class LockClassifierTests
{
    private const string First = "0123456789abcdef0123456789abcdef";
    private const string Second = "f123456789abcdef0123456789abcdef";

    private readonly List<LockPerson> _people = [];
    private readonly HashSet<string> _present = [];

    [Theory]
    [InlineData("{0}__lock__{1:D10}")]
    [InlineData("_c_01234567-0123-0123-0123-0123456789ab-lock-{1:D10}")]
    [InlineData("x-{0}-lock-{1:D10}")]
    [InlineData("x-72057594037927936-{1:D10}")]
    [InlineData("n_{1:D10}")]
    public void A_lock_has_a_holder_and_a_line_behind_it(string name)
    {
        Add("/locks/a/" + string.Format(null, name, Second, 12), "second");
        Add("/locks/a/" + string.Format(null, name, First, 7), "first");

        LockReport report = Assert.Single(Classify());

        Assert.Equal(("/locks/a", "lock or election"), (report.Path, report.Kind));
        Assert.Equal(["first"], report.Holders.Select(p => p.Who));
        Assert.Equal(["second"], report.Waiters.Select(p => p.Who));
        Assert.Equal(report.Holders[0].Path, report.Waiters[0].Behind);
    }

    [Fact]
    public void Numbers_that_have_wrapped_around_keep_their_order()
    {
        Add($"/l/{First}__lock__2147483647", "first");
        Add($"/l/{Second}__lock__-2147483648", "second");

        Assert.Equal(["first"], Assert.Single(Classify()).Holders.Select(p => p.Who));
    }

    [Fact]
    public void Readers_hold_together_until_a_writer_waits()
    {
        Add($"/rw/{First}__rlock__0000000001", "r1");
        Add($"/rw/{Second}__rlock__0000000002", "r2");
        Add($"/rw/{First}__lock__0000000003", "w");
        Add($"/rw/{Second}__rlock__0000000004", "r3");

        LockReport report = Assert.Single(Classify());

        Assert.Equal("read-write lock", report.Kind);
        Assert.Equal(["r1", "r2"], report.Holders.Select(p => p.Who));
        Assert.Equal(["w", "r3"], report.Waiters.Select(p => p.Who));
    }

    [Theory]
    [InlineData("read-", "write-")]
    [InlineData("x-1f-read-", "x-2e-lock-")]
    public void Readers_and_writers_of_the_dotnet_libraries_share_a_line(string reader, string writer)
    {
        Add($"/rw/{reader}2147483646", "r1");
        Add($"/rw/{reader}2147483647", "r2");
        Add($"/rw/{writer}-2147483648", "w");

        LockReport report = Assert.Single(Classify());

        Assert.Equal("read-write lock", report.Kind);
        Assert.Equal(["r1", "r2"], report.Holders.Select(p => p.Who));
        Assert.Equal(["w"], report.Waiters.Select(p => p.Who));
    }

    [Fact]
    public void Holders_of_numbered_places_have_marked_their_znodes()
    {
        Add("/sem/semaphore-0000000004", "ACQUIRED");
        Add("/sem/semaphore-0000000005", "ACQUIRED");
        Add("/sem/semaphore-0000000006", "third");

        LockReport report = Assert.Single(Classify());

        Assert.Equal("semaphore (DistributedLock)", report.Kind);
        Assert.Equal(["semaphore-0000000004", "semaphore-0000000005"], report.Holders.Select(p => p.Who));
        Assert.Equal(["third"], report.Waiters.Select(p => p.Who));
    }

    [Fact]
    public void A_semaphore_has_places_and_a_line_of_its_own()
    {
        Add($"/sem/{First}", "holder");
        Add($"/sem-__lock__/{Second}__lock__0000000001", "waiter");

        LockReport report = Assert.Single(Classify());

        Assert.Equal(("/sem", "semaphore"), (report.Path, report.Kind));
        Assert.Equal(["holder"], report.Holders.Select(p => p.Who));
        Assert.Equal(["waiter"], report.Waiters.Select(p => p.Who));
    }

    [Fact]
    public void A_semaphore_that_nobody_waits_for_is_one_by_its_empty_line()
    {
        Add($"/sem/{First}", "holder");
        _present.Add("/sem-__lock__");

        Assert.Equal("semaphore", Assert.Single(Classify()).Kind);
    }

    [Fact]
    public void Curators_semaphore_and_latch_are_known()
    {
        Add("/s/leases/_c_x-lease-0000000001", "holder", session: 1);
        Add("/s/leases/_c_y-lease-0000000002", "late", session: 2);
        Add("/s/locks/_c_y-lock-0000000001", "late", session: 2);
        Add("/latch/_c_a-latch-0000000009", "second");
        Add("/latch/_c_b-latch-0000000003", "first");

        List<LockReport> reports = Classify();

        Assert.Equal(["election (Curator)", "semaphore (Curator)"], reports.Select(r => r.Kind));
        Assert.Equal("first", Assert.Single(reports[0].Holders).Who);
        Assert.Equal("holder", Assert.Single(reports[1].Holders).Who);
        Assert.Equal("late", Assert.Single(reports[1].Waiters).Who);
    }

    [Fact]
    public void A_queue_shows_what_is_taken_and_who_waits_for_entries()
    {
        _present.Add("/q/entries");
        Add("/q/taken/entry-100-0000000001", "id");
        Add($"/q/waiting/{First}__lock__0000000001", "idle");

        LockReport report = Assert.Single(Classify());

        Assert.Equal(("/q", "queue"), (report.Path, report.Kind));
        Assert.Equal("entry-100-0000000001", Assert.Single(report.Holders).Who);
        Assert.Equal("idle", Assert.Single(report.Waiters).Who);
    }

    [Fact]
    public void Names_without_numbers_are_members_of_a_group()
    {
        Add("/services/web/web-1", "{\"port\":80}");

        LockReport report = Assert.Single(Classify());

        Assert.Equal("group", report.Kind);
        Assert.Equal("web-1", Assert.Single(report.Holders).Who);
    }

    [Fact]
    public void Words_of_servers_tell_where_ephemeral_znodes_are()
    {
        const string Dump = "SessionTracker dump:\nSessions with Ephemerals (1):\n0x1:\n\t/a/b\n\t/c\n"
            + "Connections dump:\n\tip: /1.2.3.4:5\n";

        Assert.Equal(["/a/b", "/c"], EphemeralPaths.Parse(Dump));
    }

    private void Add(string path, string who, long session = 0) =>
        _people.Add(new(path, who, session, 0, _people.Count));

    private List<LockReport> Classify() => new LockClassifier(
        _people.GroupBy(p => Znodes.Parent(p.Path)).ToDictionary(g => g.Key, g => (IReadOnlyList<LockPerson>)[.. g]),
        _present.Contains).Classify();
}
