using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using StackExchange.Redis;

namespace Orleans.Coord.InStore;

/// <summary>An application's silo, with the log in PostgreSQL or on the members' disks.</summary>
internal static class Silos
{
    public const string Usage =
        "store DATABASE REDIS PORT [CLIENT-PORT] | cluster MEMBERS KEY [ADDRESS FOLDER CLIENT-PORT]";

    private const string TimesToLive = "ExtendedTypes";

    /// <summary>A host that logs only errors, and leaves the standard output to the benchmark.</summary>
    public static HostApplicationBuilder NewHost()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.SetMinimumLevel(LogLevel.Error)
            .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        return builder;
    }

    /// <summary>Returns false if the arguments describe no silo.</summary>
    public static bool TryAdd(HostApplicationBuilder builder, string[] args)
    {
        switch (args)
        {
            case ["store", string database, string redis, string port, .. var clientPort]:
                builder.UseOrleans(silo => silo
                    .ConfigureEndpoints(IPAddress.Loopback, Number(port), gatewayPort: 0)
                    .UseRedisClustering(table => table.ConfigurationOptions = ConfigurationOptions.Parse(redis))
                    .AddAdoNetGrainStorage("coord", (AdoNetGrainStorageOptions store) =>
                        (store.Invariant, store.ConnectionString) = ("Npgsql", database))
                    .AddCoord(coord =>
                    {
                        (coord.GrainStorage, coord.Settings[TimesToLive]) = ("coord", "true");
                        coord.ClientPort = clientPort is [var one] ? Number(one) : null;
                    }));
                builder.Services.AddHealthChecks().AddCoordOwner();
                return true;
            case ["cluster", string members, string key, string address, string data, string port]:
                builder.UseOrleans(silo => silo.UseCoordCluster(cluster =>
                {
                    (cluster.Members, cluster.Key, cluster.Address) = (members, key, address);
                    (cluster.DataDirectory, cluster.ClientPort) = (data, Number(port));
                    cluster.Settings[TimesToLive] = "true";
                }));
                return true;
            case ["cluster", string members, string key]:
                builder.UseOrleans(silo =>
                    silo.UseCoordCluster(cluster => (cluster.Members, cluster.Key) = (members, key)));
                return true;
            default:
                return false;
        }
    }

    /// <summary>Whether this silo owns the log in the store.</summary>
    public static async Task<bool> OwnsAsync(IHost host)
    {
        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        return health.Entries.Values.Any(static check => check.Data.GetValueOrDefault("isOwner") is true);
    }

    public static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
