// A silo of an application that has its own clustering, in Redis, and keeps the log in its grain storage. With
// members=LIST it keeps the log on the silos' disks instead. It uses znode grains, a singleton, a job and a lock, and
// prints each thing that was acknowledged. tests/Orleans.Coord.Chaos and stores.py start it, disturb it,
// and check what it prints. With store=call it has AddCoordPostgres, and needs no Redis. Its singleton grains then run
// in an Orleans cluster of this one process, which nobody can declare dead.
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using ChaosApplication;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using StackExchange.Redis;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
ConfigurationManager given = builder.Configuration;
bool isIdle = given.GetValue<bool>("idle");
bool hasHolders = given.GetValue<bool>("holders");
string address = given["address"]!;
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Orleans.Coord", LogLevel.Information)
    .AddSimpleConsole(console => console.SingleLine = true);
string service = given["service"] ?? "chaos";
bool hasCall = given["store"] is "call" or "call-pgbouncer";
builder.UseOrleans(silo =>
{
    if (hasCall)
    {
        builder.AddCoordPostgres(given["connection"], coord =>
        {
            (coord.Name, coord.Address, coord.Port) = (service, address, given.GetValue<int>("port"));
            (coord.Settings["ClientAddress"], coord.Settings["ClientPort"]) = (address, given["clientPort"]);
            AddSettings(coord.Settings);
        });
        silo.UseLocalhostClustering(FreePort(), gatewayPort: 0, serviceId: service, clusterId: $"own-{given["silo"]}");
        silo.Services.AddHealthChecks().AddCoordOwner();
    }
    else if (given["members"] is { } members)
    {
        WithRedisClustering(silo).UseCoordCluster(coord =>
        {
            (coord.Members, coord.KeyFile, coord.DataDirectory) = (members, given["key"], given["data"]);
            (coord.KeepClustering, coord.ClientPort) = (true, given.GetValue<int>("clientPort"));
            AddSettings(coord.Settings);
        });
    }
    else
    {
        WithRedisClustering(silo).AddStore(given["store"]!, given["connection"]!, given.GetValue("deletes", false));
        silo.AddCoord(coord =>
        {
            coord.GrainStorage = Stores.Name;
            (coord.ClientAddress, coord.ClientPort) = (address, given.GetValue<int?>("clientPort"));
            AddSettings(coord.Settings);
        });
        silo.Services.AddHealthChecks().AddCoordOwner();
    }

    if (hasHolders)
    {
        Holders.AddInside(silo, given["silo"]!);
    }

    if (!isIdle)
    {
        silo.AddCoordSingleton<Importer>();
        silo.Services.AddCoordJob<Tick>("Tick", "* * * * * *");
    }
});
builder.Services.AddFailingStart(given);

using IDisposable? blocker = Mishaps.BlockPoolOnSignal(given);
using IHost host = builder.Build();
await host.StartAsync();
if (given.GetValue<int?>("healthPort") is { } healthPort)
{
    _ = Probes.ServeAsync(host.Services, new IPEndPoint(IPAddress.Parse(address), healthPort));
}

Console.WriteLine("ready");
CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
CoordDataSource coord = host.Services.GetRequiredService<CoordDataSource>();
_ = Holders.RunWithSharedSessionAsync(coord, given["silo"]!, stopping);
_ = hasHolders ? Holders.RunInsideAsync(builder.Services, host.Services, given["silo"]!, stopping) : null;
_ = Holders.RunCrowdAsync(builder.Services, host.Services, given["silo"]!, given.GetValue<int>("crowd"), stopping);
if (!isIdle)
{
    _ = Steered.RunAsync(host.Services, hasLedger: true, hasTenants: hasHolders);
    _ = CountAsync(
        "by-session", () => coord.Current.EnsurePathAsync("/by-session"),
        () => coord.Current.SetAsync("/by-session", default));
}

// With the call, the znode grains and the other silos are out of the application's reach.
if (!isIdle && !hasCall)
{
    // A new reference for each call, as the changelog asks for a rolling upgrade.
    IZnodeGrain Znode() => host.Services.GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>("/by-grain");
    _ = CountAsync("by-grain", () => Znode().EnsureAsync([]), () => Znode().SetAsync([]));
    _ = Census.RunAsync(host.Services.GetRequiredService<IClusterMembershipService>(), stopping);
}

await host.WaitForShutdownAsync();

static int FreePort()
{
    using var listener = new TcpListener(IPAddress.Loopback, 0);
    listener.Start();
    return ((IPEndPoint)listener.LocalEndpoint).Port;
}

ISiloBuilder WithRedisClustering(ISiloBuilder silo) => silo
    .Configure<ClusterOptions>(ids => (ids.ClusterId, ids.ServiceId) = (given["cluster"] ?? service, service))
    .ConfigureEndpoints(IPAddress.Parse(address), given.GetValue<int>("port"), gatewayPort: 0)
    .UseRedisClustering(redis => redis.ConfigurationOptions = ConfigurationOptions.Parse(given["clustering"]!));

void AddSettings(IDictionary<string, string?> settings)
{
    foreach ((string name, string? value) in given.GetSection("set").AsEnumerable(makePathsRelative: true)
        .Where(setting => setting.Value is not null))
    {
        settings[name] = value;
    }
}

// A znode's version counts its writes, so it shows one that is lost.
async Task CountAsync(string name, Func<Task> create, Func<Task<Stat>> write)
{
    var limit = TimeSpan.FromSeconds(5);
    for (bool exists = false; !stopping.IsCancellationRequested; await Task.Delay(300, CancellationToken.None))
    {
        try
        {
            if (!exists)
            {
                await create().WaitAsync(limit, CancellationToken.None);
                exists = true;
            }

            long begun = Stopwatch.GetTimestamp();
            Stat written = await write().WaitAsync(limit, CancellationToken.None);
            Facts.Print("grain-state", begun, name, written.Version, written.Mzxid);
        }
        catch (Exception e)
        {
            Console.WriteLine($"a call failed with {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}");
        }
    }
}
