using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Clustering;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Jute;
using Orleans.GrainDirectory;
using Orleans.Messaging;
using Orleans.Runtime.Hosting;

namespace Orleans.Hosting;

/// <summary>
/// Keeps the membership and the grain directory of any Orleans application in Orleans.Coord or ZooKeeper.
/// </summary>
public static class CoordClusteringExtensions
{
    // The time-out after which a killed silo is noticed, unless the shortest one that the ensemble grants is longer.
    private static readonly TimeSpan _presence = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Keeps the silos' membership in the znode <c>/orleans/CLUSTER/silos</c> of an ensemble, below the connection
    /// string's root if it has one. Do not use it for the silos of that ensemble itself, because they would need it to
    /// start. A killed silo is declared dead once its session has ended. The ensemble's <c>MinSessionTimeoutMs</c>
    /// decides how soon that is.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder UseCoordClustering(this ISiloBuilder silo, Action<CoordClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return silo.UseCoordClustering((_, options) => configure(options));
    }

    internal static ISiloBuilder UseCoordClustering(
        this ISiloBuilder silo, Action<IServiceProvider, CoordClientOptions> configure)
    {
        AddTable(silo.Services, configure);
        silo.Services.AddSingleton<IMembershipTable, StoredMembershipTable>();
        silo.Services.TryAddSingleton<Liveness>();
        silo.Services.AddEnsembleSession(typeof(SiloPresence), (provider, options) =>
        {
            configure(provider, options);
            options.SessionTimeout = _presence;
            // The connection string may be the application's, with a grace that suits its longer sessions.
            options.DisconnectGrace = options.DisconnectGrace < _presence ? options.DisconnectGrace : TimeSpan.Zero;
        });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new SiloPresence(
            provider.GetRequiredKeyedService<CoordDataSource>(typeof(SiloPresence)).UsingReserve(ReserveLevel.Cluster),
            PresentPath(provider),
            provider.GetRequiredService<ISiloTableStore>(),
            provider.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            provider.GetRequiredService<IClusterMembershipService>(),
            provider.GetRequiredService<Liveness>(),
            provider.GetRequiredService<ILogger<SiloPresence>>()));
        return silo;
    }

    /// <summary>Finds the silos whose membership is kept in an ensemble.</summary>
    /// <param name="client">The Orleans client under construction.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static IClientBuilder UseCoordClustering(this IClientBuilder client, Action<CoordClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return client.UseCoordClustering((_, options) => configure(options));
    }

    internal static IClientBuilder UseCoordClustering(
        this IClientBuilder client, Action<IServiceProvider, CoordClientOptions> configure)
    {
        AddTable(client.Services, configure);
        return client;
    }

    /// <summary>
    /// Keeps the addresses of all grains in an ensemble, below <c>/orleans/CLUSTER/directories/default</c>, except for
    /// grains whose attribute names another directory. A grain is registered once or not at all, and a look-up never
    /// returns an old address. Each costs one or two round trips. Orleans saves them for grains that it has called
    /// recently.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder UseCoordGrainDirectoryAsDefault(
        this ISiloBuilder silo, Action<CoordClientOptions> configure) =>
        silo.AddCoordGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, configure);

    /// <summary>
    /// Like <see cref="UseCoordGrainDirectoryAsDefault"/>, for the grains whose attribute names this directory,
    /// <c>[GrainDirectory("NAME")]</c>. It is below <c>/orleans/CLUSTER/directories/NAME</c>.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="name">The directory's name. It may contain any characters.</param>
    /// <param name="configure">Sets the servers, and other options of the client.</param>
    public static ISiloBuilder AddCoordGrainDirectory(
        this ISiloBuilder silo, string name, Action<CoordClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return silo.AddCoordGrainDirectory(name, (_, options) => configure(options));
    }

    internal static ISiloBuilder AddCoordGrainDirectory(
        this ISiloBuilder silo, string name, Action<IServiceProvider, CoordClientOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        silo.Services.AddEnsembleSession((typeof(ZnodeGrainDirectory), name), configure);
        return silo.AddGrainDirectory(name, (provider, key) => new ZnodeGrainDirectory(
            provider.GetRequiredKeyedService<CoordDataSource>((typeof(ZnodeGrainDirectory), key))
                .UsingReserve(ReserveLevel.Directory),
            $"{provider.GetClusterRoot()}/directories/{Uri.EscapeDataString(key)}"));
    }

    private static string PresentPath(IServiceProvider provider) => $"{provider.GetClusterRoot()}/present";

    private static void AddTable(
        IServiceCollection services, Action<IServiceProvider, CoordClientOptions> configure)
    {
        services.AddEnsembleSession(typeof(ZnodeSiloTable), configure);
        services.AddSingleton<ISiloTableStore>(provider => new ZnodeSiloTable(
            provider.GetRequiredKeyedService<CoordDataSource>(typeof(ZnodeSiloTable))
                .UsingReserve(ReserveLevel.Cluster),
            $"{provider.GetClusterRoot()}/silos",
            PresentPath(provider),
            provider.GetRequiredService<ILogger<ZnodeSiloTable>>()));
        services.AddSingleton<IGatewayListProvider, StoredGatewayList>();
    }
}
