using System.Diagnostics;
using System.Globalization;
using Orleans.Coord.Simulation;

/// <summary>Runs seeds on several threads; each seed is a world of its own on one thread.</summary>
internal static class Runner
{
    private static readonly TimeSpan _progressEvery = TimeSpan.FromSeconds(5);

    /// <summary>0 if every seed was clean, or with --hunt every bug was found.</summary>
    public static int Run(Options options) => options.Hunt ? Hunt(options) : RunSeeds(options);

    private static int RunSeeds(Options options)
    {
        var clock = Stopwatch.StartNew();
        TimeSpan nextLine = _progressEvery;
        long done = 0, failures = 0, virtualMs = 0, entries = 0, replies = 0, returned = 0, revived = 0;
        List<GridFigures> grids = [];
        ForEachSeed(options, options.Seeds, outcome =>
        {
            done++;
            virtualMs += outcome.Figures.VirtualMs;
            entries += outcome.Figures.Entries;
            replies += outcome.Figures.Replies;
            returned += outcome.Figures.Returned;
            revived += outcome.Figures.Revived;
            if (outcome.Figures.Grid is { } grid)
            {
                grids.Add(grid);
            }

            if (options.Hashes)
            {
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"seed {outcome.Seed} {outcome.TraceHash:x16}"));
            }

            if (outcome.Failure is not null)
            {
                failures++;
                Console.WriteLine(options.KeepGoing
                    ? $"seed {outcome.Seed}: {outcome.Summary}"
                    : outcome.Failure + Replay(outcome.Seed, options));
            }

            if (clock.Elapsed >= nextLine)
            {
                nextLine = clock.Elapsed + _progressEvery;
                Console.WriteLine(Line(options, clock, done, failures, virtualMs, entries, replies));
            }

            return failures == 0 || options.KeepGoing;
        });
        Console.WriteLine(Line(options, clock, done, failures, virtualMs, entries, replies));
        if (returned > 0)
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture, $"{returned} ids returned; {revived} disks of former holders came back"));
        }

        if (grids.Count > 0)
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{grids.Sum(grid => grid.Retired)} members retired, {grids.Sum(grid => grid.Wiped)} wiped; "
                + $"{grids.Sum(grid => grid.Conflicts)} outdated plans refused; {grids.Sum(grid => grid.StaleStarts)} "
                + $"starts with an older catalog; {grids.Sum(grid => grid.Abandoned)} namespaces lost a majority"));
        }

        return failures == 0 ? 0 : 1;
    }

    private static string Line(
        Options options, Stopwatch clock, long done, long failures, long virtualMs, long entries, long replies)
    {
        double perSeed = Environment.CpuUsage.TotalTime.TotalMilliseconds / Math.Max(1, done);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{done} of {options.Seeds} seeds from {options.From}, {failures} failed; {clock.Elapsed:hh\\:mm\\:ss}, "
            + $"{perSeed:F1} ms of CPU each; {TimeSpan.FromMilliseconds(virtualMs).TotalHours:F1} h of virtual "
            + $"time, {entries} entries, {replies} replies checked");
    }

    private static string Replay(ulong seed, Options options) => string.Create(
        CultureInfo.InvariantCulture,
        $"to see it again: ./coord sim --seeds 1 --from {seed}{(options.Hostile ? " --hostile" : "")}"
        + $"{(options.Grid ? " --grid" : "")}{(options.Store ? " --store" : "")}"
        + $"{(options.Bug == PlantedBug.None ? "" : " --bug " + options.Bug)}\n");

    private static int Hunt(Options options)
    {
        int missed = 0;
        IEnumerable<PlantedBug> bugs = options.Bug != PlantedBug.None ? [options.Bug]
            : options.Store ? [PlantedBug.NoFence, PlantedBug.ServeWithoutProof, PlantedBug.PingWithoutQuorum]
            : Enum.GetValues<PlantedBug>().Where(bug => bug != PlantedBug.None && (!options.Grid || bug.NeedsGrid()));
        foreach (PlantedBug bug in bugs)
        {
            SimOutcome? found = null;
            ulong from = options.Store ? options.From : Math.Max(options.From, bug.FirstSeed());
            ForEachSeed(options with { Bug = bug, From = from }, options.Seeds, outcome =>
            {
                // Threads finish out of order; the lowest seed of those that ran counts.
                bool first = outcome.Failure is not null && (found is null || outcome.Seed < found.Seed);
                found = first ? outcome : found;
                return found is null;
            });
            missed += found is null ? 1 : 0;
            Console.WriteLine(found is null
                ? $"{bug,-24} not found in {options.Seeds} seeds from {from}"
                : $"{bug,-24} seed {found.Seed,-5} {found.Summary}");
        }

        Console.WriteLine(missed == 0 ? "every planted bug was found" : $"{missed} planted bugs were not found");
        return missed == 0 ? 0 : 1;
    }

    // Outcomes come one at a time; no new seed is begun once one is answered with false.
    private static void ForEachSeed(Options options, long count, Func<SimOutcome, bool> take)
    {
        long next = -1;
        bool goOn = true;
        var gate = new Lock();
        var running = new (ulong Seed, long Since)[options.Threads];
        Thread[] threads = [.. Enumerable.Range(0, options.Threads).Select(thread => new Thread(() =>
        {
            for (long i = Interlocked.Increment(ref next); i < count && Volatile.Read(ref goOn);
                i = Interlocked.Increment(ref next))
            {
                ulong seed = options.From + (ulong)i;
                running[thread] = (seed, Environment.TickCount64);
                bool twice = options.Bug == PlantedBug.None && !options.Hashes
                    && options.Lines == SimWorld.DefaultTraceLines;
                SimOutcome outcome = twice ? SimRun.Twice(seed, options.Hostile, options.Grid, options.Store)
                    : SimRun.Once(seed, options.Bug, options.Lines, options.Hostile, options.Grid, options.Store);
                lock (gate)
                {
                    goOn &= take(outcome);
                }
            }
        }))];
        Array.ForEach(threads, thread => thread.Start());
        foreach (Thread thread in threads)
        {
            while (!thread.Join(_progressEvery))
            {
                WarnOfSlow(running);
            }
        }
    }

    private static void WarnOfSlow((ulong Seed, long Since)[] running)
    {
        foreach ((ulong seed, long since) in running)
        {
            long seconds = (Environment.TickCount64 - since) / 1000;
            if (since != 0 && seconds > 20)
            {
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"seed {seed} has been running for {seconds} s"));
            }
        }
    }
}
