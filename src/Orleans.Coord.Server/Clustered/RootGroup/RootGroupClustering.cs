using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Sessions;
using Orleans.Messaging;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Keeps what an Orleans cluster needs in the tree of its own members, below <c>/zookeeper/orleans</c>. It uses the
/// same providers as an application with an outside ensemble. Their sessions go to this silo's own replica, or to the
/// ports for members, so they need no port for clients and no running Orleans. The key protects Orleans' two ports too.
/// </summary>
/// <param name="ports">Reaches the members.</param>
/// <param name="members">Their ports for members.</param>
/// <param name="prefersFirst">Whether the first address is this silo's own replica.</param>
internal sealed partial class RootGroupClustering(
    MemberPorts ports, IReadOnlyList<ClusterEntry> members, bool prefersFirst)
{
    /// <summary>ZooKeeper keeps this folder for itself, so no application's znode has the same path.</summary>
    public const string Root = "/zookeeper";

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);

    // Null in a silo without a replica, and in an Orleans client.
    private volatile LocalReplicas? _own;

    // That of the present Orleans silo. The program makes another one when it rejoins its cluster.
    private volatile OwnSessions? _sessions;

    // Holders of the key may change namespaces.
    private CatalogAccess Access => new(options => Configure(options, Permissions.Read, root: ""));

    /// <summary>Lets the sessions of a member's silo use its own replica, without a socket.</summary>
    public void Prefer(LocalReplicas own) => _own = own;

    /// <summary>Gives a silo TLS at its two ports.</summary>
    public void ProtectPorts(ISiloBuilder silo)
    {
        var tls = new OrleansTls(ports.Certificates);
        tls.ProtectSilos(silo.Services);
        tls.ProtectGateway(silo.Services);
    }

    /// <summary>Gives a silo its membership and its lifelines. Call <see cref="ProtectPorts"/> first.</summary>
    public void AddMembership(ISiloBuilder silo)
    {
        // Anybody may see the silos, as in /zookeeper/config. Only holders of the key change them.
        silo.UseCoordClustering(options => Configure(options, Permissions.Read));
        silo.Services.AddSingleton(provider =>
        {
            CancellationToken stopping = StoppingOf(provider);
            return new LivenessTable.RootGroup(
                () => UntilServedAsync(provider, stopping),
                provider.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.ProbeTimeout, stopping);
        });
        AddLifelines(silo);
    }

    /// <summary>
    /// Gives a silo reminders, a grain directory and grain storage, which only holders of the key see.
    /// </summary>
    public DefaultProviders AddProviders(ISiloBuilder silo, CoordClusterOptions cluster)
    {
        var providers = new DefaultProviders(options => Configure(options, Permissions.None));
        providers.AddTo(silo, cluster.Providers);
        silo.Services.AddSingleton(
            all => all.GetService<DevelopmentSilo>() is null ? Access : Access with { Members = 1 });
        StartStep.Add(silo, ServiceLifecycleStage.RuntimeInitialize, async (services, _, cancelled) =>
        {
            // The table of silos waits in the same way, but in a stage that is too late to refuse a wrong key.
            await UntilServedAsync(services, cancelled);
            var connection = new CoordClientOptions();
            Configure(connection, Permissions.None, root: "");
            string serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
            await new LeftBehindData(serviceId, providers.UsedBy(services), cluster).RefuseAsync(connection, cancelled);
        });
        return providers;
    }

    /// <summary>Lets an Orleans client find the silos in the tree.</summary>
    public void AddGateways(IClientBuilder client)
    {
        client.UseCoordClustering(options => Configure(options, Permissions.Read));
        ServiceDescriptor stored = client.Services.Last(static one => one.ServiceType == typeof(IGatewayListProvider));
        client.Services.Remove(stored);
        client.Services.AddSingleton<IGatewayListProvider>(provider => new Gateways(
            (IGatewayListProvider)ActivatorUtilities.CreateInstance(provider, stored.ImplementationType!),
            () => RequireKeyAsync(StoppingOf(provider))));
    }

    /// <summary>Lets an Orleans client connect to the silos with TLS, and change namespaces.</summary>
    public void AddKey(IClientBuilder client)
    {
        client.Services.AddSingleton(Access);
        OrleansClientConnections.Add(
            client.Services, connection => new OrleansTls(ports.Certificates).Dial(connection));
    }

    private static CancellationToken StoppingOf(IServiceProvider provider) =>
        provider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;

    private void Configure(CoordClientOptions options, Permissions ofOthers, string root = Root)
    {
        ports.Configure(options, members.Select(static member => member.Address), root);
        options.ShuffleServers = !prefersFirst;
        options.OwnServerCallback = server =>
            _own is { } own && server.Port == members[0].Port && server.Host == members[0].Host
                ? new OwnReplicaTransport(own, own.Own, holdsKey: true)
                : null;
        options.DefaultAcl = [new Acl(ofOthers, "world", "anyone")];
        options.Owner = _sessions;
    }

    // After TLS, so that only holders of the key can end sessions.
    private void AddLifelines(ISiloBuilder silo)
    {
        OwnSessions sessions = _sessions = new();
        OrleansConnections.Add(silo.Services, OrleansLink.FromSilos, LifelineWatcher.Accept);
        silo.Services.AddSingleton<ISessionOwner>(sessions);
        silo.Services.AddSingleton(provider =>
        {
            var options = new CoordClientOptions();
            Configure(options, Permissions.Read);
            return ActivatorUtilities.CreateInstance<Lifelines>(
                provider, ports.Certificates, new CoordDataSource(options), sessions);
        });
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            static provider => provider.GetRequiredService<Lifelines>());
    }

    private async Task UntilServedAsync(IServiceProvider provider, CancellationToken cancelled)
    {
        ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Coord.Silo");
        for (string? told = null; ; await Task.Delay(_pause, cancelled))
        {
            // A silo with a replica has waited for that one. The others may take long to say that they are away.
            MemberAnswer[] answers = _own is null ? await RequireKeyAsync(cancelled) : [];
            if (answers.Any(static one => one.Member?.Config.Length > 0) || await OwnServesAsync(cancelled))
            {
                return;
            }

            string reasons = _own is null ? MemberPorts.TroublesOf(answers) : "its own member has no quorum";
            if (reasons != told && _own is null && answers.All(static one => one.Member is null))
            {
                NoMember(logger, reasons);
            }
            else if (reasons != told)
            {
                Waits(logger, reasons);
            }

            told = reasons;
        }
    }

    private async Task<bool> OwnServesAsync(CancellationToken cancelled) =>
        _own?.Find(_own.OwnId)?.Frontend is ReplicaPump pump
        && await pump.LookAsync(static replica => replica.CanServe).WaitAsync(cancelled);

    // A session would only report a time-out.
    private async Task<MemberAnswer[]> RequireKeyAsync(CancellationToken cancelled)
    {
        MemberAnswer[] answers = await ports.AskAsync(members, cancelled);
        return answers.All(static one => one.Member is null) && answers.Any(static one => one.HasOtherKey)
            ? throw new CoordServerException(MemberPorts.OtherKey(answers.Where(static one => one.HasOtherKey)).Message)
            : answers;
    }

    [LoggerMessage(
        525, LogLevel.Warning,
        "This silo waits for a majority of the cluster's members ({Reasons}). Start them, or "
        + "check the network to them")]
    private static partial void Waits(ILogger logger, string reasons);

    [LoggerMessage(
        1163, LogLevel.Warning,
        "This silo cannot start yet: it has no data directory, so it is no member, and no member answers ({Reasons}). "
        + "If it is meant to be one, set CoordClusterOptions.DataDirectory. Otherwise start the members, or check the "
        + "network to them")]
    private static partial void NoMember(ILogger logger, string reasons);

    private sealed class Gateways(IGatewayListProvider stored, Func<Task<MemberAnswer[]>> ask) : IGatewayListProvider
    {
        public TimeSpan MaxStaleness => stored.MaxStaleness;

        [Obsolete("Orleans no longer asks.")]
        public bool IsUpdatable => true;

        public async Task InitializeGatewayListProvider()
        {
            MemberAnswer[] answers = await ask();
            if (!answers.Any(static one => one.Member?.Config.Length > 0))
            {
                // Orleans' retry filters know this exception.
                throw new SiloUnavailableException(
                    $"No member of the cluster serves: {MemberPorts.TroublesOf(answers)}.");
            }
        }

        public async Task<IList<Uri>> GetGateways()
        {
            try
            {
                return await stored.GetGateways();
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
            {
                throw new SiloUnavailableException(
                    "The members know no silos with this client's ClusterId. Wait until a silo has started, or give "
                    + "the client the ClusterId of the silos.", e);
            }
        }
    }
}
