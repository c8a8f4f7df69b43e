using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Holder;

/// <summary>
/// A silo for tenant_churn.py. It answers each line with its threads and the bytes of its heap. After
/// <c>churn OWN OTHER FROM TO</c> it first makes, uses and deletes tenants.
/// </summary>
internal static class TenantChurn
{
    private const int AtOnce = 4;

    public static async Task RunSiloAsync(string members, string key, string address, string folder, string port)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddCoordGrainClient(static options =>
            options.ConnectTimeout = options.OperationTimeout = TimeSpan.FromMinutes(3));
        using IHost host = builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
        {
            (cluster.Members, cluster.KeyFile, cluster.Address) = (members, key, address);
            (cluster.DataDirectory, cluster.ClientPort) = (folder, Number(port));
            cluster.Settings["NamespaceMemoryBytes"] = $"{256 << 20}";
        })).Build();
        await host.StartAsync();
        Console.WriteLine("ready");
        var namespaces = host.Services.GetRequiredService<CoordNamespaces>();
        await await Task.WhenAny(Task.Run(() => AnswerAsync(namespaces)), host.WaitForShutdownAsync());
    }

    private static async Task AnswerAsync(CoordNamespaces namespaces)
    {
        while (await Console.In.ReadLineAsync() is { } line)
        {
            if (line.Split(' ') is ["churn", var own, var other, var from, var to])
            {
                await Parallel.ForAsync(
                    Number(from), Number(to), new ParallelOptions { MaxDegreeOfParallelism = AtOnce },
                    async (number, _) => await LiveAsync(namespaces, $"{own}{number}", $"{other}{number}", number));
            }

            using var process = Process.GetCurrentProcess();
            Console.WriteLine($"{process.Threads.Count} {GC.GetTotalMemory(forceFullCollection: true)}");
        }
    }

    private static async Task LiveAsync(CoordNamespaces namespaces, string name, string neighbour, int number)
    {
        long token = 0;
        // Each tenth name returns.
        for (int life = number % 10 == 0 ? 2 : 1; life > 0; life--)
        {
            await namespaces.CreateIfAbsentAsync(name);
            await using (CoordHandle held = await new CoordLock(namespaces.GetDataSource(name), "/lock").AcquireAsync())
            {
                token = held.FencingToken > token ? held.FencingToken
                    : throw new InvalidOperationException($"{name}: token {held.FencingToken} follows {token}");
                await VisitAsync(namespaces.GetDataSource(neighbour));
            }

            await namespaces.DeleteAsync(name);
        }
    }

    // The other silo's tenant may not exist yet, or no longer. If it does, that silo deletes it under this session.
    private static async Task VisitAsync(CoordDataSource source)
    {
        try
        {
            await new CoordCounter(source, "/visits").IncrementAsync();
        }
        catch (CoordException e) when (e is SessionLostException or { Code: CoordErrorCode.ConnectionLoss }
            || e.Message.Contains("no such namespace", StringComparison.Ordinal))
        {
            // All that matters is that it ends, and leaves nothing behind.
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
