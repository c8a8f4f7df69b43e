using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Hosting;
using Orleans.TestingHost;

namespace Orleans.Coord.Server.Tests;

/// <summary>Members with disks in Orleans' test cluster, which keeps its own clustering.</summary>
internal static class KeptClustering
{
    /// <param name="folder">Gets a data directory for each silo, named after its id.</param>
    /// <param name="silos">How many members there are.</param>
    /// <param name="configure">Changes each silo's options.</param>
    /// <param name="more">Adds to each silo first.</param>
    /// <param name="log">Gets the silos' lines.</param>
    public static async Task<InProcessTestCluster> StartAsync(
        string folder, short silos, Action<CoordClusterOptions>? configure = null, Action<ISiloBuilder>? more = null,
        TestLog? log = null)
    {
        string key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        string[] members = [.. FreePorts.Find(silos).Select(static port => $"127.0.0.1:{port}")];
        int started = 0;
        var builder = new InProcessTestClusterBuilder(silos);
        builder.ConfigureSilo((_, silo) =>
        {
            // Under TLS, the test cluster's connections in memory never finish closing, and a stop waits for them.
            silo.Services.PostConfigure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(3));
            more?.Invoke(silo);
            silo.UseCoordCluster(options =>
            {
                int id = Interlocked.Increment(ref started);
                Connect(options);
                (options.Address, options.DataDirectory) = (members[id - 1], Path.Combine(folder, $"{id}"));
                options.ClientPort = 0;
                // On a busy machine a leader may be silent for longer than the default allows.
                options.Settings["ElectionTimeoutMs"] = "2000";
                configure?.Invoke(options);
            });
            if (log is not null)
            {
                silo.Services.AddSingleton<ILoggerFactory>(log);
            }
        });
        builder.ConfigureClient(client => client.UseCoordCluster(Connect));
        InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;

        void Connect(CoordClusterOptions options) =>
            (options.Members, options.Key, options.KeepClustering) = (string.Join(',', members), key, true);
    }
}
