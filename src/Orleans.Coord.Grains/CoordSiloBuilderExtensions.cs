using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Znodes;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Hosting;
using Orleans.Runtime.Placement;

namespace Orleans.Coord.Grains;

/// <summary>Adds the grains of Orleans.Coord to an Orleans silo.</summary>
public static class CoordSiloBuilderExtensions
{
    /// <summary>
    /// Adds the grains of the replicas that this silo runs, and names the silo after its own replica.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="replicas">The replicas. The host adds them.</param>
    /// <param name="homes">Where a replica may run while its own silo is gone.</param>
    public static ISiloBuilder AddCoordGrains(
        this ISiloBuilder silo, LocalReplicas replicas, ReplicaHomes homes = ReplicaHomes.OwnSilo)
    {
        ArgumentNullException.ThrowIfNull(replicas);
        return silo.AddGrainsOnly(replicas, homes).NameAfter(replicas);
    }

    /// <summary>Adds the grains, and leaves the silo's name alone.</summary>
    internal static ISiloBuilder AddGrainsOnly(this ISiloBuilder silo, LocalReplicas replicas, ReplicaHomes homes)
    {
        silo.AddPlacementDirector<PinnedPlacement, PinnedPlacementDirector>();
        silo.AddPlacementDirector<AddressedPlacement, AddressedPlacementDirector>();
        silo.AddPlacementDirector<MemberPlacement, MemberPlacementDirector>();
        silo.Services.AddSingleton<IPlacementStrategyResolver, MemberPlacementResolver>().AddSingleton<MemberHomes>();
        silo.AddGrainDirectory(
            EchoDirectory.Name, (services, _) => new EchoDirectory(services.GetRequiredService<MemberHomes>()));
        silo.Services.AddSingleton<IGrainDirectoryResolver, EchoDirectory>();
        silo.Services.AddSingleton(services =>
        {
            replicas.Refusals.Logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo");
            return replicas;
        });
        silo.Services.AddSingleton(services => new ReplicaSilos(
            services.GetRequiredService<IClusterMembershipService>(), homes) { Own = replicas });
        silo.Services.AddSingleton<CallerSessions>();
        silo.AddIncomingGrainCallFilter<CallGuard>();
        // First, so that it comes before the filter that makes spans.
        silo.Services.Insert(0, ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, UntracedCalls>());
        var connections = new SiloConnections();
        silo.Services.AddSingleton(connections);
        silo.Services.PostConfigure<SiloConnectionOptions>(connections.Watch);
        var clients = new GatewayConnections();
        silo.Services.AddSingleton(clients);
        // First, so that it comes before any TLS.
        silo.Services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<SiloConnectionOptions>>(
            new ConfigureOptions<SiloConnectionOptions>(
                options => options.ConfigureGatewayInboundConnection(clients.WatchInbound))));
        return silo;
    }

    /// <summary>
    /// Names the silo after its own replica, except beside <c>UseKubernetesHosting</c>, which declares a silo dead
    /// unless it has its pod's name.
    /// </summary>
    internal static ISiloBuilder NameAfter(this ISiloBuilder silo, LocalReplicas replicas)
    {
        silo.Services.PostConfigure<SiloOptions>(options =>
        {
            replicas.KeepsSiloName = silo.Services.Any(static service => !service.IsKeyedService
                && service.ImplementationType?.Namespace == "Orleans.Hosting.Kubernetes");
            if (!replicas.KeepsSiloName)
            {
                options.SiloName = ReplicaSilos.NameOf(replicas.OwnId, replicas.LinkPort);
            }
        });
        return silo;
    }

    /// <summary>
    /// Declares a silo dead once it has not answered for about eight seconds. It does not do so sooner, because a busy
    /// machine can stall for seconds, and an evicted silo has to start again. Nothing waits for this: the consensus
    /// group elects another leader by itself within a second. Only replicas that may run on any silo do wait, so with
    /// them it takes about five seconds.
    /// </summary>
    public static ISiloBuilder UseCoordMembershipTimings(
        this ISiloBuilder silo, ReplicaHomes homes = ReplicaHomes.OwnSilo)
    {
        silo.Configure<ClusterMembershipOptions>(options =>
        {
            MembershipTimings.Set(options, MembershipTimings.ProbeOf(homes));
            options.MaxProbeTimeout = options.ProbeTimeout;
            options.DeathVoteExpirationTimeout = TimeSpan.FromSeconds(30);
        });
        // Nothing here is placed by load, so silos need not tell each other about it every second.
        silo.Configure<DeploymentLoadPublisherOptions>(
            options => options.DeploymentLoadPublisherRefreshTime = TimeSpan.FromMinutes(5));
        return silo.Configure<ConnectionOptions>(MembershipTimings.Set)
            .Configure<SiloMessagingOptions>(static options => options.SystemResponseTimeout = TimeSpan.FromSeconds(5));
    }
}
