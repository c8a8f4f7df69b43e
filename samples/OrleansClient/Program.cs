// An application that has nothing but an Orleans client: configuration, naming, watching and a lock, without a socket
// to the gateway for ZooKeeper's clients. In three shells:
//
//     ./coord up --nodes 3
//     dotnet run --project samples/OrleansClient -- localhost:2888,localhost:2889,localhost:2890 data/ensemble.key ann
//     dotnet run --project samples/OrleansClient -- localhost:2888,localhost:2889,localhost:2890 data/ensemble.key bob
//
// The first two arguments are the members and their key, which the silos log at their start (event 416). Ann
// and Bob take turns at a lock. Change the znode /samples/orleans/greeting with any client: both print it. Kill a silo:
// both go on. Ctrl-C stops.
using System.Globalization;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Recipes;

if (args.Length is < 3 or > 4)
{
    Console.Error.WriteLine("usage: OrleansClient MEMBERS KEYFILE NAME [MILLISECONDS]");
    return 2;
}

string name = args[2];
var work = TimeSpan.FromMilliseconds(args.Length > 3 ? int.Parse(args[3], CultureInfo.InvariantCulture) : 500);

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.Services.AddCoordGrainClient(options => options.SessionTimeout = TimeSpan.FromSeconds(10));
builder.UseOrleansClient(client => client.UseCoordCluster(members: args[0], keyFile: args[1]));
using IHost host = builder.Build();
await host.StartAsync();
var grains = host.Services.GetRequiredService<IGrainFactory>();
CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
Console.WriteLine($"{name}: process {Environment.ProcessId}; Ctrl-C stops");

foreach (string path in (string[])["", "/orleans", "/orleans/members", "/orleans/turns"])
{
    await grains.GetGrain<IZnodeGrain>("/samples" + path).EnsureAsync([]);
}

try
{
    await Task.WhenAll(ConfigureAsync(), TakeTurnsAsync());
}
catch (OperationCanceledException) when (stopping.IsCancellationRequested)
{
    Console.WriteLine($"{name}: stopped");
}

await host.StopAsync();
return 0;

async Task ConfigureAsync()
{
    IZnodeGrain greeting = grains.GetGrain<IZnodeGrain>("/samples/orleans/greeting");
    await greeting.EnsureAsync("hello"u8.ToArray());
    while (true)
    {
        ZnodeValue value = await greeting.GetAsync();
        Console.WriteLine($"{name}: the greeting is {Encoding.UTF8.GetString(value.Data)}");
        try
        {
            await foreach (ZnodeChange change in greeting.WatchAsync(since: value.Zxid, cancellationToken: stopping))
            {
                if (change.Type == WatchEventType.NodeDataChanged)
                {
                    value = await greeting.GetAsync(atLeast: change.Zxid);
                    Console.WriteLine($"{name}: the greeting is {Encoding.UTF8.GetString(value.Data)}");
                }
            }
        }
        catch (ZnodeHistoryLostException)
        {
            // The client was cut off for so long that the server no longer has all changes. Read again, and watch from
            // there.
        }
    }
}

async Task TakeTurnsAsync()
{
    CoordDataSource sessions = host.Services.GetRequiredService<CoordDataSource>();
    while (true)
    {
        // A lost session does not come back, so each round of this loop takes the current one.
        CoordClient session = await sessions.GetAsync(stopping);
        try
        {
            string self = $"/samples/orleans/members/{name}-{Environment.ProcessId}";
            await session.TryCreateAsync(self, default, CreateMode.Ephemeral, stopping);
            ZnodeNames members = await grains.GetGrain<IZnodeGrain>("/samples/orleans/members").GetEphemeralsAsync();
            Console.WriteLine($"{name}: here are {string.Join(", ", members.Names.Order())}");
            var mutex = new CoordLock(session, "/samples/orleans/lock", new CoordLockOptions { Identifier = name });
            while (true)
            {
                await using CoordHandle handle = await mutex.AcquireAsync(stopping);
                await handle.CreateGuardedTransaction()
                    .Create($"/samples/orleans/turns/{name}-", default, CreateMode.PersistentSequential)
                    .CommitAsync(stopping);
                Console.WriteLine($"{name}: has its turn, token {handle.FencingToken}");
                await Task.Delay(work, stopping);
            }
        }
        catch (CoordException e) when (e is SessionLostException or TransactionFailedException)
        {
            Console.WriteLine($"{name}: the lock or the session was lost; going on");
        }
    }
}
