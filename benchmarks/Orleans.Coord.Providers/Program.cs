// One silo of benchmarks/providers. It prints "ready", and then runs one load for each line of its input:
// "activate CALLERS SECONDS" or "write CALLERS SECONDS". It answers with the calls per second.
using System.Diagnostics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Providers;
using StackExchange.Redis;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Logging.SetMinimumLevel(LogLevel.Error)
    .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
switch (args)
{
    case ["coord", string members, string key, string address, string data]:
        builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
            (cluster.Members, cluster.Key, cluster.Address, cluster.DataDirectory) = (members, key, address, data)));
        break;
    case ["redis", string server, string port]:
        var redis = ConfigurationOptions.Parse(server);
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, Number(port), gatewayPort: 0)
            .UseRedisClustering(options => options.ConfigurationOptions = redis)
            .UseRedisGrainDirectoryAsDefault(options => options.ConfigurationOptions = redis)
            .AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = redis));
        break;
    default:
        Console.Error.WriteLine("usage: coord MEMBERS KEY ADDRESS FOLDER | redis HOST:PORT SILO-PORT");
        return 2;
}

using IHost host = builder.Build();
await host.StartAsync();
IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
Console.WriteLine("ready");
while (Console.ReadLine()?.Split(' ') is [string load, string callers, string seconds])
{
    var clock = Stopwatch.StartNew();
    var duration = TimeSpan.FromSeconds(Number(seconds));
    long[] calls = await Task.WhenAll(Enumerable.Range(0, Number(callers)).Select(async _ =>
    {
        long done = 0;
        while (clock.Elapsed < duration)
        {
            // A writer moves on now and then, so that a single one meets grains on all silos.
            ICounter grain = grains.GetGrain<ICounter>(Guid.NewGuid());
            for (int left = load == "write" ? 100 : 1; left > 0 && clock.Elapsed < duration; left--, done++)
            {
                await (load == "write" ? grain.AddAsync() : grain.GetAsync());
            }
        }

        return done;
    }));
    Console.WriteLine((calls.Sum() / clock.Elapsed.TotalSeconds).ToString("F0", CultureInfo.InvariantCulture));
}

return 0;

static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
