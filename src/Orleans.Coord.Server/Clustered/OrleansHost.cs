using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Server.Standalone;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// A replica in a silo of an Orleans cluster: its links to the other replicas, its place behind the grains, and the
/// roster that makes the cluster's silos members. The two kinds differ in who starts whom. <see cref="ProgramSilo"/>
/// starts Orleans, and starts it again if the cluster drops it. An application's Orleans starts
/// <see cref="EmbeddedSilo"/>.
/// <para>
/// With <c>Coord:Voters</c>, the replicas find each other in Orleans' membership. With <c>Coord:Cluster</c> it is the
/// other way round: they dial each other as on the standalone host, and Orleans finds its membership in their tree.
/// </para>
/// </summary>
/// <param name="settings">Checked settings.</param>
/// <param name="security">How the members authenticate each other.</param>
/// <param name="loggers">For links, storage and Orleans.</param>
internal abstract class OrleansHost(CoordSettings settings, PeerSecurity security, ILoggerFactory loggers) : ISiloHost
{
    private readonly CancellationTokenSource _replicaEnds = new();
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ReplicaHost? _replica;
    private SiloLinks? _links;
    private StandaloneHost? _rootGroup;
    private Roster? _roster;

    public abstract string Description { get; }

    public virtual string? Warning => Security.Warning;

    public bool AddsMembers => true;

    // A silo that is not among them waits until the leader adds it.
    public IReadOnlyList<ReplicaId> Voters => RootGroup?.Voters
        ?? (Settings.VoterIds.Contains(Settings.Replica) && !Settings.Join ? Settings.VoterIds : []);

    public PeerCounters? LinkCounters => _rootGroup?.LinkCounters ?? _links?.Counters;

    public virtual long? GrainLinkDrops => null;

    public long GrainRefusals => Replicas.Refusals.Count;

    public virtual bool? IsStorageAnswering => null;

    public virtual bool? IsInCluster => null;

    public virtual Task Started => Task.CompletedTask;

    public Task<Exception> Failure => _failure.Task;

    protected CoordSettings Settings { get; } = settings;

    protected PeerSecurity Security { get; } = security;

    protected ILoggerFactory Loggers { get; } = loggers;

    protected ILogger Logger { get; } = loggers.CreateLogger("Orleans.Coord.Silo");

    /// <summary>This silo's replica, once the grains may use it.</summary>
    protected ReplicaHost? Replica => _replica;

    /// <summary>Where the grains find the replica.</summary>
    protected abstract LocalReplicas Replicas { get; }

    /// <summary>Orleans' address and its ports for silos and for clients.</summary>
    protected abstract (IPAddress Address, int SiloPort, int GatewayPort) Endpoints { get; }

    /// <summary>The port for ZooKeeper clients; 0 if there is none, or if it is not known yet.</summary>
    protected abstract int ClientPort { get; }

    /// <summary>The port for other replicas; 0 without one.</summary>
    protected int LinkPort => _links?.Port ?? 0;

    /// <summary>The group's feature level; 0 while there is no replica. Any thread may ask.</summary>
    protected byte FeatureLevel => _replica?.Pump.FeatureLevel ?? 0;

    // Made late, because the settings get their members from a ClusterSeat.
    private StandaloneHost? RootGroup => Settings.HasCluster
        ? _rootGroup ??= new StandaloneHost(Settings, Loggers, SiloLinks.NameOf(Settings.ClusterId))
        : null;

    /// <summary>The grains' view of this silo's replicas, still empty.</summary>
    public static LocalReplicas NewReplicas(CoordSettings settings, int linkPort, GrainRefusals? refusals = null) =>
        new(settings.Replica)
        {
            MaxFrameBytes = settings.MaxFrameBytes,
            MaxUnreadBytes = settings.MaxUnsentBytes,
            LinkPort = linkPort,
            Refusals = refusals ?? new(),
        };

    public bool? IsLinkedTo(ReplicaId member) => _rootGroup?.IsLinkedTo(member) ?? _links?.IsLinkedTo(member);

    public ReplicaOptions Complete(ReplicaOptions options) =>
        RootGroup?.Complete(options) ?? Security.AddLogin(options);

    public virtual Task<ReplicaStorage?> OpenStorageAsync() => Task.FromResult<ReplicaStorage?>(null);

    public virtual IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning) =>
        Settings.IsGrouped
            ? _links = SiloLinks.Listen(Settings, Security, replica, memory, beginning, Loggers)
            : RootGroup?.OpenLinks(replica, memory, beginning);

    public virtual void Prepare()
    {
    }

    public virtual Task StartAsync(ReplicaHost replica) => _rootGroup?.StartAsync(replica) ?? Task.CompletedTask;

    public virtual async ValueTask StopAsync()
    {
        await EndGrainCallsAsync();
        await StopRosterAsync();
        await (_rootGroup?.StopAsync() ?? default);
    }

    public virtual async ValueTask DisposeAsync()
    {
        await (Interlocked.Exchange(ref _links, null)?.DisposeAsync() ?? default);
        await (_rootGroup?.DisposeAsync() ?? default);
        GC.SuppressFinalize(this);
    }

    /// <summary>Lets the grains use the replica.</summary>
    /// <param name="replica">This silo's replica.</param>
    /// <param name="admission">Judges the members that call its grain; null if members use sockets.</param>
    protected void Publish(ReplicaHost replica, PeerAdmission? admission = null)
    {
        _replica = replica;
        LocalReplica local = admission?.Guard(Replicas.OwnId, replica.Pump)
            ?? new LocalReplica(Replicas.OwnId, replica.Pump, replica.Pump, static (_, _) => false);
        Replicas.Add(local with
        {
            LargeBuffers = LargeBuffers.Shared,
            Describe = Describe,
            Founders = Beginning.TextOf(replica.Founders),
            ExpectedFounders = Settings.VoterIds,
            Failed = _replicaEnds.Token,
        });
    }

    /// <summary>Dials the replicas of the silos in Orleans' membership. The silo need not have joined yet.</summary>
    protected void FollowMembership(IServiceProvider silo) => _links?.Follow(silo.GetRequiredService<ReplicaSilos>());

    /// <summary>Begins to match the members to the silos of the cluster that this one has joined.</summary>
    protected void StartRoster(IServiceProvider silo) =>
        _roster ??= Settings.HasCluster
            ? null
            : Roster.Start(silo, _replica!, Settings.VoterIds, Settings.LongestAbsence, Loggers);

    protected ValueTask StopRosterAsync() => Interlocked.Exchange(ref _roster, null)?.DisposeAsync() ?? default;

    /// <summary>Fails the running grain calls. Orleans would wait for them, and the replica answers no more.</summary>
    protected Task EndGrainCallsAsync() => _replicaEnds.CancelAsync();

    protected void Fail(Exception reason) => _failure.TrySetResult(reason);

    // This member's line in /zookeeper/config. Replicas find each other by id, so Orleans' ports only inform operators.
    // Clients such as Curator connect to the address after the semicolon, so it is never a wildcard.
    private string Describe()
    {
        (IPAddress address, int siloPort, int gatewayPort) = Endpoints;
        IPAddress listening = ListenAddress.Parse(Settings).Address;
        IPAddress forClients = ListenAddress.IsWildcard(listening) ? address : listening;
        string clients = ClientPort == 0 ? "" : ";" + new IPEndPoint(forClients, ClientPort);
        var silo = new IPEndPoint(address, siloPort);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"server.{Settings.ReplicaId}={silo}:{Math.Max(1, gatewayPort)}:observer{clients}");
    }
}
