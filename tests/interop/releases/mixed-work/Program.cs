// A silo with singletons, jobs and a worker of a partitioner. mixed_work.py compiles it with two releases.
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
int count = int.Parse(args[4]);
builder.UseOrleans(silo =>
{
    silo.UseCoordCluster(cluster =>
    {
        (cluster.Members, cluster.KeyFile) = (args[0], args[1]);
        (cluster.Address, cluster.DataDirectory) = (args[2], args[3]);
    });
    for (int key = 0; key < count; key++)
    {
        silo.AddCoordSingleton<Counter>($"{key}");
    }

    silo.AddCoordSingletonByKey<Tenant>();
});
builder.Services.AddCoordJob<Tick>("fixed", Tick.Schedule, job => job.Missed = MissedOccurrences.All);
builder.Services.AddCoordJobByKey<Tick>("keyed", job => job.Missed = MissedOccurrences.All);
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("the silo runs");
CoordDataSource source = host.Services.GetRequiredService<CoordDataSource>();
CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
while (!stopping.IsCancellationRequested)
{
    try
    {
        for (int key = 0; key < count; key++)
        {
            await host.Services.GetRequiredService<CoordSingletonKeys>().AddAsync("tenant", $"t{key}", stopping);
            await host.Services.GetRequiredService<CoordJobs>()
                .ScheduleAsync("keyed", $"t{key}", Tick.Schedule, cancellationToken: stopping);
        }

        await new CoordPartitioner(source, "/work", count).RunAsync(
            $"worker-{Environment.ProcessId}",
            (partition, hold, lost) => Work.HoldAsync($"partition-{partition}", hold, 0, lost), stopping);
    }
    catch (Exception e) when (e is OperationCanceledException or CoordTimeoutException)
    {
        // The host stops, or a busy machine has no leader yet.
        Console.WriteLine(e.Message);
    }
}

await host.WaitForShutdownAsync();

internal static class Work
{
    public static async Task HoldAsync(string name, CoordHandle hold, long terms, CancellationToken lost)
    {
        Console.WriteLine($"begin {name} {hold.FencingToken} {Stopwatch.GetTimestamp()} {terms}");
        await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.WriteLine($"end {name} {hold.FencingToken} {Stopwatch.GetTimestamp()} {terms}");
    }
}

public sealed class Tick : ICoordJob
{
    public const string Schedule = "*/2 * * * * *";

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        await Task.Delay(100, cancellationToken);
        Console.WriteLine(
            $"ran {run.Name}{run.Key} {run.ScheduledFor.ToUnixTimeSeconds()} {began} {Stopwatch.GetTimestamp()}");
    }
}

[GrainType("counter")]
public sealed class Counter : Counting;

[GrainType("tenant")]
public sealed class Tenant : Counting;

public abstract class Counting : SingletonGrain<Terms>
{
    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        State.Count++;
        await WriteStateAsync(lost);
        await Work.HoldAsync($"singleton-{this.GetPrimaryKeyString()}", hold, State.Count, lost);
    }
}

[GenerateSerializer]
public sealed class Terms
{
    [Id(0)]
    public long Count { get; set; }
}
