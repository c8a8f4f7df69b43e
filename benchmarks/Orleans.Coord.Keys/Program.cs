// One host of benchmarks/keys. It answers each line of its input with a number:
//   add COUNT    adds keys until there are so many, or the tree is full; how many there are
//   zxid         the newest zxid, which counts the writes
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Keys;
using StackExchange.Redis;
using static Orleans.Coord.InStore.Silos;

HostApplicationBuilder builder = NewHost();
bool isPlain = args is [_, "postgres" or "client", _];
if (args is [_, "postgres", string database])
{
    builder.AddCoordPostgres(database, static coord => coord.Address = "127.0.0.1");
}
else if (args is [_, "client", string ensemble])
{
    builder.Services.AddCoordClient(coord => coord.ConnectionString = ensemble);
}
else if (args is [_, "service", string servers, string redis, string port])
{
    builder.Services.AddCoordClient(coord => coord.ConnectionString = servers);
    builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, Number(port), gatewayPort: 0)
        .UseRedisClustering(table => table.ConfigurationOptions = ConfigurationOptions.Parse(redis)));
}
else if (args is [] || !TryAdd(builder, args[1..]))
{
    Console.Error.WriteLine(
        $"usage: WITNESS-FOLDER, then postgres DATABASE | client SERVERS | service SERVERS REDIS PORT | {Usage}");
    return 2;
}

builder.Services.AddSingleton(_ => new Witness(Path.Combine(args[0], $"{Environment.ProcessId}")));
if (isPlain)
{
    builder.Services.AddCoordSingletonByKey<PlainPoller>(Poller.Name);
}
else
{
    builder.UseOrleans(static silo => silo.AddCoordSingletonByKey<Poller>());
}

using IHost host = builder.Build();
await host.StartAsync();
_ = host.WaitForShutdownAsync().ContinueWith(static _ => Environment.Exit(0), TaskScheduler.Default);
CoordDataSource source = host.Services.GetRequiredService<CoordDataSource>();
while (Console.ReadLine() is { } line)
{
    // This waits for the first connection, which other calls do only for a few seconds.
    CoordClient client = await source.WatchAsync().FirstAsync();
    await client.SyncAsync();
    Console.WriteLine(line.Split(' ') switch
    {
        ["add", string count] => await AddAsync(Number(count)),
        ["zxid"] => client.LastZxid,
        _ => throw new FormatException($"There is no command '{line}'."),
    });
}

return 0;

async Task<int> AddAsync(int count)
{
    CoordSingletons keys = host.Services.GetRequiredService<CoordSingletons>();
    int added = 0;
    try
    {
        await Parallel.ForAsync(
            0, count, new ParallelOptions { MaxDegreeOfParallelism = 32 },
            async (key, token) =>
            {
                await keys.AddAsync(Poller.Name, $"tenant-{key}", token);
                Interlocked.Increment(ref added);
            });
    }
    catch (CoordException e) when (e.Code == CoordErrorCode.SystemError)
    {
        Console.Error.WriteLine(e.Message);
    }

    return added;
}
