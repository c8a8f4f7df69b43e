// Many callers in one process at one znode: the leases a second of a rate limiter, and the memory of a lock's waiters.
using System.Diagnostics;
using System.Threading.RateLimiting;
using Orleans.Coord.Client;
using Orleans.Coord.RateLimiting;
using Orleans.Coord.Recipes;

if (args.Length != 1)
{
    Console.Error.WriteLine("usage: Orleans.Coord.Bursts HOST:PORT");
    return 2;
}

await using CoordDataSource coord = CoordDataSource.Create(args[0]);
CoordClient client = await coord.GetAsync();
string root = $"/bursts-{Guid.NewGuid():N}";

// First, because the process's peak never falls.
Console.WriteLine("| waiters at one lock | peak memory, MiB | all served after, s |\n| --- | ---: | ---: |");
foreach (int waiters in (int[])[500, 5000])
{
    TimeSpan took = await QueueUpAsync(waiters);
    using var process = Process.GetCurrentProcess();
    Console.WriteLine($"| {waiters:N0} | {process.PeakWorkingSet64 >> 20} | {took.TotalSeconds:0.0} |");
}

await LeasesPerSecondAsync(1);
Console.WriteLine("\n| callers of one limiter | leases/s |\n| --- | ---: |");
foreach (int callers in (int[])[1, 100])
{
    Console.WriteLine($"| {callers} | {await LeasesPerSecondAsync(callers):N0} |");
}

await client.DeleteRecursiveAsync(root);
return 0;

async Task<TimeSpan> QueueUpAsync(int waiters)
{
    CoordLock mutex = coord.CreateLock($"{root}/lock");
    long start = Stopwatch.GetTimestamp();
    Task all;
    await using (await mutex.AcquireAsync())
    {
        all = Task.WhenAll(
            Enumerable.Range(0, waiters).Select(async _ => await (await mutex.AcquireAsync()).DisposeAsync()));
        while (!all.IsCompleted && (await client.ExistsAsync(mutex.Path))?.NumChildren <= waiters)
        {
            await Task.Delay(10);
        }
    }

    await all;
    return Stopwatch.GetElapsedTime(start);
}

async Task<double> LeasesPerSecondAsync(int callers)
{
    await using var limiter = new CoordFixedWindowLimiter(coord, $"{root}/rate", int.MaxValue, TimeSpan.FromSeconds(1));
    var clock = Stopwatch.StartNew();
    await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
    {
        while (clock.Elapsed < TimeSpan.FromSeconds(5))
        {
            using RateLimitLease lease = await limiter.AcquireAsync();
        }
    }));
    return limiter.GetStatistics().TotalSuccessfulLeases / clock.Elapsed.TotalSeconds;
}
