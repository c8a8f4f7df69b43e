// A replica with AddCoordPostgres whose tenants each have two jobs and a singleton. The first argument is its database,
// and the others are settings. Each line of its input is a command, and gets a line `answer TEXT`.
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;
using Work.Application;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args[1..]);
builder.AddCoordPostgres(args[0], static coord => coord.Address = "127.0.0.1");
builder.Services.AddCoordJobByKey<Report>("Report").AddCoordJobByKey<Report>("Invoice")
    .AddCoordSingletonByKey<Poller>("poller").AddHealthChecks().AddCoordJobs();
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("ready");

CoordJobs jobs = host.Services.GetRequiredService<CoordJobs>();
CoordSingletons singletons = host.Services.GetRequiredService<CoordSingletons>();
_ = Task.Run(async () =>
{
    while (Console.ReadLine() is { } line)
    {
        Console.WriteLine($"answer {await AnswerAsync(line.Split(' ', 3))}");
    }
});
await host.WaitForShutdownAsync();

async Task<object> AnswerAsync(string[] command) => command switch
{
    ["schedule", string key, string schedule] => await jobs.ScheduleAsync("Report", key, schedule),
    ["tenants", string count] => await AddTenantsAsync(int.Parse(count, provider: null)),
    ["outcomes"] => string.Join(' ', (await jobs.ListKeysAsync("Report"))
        .Select(static key => $"{key.Key}={(key.Runs is [var last, ..] ? last.Outcome : null)}")),
    ["pollers"] => $"{Poller.Working} {Poller.Ended}",
    ["lock", string path] => await HoldAsync(path),
    ["health"] => string.Join(' ',
        from entry in (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Values
        select $"{entry.Status}: {entry.Description}"),
    _ => throw new FormatException($"This is not a command: {string.Join(' ', command)}"),
};

async Task<int> AddTenantsAsync(int count)
{
    await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (number, token) =>
    {
        string tenant = $"{number:x8}-0000-4000-8000-000000000000";
        await Task.WhenAll(
            jobs.ScheduleAsync("Report", tenant, "0 6 * 2 1#5", "Europe/Berlin", token),
            jobs.ScheduleAsync("Invoice", tenant, "0 7 * 2 1#5", "Europe/Berlin", token),
            singletons.AddAsync("poller", tenant, token));
    });
    return count;
}

async Task<long> HoldAsync(string path)
{
    CoordHandle held = await host.Services.GetRequiredService<CoordDataSource>().CreateLock(path).AcquireAsync();
    held.HandleLostToken.Register(() => Console.WriteLine($"lost {path}"));
    return held.FencingToken;
}

namespace Work.Application
{
    /// <summary>Takes a second. The key <c>poison</c> ends its process before that.</summary>
    internal sealed class Report : ICoordJob
    {
        public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
        {
            Console.WriteLine($"run {run.Key} {run.ScheduledFor.ToUnixTimeSeconds()}");
            await Task.Delay(500, cancellationToken);
            if (run.Key == "poison")
            {
                Process.GetCurrentProcess().Kill();
            }

            await Task.Delay(500, cancellationToken);
        }
    }

    /// <summary>Writes a state of the size that adding a key counts, and then only holds its lock.</summary>
    internal sealed class Poller : ICoordSingleton
    {
        private static int _working;
        private static int _ended;

        public static int Working => Volatile.Read(ref _working);

        public static int Ended => Volatile.Read(ref _ended);

        public async Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
        {
            await run.WriteStateBytesAsync(new byte[256], cancellationToken);
            Interlocked.Increment(ref _working);
            await Task.Delay(
                Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Decrement(ref _working);
            Interlocked.Increment(ref _ended);
        }
    }
}
