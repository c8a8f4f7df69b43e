namespace Orleans.Coord.Simulation.Tests;

/// <summary>Seeds through the whole simulator. `./coord test --long` runs more, and `./coord sim` any number.</summary>
public sealed class SeedTests(ITestOutputHelper output)
{
    private const int Seeds = 80;
    private const int HostileSeeds = 16;

    // A clock, a thread or random numbers in the core would soon make one of these differ.
    private const int OneInSoManyRunsTwice = 10;

    [Fact]
    public void Every_seed_is_safe_and_live_and_a_second_run_is_the_same()
    {
        var failures = new System.Collections.Concurrent.ConcurrentBag<string>();
        long replies = 0, locks = 0, registers = 0, elections = 0, repeats = 0, changes = 0, lost = 0;
        // A pool of exactly as many threads as there are processors: seeds are independent.
        Parallel.For(1, Seeds + 1, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            SimOutcome outcome = Run(seed, hostile: false);
            if (outcome.Failure is { } failure)
            {
                failures.Add(failure);
            }

            Interlocked.Add(ref replies, outcome.Figures.Replies);
            Interlocked.Add(ref locks, outcome.Figures.LocksTaken);
            Interlocked.Add(ref registers, outcome.Figures.RegisterOps);
            Interlocked.Add(ref elections, outcome.Figures.Elections);
            Interlocked.Add(ref repeats, outcome.Figures.Repeats);
            Interlocked.Add(ref changes, outcome.Figures.Changes);
            Interlocked.Add(ref lost, outcome.Figures.HistoriesLost);
        });
        output.WriteLine($"{replies} replies, {locks} locks, {registers} register operations, {elections} elections");
        output.WriteLine($"{repeats} answers repeated, {changes} changes told, {lost} histories lost");
        Assert.Empty(failures);
        Assert.True(replies > Seeds * 200 && locks > Seeds && registers > Seeds * 50 && elections > Seeds);
        Assert.True(repeats > Seeds * 5 && changes > Seeds * 20 && lost > Seeds);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Ids_return_and_the_disks_of_former_holders_harm_nobody(bool grid)
    {
        SimOutcome[] outcomes =
            [.. Enumerable.Range(3_000_001, 12).AsParallel().Select(seed => SimRun.Once((ulong)seed, grid: grid))];
        Assert.All(outcomes, outcome => Assert.True(outcome.Failure is null, outcome.Failure));
        Assert.Contains(outcomes, outcome => outcome.Figures.Returned > 0 && (grid || outcome.Figures.Revived > 0));
    }

    [Theory]
    [InlineData(3_000_038, false)] // Votes for the new holder of an id elected the former one.
    [InlineData(3645, false)] // A snapshot ends a local session whose first write is under way.
    [InlineData(248, true)] // One reply with past changes is larger than the tiny budget for replies.
    public void A_seed_that_once_failed_is_clean(ulong seed, bool hostile) =>
        Assert.Null(SimRun.Once(seed, hostile: hostile).Failure);

    [Fact]
    public void Hostile_clients_harm_nobody_and_meet_every_limit()
    {
        var failures = new System.Collections.Concurrent.ConcurrentBag<string>();
        var refusals = new System.Collections.Concurrent.ConcurrentDictionary<CoordErrorCode, int>();
        int longEnds = 0;
        var options = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount };
        Parallel.For(1, HostileSeeds + 1, options, seed =>
        {
            SimOutcome outcome = Run(seed, hostile: true);
            if (outcome.Failure is { } failure)
            {
                failures.Add(failure);
            }

            foreach ((CoordErrorCode code, int times) in outcome.Figures.Refusals)
            {
                refusals.AddOrUpdate(code, times, (_, before) => before + times);
            }

            Interlocked.Add(ref longEnds, outcome.Figures.LongEnds);
        });
        output.WriteLine(string.Join(", ", refusals.Select(pair => $"{pair.Key} {pair.Value}")));
        output.WriteLine($"{longEnds} ends went on");
        Assert.Empty(failures);
        CoordErrorCode[] limits =
        [
            CoordErrorCode.BadArguments, CoordErrorCode.InvalidAcl, CoordErrorCode.NotEmpty,
            CoordErrorCode.QuotaExceeded, CoordErrorCode.ThrottledOp,
        ];
        Assert.All(limits, code => Assert.InRange(refusals.GetValueOrDefault(code), HostileSeeds, int.MaxValue));
        Assert.True(longEnds > HostileSeeds);
    }

    [Fact]
    public void Healing_frees_a_full_disk_that_an_old_copy_had_replaced() => Assert.Null(SimRun.Once(1838).Failure);

    [Fact]
    public void A_hostile_client_reaches_the_limit_on_events_as_the_only_watcher_of_its_member() =>
        Assert.Null(SimRun.Once(46, hostile: true).Failure);

    [Fact]
    public void A_long_history_between_two_writes_costs_no_connection() =>
        Assert.Null(SimRun.Once(175, hostile: true).Failure);

    [Fact]
    public void Members_under_strain_catch_up_with_a_busy_leader() => Assert.Null(SimRun.Twice(1_003_416).Failure);

    [Fact]
    public void Learners_become_voters_although_their_links_reorder_entries() =>
        Assert.Null(SimRun.Once(770_098).Failure);

    [Fact]
    public void Different_seeds_run_differently() =>
        Assert.NotEqual(Hash(1), Hash(2));

    private static SimOutcome Run(int seed, bool hostile) => seed % OneInSoManyRunsTwice == 0
        ? SimRun.Twice((ulong)seed, hostile)
        : SimRun.Once((ulong)seed, hostile: hostile);

    private static ulong Hash(ulong seed)
    {
        var world = new SimWorld(seed);
        world.Run();
        return world.TraceHash;
    }
}
