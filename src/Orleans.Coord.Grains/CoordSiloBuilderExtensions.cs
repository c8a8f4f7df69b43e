using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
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
    /// <summary>Adds the grains of the replicas that this silo runs. The host adds those replicas.</summary>
    public static ISiloBuilder AddCoordGrains(this ISiloBuilder silo, LocalReplicas replicas)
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
            services.GetRequiredService<IClusterMembershipService>(), replicas));
        silo.Services.AddSingleton<CallerSessions>();
        silo.AddIncomingGrainCallFilter<CallGuard>();
        // First, so that it comes before the filter that makes spans.
        silo.Services.Insert(0, ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, UntracedCalls>());
        var connections = new SiloConnections();
        silo.Services.AddSingleton(connections);
        OrleansConnections.AddLast(silo.Services, OrleansLink.FromSilos, connections.Watch);
        OrleansConnections.AddLast(silo.Services, OrleansLink.ToSilos, connections.Watch);
        var clients = new GatewayConnections();
        silo.Services.AddSingleton(clients);
        // First, so that it comes before any TLS.
        OrleansConnections.AddFirst(silo.Services, OrleansLink.FromClients, clients.WatchInbound);
        return silo;
    }

    /// <summary>Names the silo after its own replica, so that other silos need not ask for its id.</summary>
    internal static ISiloBuilder NameAfter(this ISiloBuilder silo, LocalReplicas replicas)
    {
        replicas.NamesSilo = true;
        silo.Services.PostConfigure<SiloOptions>(options => options.SiloName = ReplicaSilos.NameOf(replicas.OwnId));
        return silo;
    }

    /// <summary>
    /// Declares a silo dead once it has not answered for about eight seconds. It does not do so sooner, because a busy
    /// machine can stall for seconds, and an evicted silo has to start again. Nothing waits for this: the consensus
    /// group elects another leader by itself within a second.
    /// </summary>
    public static ISiloBuilder UseCoordMembershipTimings(this ISiloBuilder silo)
    {
        silo.Configure<ClusterMembershipOptions>(options =>
        {
            MembershipTimings.Set(options);
            MembershipTimings.LimitProbes(options);
            options.DeathVoteExpirationTimeout = TimeSpan.FromSeconds(30);
        });
        // Nothing here is placed by load, so silos need not tell each other about it every second.
        silo.Configure<DeploymentLoadPublisherOptions>(
            options => options.DeploymentLoadPublisherRefreshTime = TimeSpan.FromMinutes(5));
        return silo.Configure<ConnectionOptions>(MembershipTimings.Set)
            .Configure<SiloMessagingOptions>(static options => options.SystemResponseTimeout = TimeSpan.FromSeconds(5));
    }
}
