// An Orleans application that needs no other service: its own silos keep the membership and the grains' states.
//
//     dotnet run --project tests/OwnCluster            three silos on this machine; one of them is killed
//
// On several machines, with a key from `coord key new ensemble.key`:
//
//     OwnCluster silo   --members a,b,c --key ensemble.key --data /srv/own  on a, b and c
//     OwnCluster silo   --members a,b,c --key ensemble.key                  a further silo, which keeps no data
//     OwnCluster count  --members a,b,c --key ensemble.key                  a client that calls the counter
//     OwnCluster znodes --members a,b,c --key ensemble.key                  a client with a lock and a znode
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Recipes;
using OwnCluster;

if (args is not [("silo" or "count" or "znodes") and var role, .. var options])
{
    return await Demo.RunAsync();
}

// Started in the repository, it would otherwise read the appsettings.json of `coord up`.
HostApplicationBuilder builder = Host.CreateApplicationBuilder(
    new HostApplicationBuilderSettings { Args = options, ContentRootPath = AppContext.BaseDirectory });
builder.Logging.SetMinimumLevel(LogLevel.Warning);
ConfigurationManager given = builder.Configuration;
if (role == "silo")
{
    builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
    {
        cluster.Members = given["members"] ?? "";
        cluster.KeyFile = given["key"];
        cluster.DataDirectory = given["data"];

        // Optional: for several silos on one machine, for a new member, and for the command `coord`.
        cluster.Address = given["address"];
        cluster.Join = given.GetValue<bool>("join");
        cluster.ClientPort = given.GetValue<int?>("port");
        // Any other setting, such as --Coord:AdminPort 8080.
        foreach ((string name, string? value) in given.GetSection("Coord").AsEnumerable(makePathsRelative: true))
        {
            cluster.Settings[name] = value;
        }
    }));
}
else
{
    builder.UseOrleansClient(client => client.UseCoordCluster(given["members"] ?? "", given["key"] ?? ""));
}

using IHost host = builder.Build();
await host.StartAsync();
IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
if (role == "silo")
{
    Console.WriteLine("ready");
    await host.WaitForShutdownAsync();
    return 0;
}

if (role == "count")
{
    Console.WriteLine($"count {await grains.GetGrain<ICounter>("visits").AddAsync()}");
}
else
{
    await using CoordClient session = await host.Services.GetRequiredService<CoordDataSource>().GetAsync();
    await using CoordHandle held = await new CoordLock(session, "/sample/lock").AcquireAsync();
    IZnodeGrain znode = grains.GetGrain<IZnodeGrain>("/sample/visits");
    await znode.EnsureAsync([]);
    await znode.SetAsync("visited"u8.ToArray());
    Console.WriteLine($"version {(await znode.GetAsync()).Stat.Version}");
}

await host.StopAsync();
return 0;
