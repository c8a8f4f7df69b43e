using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Testing;

namespace Orleans.TestingHost;

/// <summary>Gives Orleans' test cluster what <c>UseCoordCluster</c> gives a real one.</summary>
public static class CoordTestClusterBuilderExtensions
{
    /// <summary>
    /// Gives the silos and the client a <see cref="CoordDataSource"/>, for singletons, jobs, leases and locks. The
    /// silos also get grain storage and reminders, unless they have their own. All of it is in one
    /// <see cref="CoordTestServer"/>, which is a service of each host, outlives any silo, and ends with the cluster.
    /// The application's calls of <c>UseCoordCluster</c> do nothing, so a test can share its configuration. If that
    /// calls <c>AddCoordClient</c>, call this after it.
    /// </summary>
    /// <param name="builder">The test cluster under construction.</param>
    public static InProcessTestClusterBuilder UseCoordTestServer(this InProcessTestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var shared = new SharedTestServer();
        builder.Options.SiloHostConfigurationDelegates.Insert(0, (_, host) => Mark(host.Services));
        builder.Options.ClientHostConfigurationDelegates.Insert(0, host => Mark(host.Services));
        return builder
            .ConfigureHost(host => AddClient(host.Services, shared.Server))
            .ConfigureSilo((_, silo) =>
                new DefaultProviders(options => options.ConnectionString = shared.Server.ConnectionString)
                    .AddTo(silo, CoordClusterProviders.GrainStorage | CoordClusterProviders.Reminders));

        // A host creates its first hosted service before its sessions, and so disposes it after them.
        void Mark(IServiceCollection services)
        {
            IHostedService use = shared.Use();
            services.AddSingleton(new TestClusterMark()).AddSingleton(shared.Server).AddSingleton(_ => use);
        }
    }

    private static void AddClient(IServiceCollection services, CoordTestServer server) => services
        .PostConfigure<CoordClientOptions>(options => options.ConnectionString = server.ConnectionString)
        .AddSingleton(provider =>
            server.CreateDataSource(options => options.LoggerFactory = provider.GetService<ILoggerFactory>()));
}
