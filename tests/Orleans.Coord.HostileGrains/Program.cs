// An Orleans client that makes trouble, for the interop tests.
//
//     HostileGrains CLUSTER SECONDS [ATTACK...]
//
// CLUSTER is where the silos find each other: a folder, or a connection string for PostgreSQL. Prints for each attack
// how its calls ended. The exit code is the number of attacks that got an answer which does not tell what was wrong.
// WellBehaved, SteadyReads and SteadyLists are not attacks, but ordinary clients.
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.HostileGrains;

async Task<IHost> ConnectAsync(Action<IClientBuilder>? configure = null)
{
    HostApplicationBuilder builder = Host.CreateApplicationBuilder();
    builder.Logging.SetMinimumLevel(LogLevel.Critical);
    builder.UseOrleansClient(client => client
        .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "coord"));
    builder.UseOrleansClient(client => _ = Directory.Exists(args[0])
        ? client.UseFileClustering(args[0])
        : client.UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = ("Npgsql", args[0])));
    builder.UseOrleansClient(configure ?? (_ => { }));
    IHost host = builder.Build();
    await host.StartAsync();
    return host;
}

using IHost host = await ConnectAsync();
IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
var time = TimeSpan.FromSeconds(double.Parse(args[1], CultureInfo.InvariantCulture));
var attacks = new Attacks(grains, time);
var deaf = new DeafClients(grains, ConnectAsync);
Func<Task<Tally>>[] all =
[
    attacks.Arguments, attacks.Batches, attacks.Flood, attacks.LargeWrites, attacks.LargeLists, attacks.Subtrees,
    attacks.LargeReads, attacks.Keys, attacks.Watches, attacks.Sessions, attacks.Credentials,
    attacks.Management, deaf.NotReading, deaf.NotReadingSmall, new Forger(host.Services, time).Forgeries,
    // This comes last, because the silo disconnects the client.
    attacks.Replicas,
];
if (args.Contains(nameof(Neighbour.WellBehaved)) || args[^1].StartsWith("Steady", StringComparison.Ordinal))
{
    var neighbour = new Neighbour(grains, time, () => ConnectAsync());
    all = [neighbour.WellBehaved, neighbour.SteadyReads, neighbour.SteadyLists];
}
else if (args.Contains(nameof(Forger.ExpiredCalls)))
{
    all = [new Forger(host.Services, time).ExpiredCalls];
}
else if (args[^1].StartsWith("Hoarded", StringComparison.Ordinal))
{
    all = new Hoarder(host.Services, time).All;
}
else if (args[^1].StartsWith("Leaked", StringComparison.Ordinal))
{
    // Each of these needs a fresh silo.
    var leaks = new Leaks(grains, ConnectAsync);
    all = [leaks.LeakedGrains, leaks.LeakedStreams, leaks.LeakedCredentials, leaks.LeakedSessions, leaks.LeakedPaths];
}

int unclear = 0;
foreach (Func<Task<Tally>> attack in all.Where(each => args.Length == 2 || args.Contains(each.Method.Name)))
{
    var watch = Stopwatch.StartNew();
    Tally tally = await attack();
    Console.WriteLine($"{attack.Method.Name}: {tally} in {watch.ElapsedMilliseconds} ms");
    if (tally.Unclear is { } text)
    {
        Console.WriteLine(text);
        unclear++;
    }
}

await host.StopAsync();
return unclear;
