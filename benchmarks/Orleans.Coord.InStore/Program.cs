// One process of benchmarks/in-store. It answers each line of its input with a number:
//   hold                    takes a lock and keeps it, so that it has a session
//   owns                    1 if this silo owns the log in the store
//   rate CALLERS SECONDS    the locks a second
//   grants COUNT            takes so many locks, one after the other
//   pause SECONDS           the longest time without a lock
using System.Globalization;
using System.Net;
using Medallion.Threading.Postgres;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.InStore;
using Orleans.Coord.Recipes;
using StackExchange.Redis;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Logging.SetMinimumLevel(LogLevel.Error)
    .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
switch (args)
{
    case ["store", string database, string redis, string port, .. var clientPort]:
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, Number(port), gatewayPort: 0)
            .UseRedisClustering(clustering => clustering.ConfigurationOptions = ConfigurationOptions.Parse(redis))
            .AddAdoNetGrainStorage("coord", (AdoNetGrainStorageOptions store) =>
                (store.Invariant, store.ConnectionString) = ("Npgsql", database))
            .AddCoord(coord =>
                (coord.GrainStorage, coord.ClientPort) = ("coord", clientPort is [var one] ? Number(one) : null)));
        builder.Services.AddHealthChecks().AddCoordOwner();
        break;
    case ["cluster", string members, string key, string address, string data, string port]:
        builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
        {
            (cluster.Members, cluster.Key, cluster.Address) = (members, key, address);
            (cluster.DataDirectory, cluster.ClientPort) = (data, Number(port));
        }));
        break;
    case ["advisory", _]:
        break;
    default:
        Console.Error.WriteLine(
            "usage: store DATABASE REDIS PORT [CLIENT-PORT] | cluster MEMBERS KEY ADDRESS FOLDER CLIENT-PORT | "
            + "advisory DATABASE");
        return 2;
}

using IHost host = builder.Build();
await host.StartAsync();
_ = host.WaitForShutdownAsync().ContinueWith(static _ => Environment.Exit(0), TaskScheduler.Default);
if (args is ["store", _, _, _, _])
{
    // For benchmarks/locks, whose callers use the port.
    await Task.Delay(Timeout.Infinite);
}

var callers = new Callers(LockOf);
while (Console.ReadLine() is { } line)
{
    double answer = line.Split(' ') switch
    {
        ["hold"] => await HoldAsync(),
        ["owns"] => await OwnsAsync() ? 1 : 0,
        ["rate", string count, string seconds] =>
            await callers.RateAsync(Number(count), TimeSpan.FromSeconds(Number(seconds))),
        ["grants", string count] => await callers.GrantAsync(Number(count)),
        ["pause", string seconds] => await callers.LongestPauseAsync(TimeSpan.FromSeconds(Number(seconds))),
        _ => throw new FormatException($"There is no command '{line}'."),
    };
    Console.WriteLine(answer.ToString(CultureInfo.InvariantCulture));
}

return 0;

Acquire LockOf(string name)
{
    if (args is ["advisory", string database])
    {
        var advisory = new PostgresDistributedLock(new PostgresAdvisoryLockKey(name, allowHashing: true), database);
        return async () => await advisory.AcquireAsync();
    }

    CoordLock mutex = host.Services.GetRequiredService<CoordDataSource>().CreateLock($"/locks/{name}");
    return async () => await mutex.AcquireAsync();
}

async Task<int> HoldAsync()
{
    // This waits for the first connection, which a lock does only for a few seconds.
    await host.Services.GetRequiredService<CoordDataSource>().WatchAsync().FirstAsync();
    await LockOf($"held-{Environment.ProcessId}")();
    return 1;
}

async Task<bool> OwnsAsync()
{
    HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
    return health.Entries.Values.Single().Data.GetValueOrDefault("isOwner") is true;
}

static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
