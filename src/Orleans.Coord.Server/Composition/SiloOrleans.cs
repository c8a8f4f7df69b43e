using System.Globalization;
using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// The Orleans of a silo, as its replica sees it. Orleans makes its services before the silo has its id and its
/// replica, so those services find both here.
/// </summary>
/// <param name="description">What the silo is; its id need not be settled.</param>
/// <param name="replicas">Where the grains find the replica.</param>
internal abstract class SiloOrleans(SiloDescription description, LocalReplicas replicas) : IAsyncDisposable
{
    private readonly CancellationTokenSource _replicaEnds = new();
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile RunningSilo? _root;

    /// <summary>What the silo is. It has its id before Orleans starts.</summary>
    public SiloDescription Description { get; private set; } = description;

    /// <summary>The links of the root group.</summary>
    public MemberLinks Links { get; private set; } = new();

    /// <summary>Where the grains find the replica.</summary>
    public LocalReplicas Replicas { get; protected set; } = replicas;

    /// <summary>The replica of the root group; null until it runs.</summary>
    public ReplicaHost? Replica => _root?.Replica;

    /// <inheritdoc cref="ISiloHost.IsInCluster"/>
    public virtual bool? IsInCluster => null;

    /// <inheritdoc cref="SiloComposition.Started"/>
    public virtual Task Started => Task.CompletedTask;

    /// <summary>Completes if Orleans ends by itself, and the silo must end with it.</summary>
    public Task<Exception> Failure => _failure.Task;

    /// <summary>Orleans' address and its ports for silos and for clients.</summary>
    protected abstract (IPAddress Address, int SiloPort, int GatewayPort) Endpoints { get; }

    protected CoordSettings Settings => Description.Settings;

    /// <summary>The grains' view of a silo's replicas, still empty.</summary>
    public static LocalReplicas NewReplicas(CoordSettings settings, GrainRefusals? refusals = null) =>
        new(settings.Replica)
        {
            MaxFrameBytes = settings.MaxFrameBytes,
            MaxUnreadBytes = settings.MaxUnsentBytes,
            Refusals = refusals ?? new(),
        };

    /// <summary>Learns the silo's id, and its links.</summary>
    public void Attach(SiloDescription settled, MemberLinks links) =>
        (Description, Links, Replicas.OwnId) = (settled, links, settled.Settings.Replica);

    /// <summary>The links have their port. Begins what can be done while the replica reads its snapshot.</summary>
    public abstract void Prepare();

    /// <summary>Lets the grains use the replica.</summary>
    public void Publish(RunningSilo root)
    {
        _root = root;
        Replicas.Add(Links.Guard(Replicas.OwnId, root.Replica.Pump) with
        {
            LargeBuffers = LargeBuffers.Shared,
            Describe = Describe,
            Founders = Beginning.TextOf(root.Replica.Founders),
            ExpectedFounders = Settings.VoterIds,
            Failed = _replicaEnds.Token,
        });
    }

    /// <summary>The replica is linked to the others.</summary>
    public abstract void Start();

    /// <summary>
    /// The replica is about to end. This fails the running grain calls, because Orleans would wait for their answers.
    /// </summary>
    public virtual Task StopServingAsync() => _replicaEnds.CancelAsync();

    /// <summary>Stops Orleans, if the silo has started it.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return default;
    }

    protected void Fail(Exception reason) => _failure.TrySetResult(reason);

    // This member's line in /zookeeper/config. Replicas find each other by id, so Orleans' ports only inform operators.
    // Clients such as Curator connect to the address after the semicolon, so it is never a wildcard.
    private string Describe()
    {
        (IPAddress address, int siloPort, int gatewayPort) = Endpoints;
        IPAddress listening = ListenAddress.Parse(Settings).Address;
        IPAddress forClients = ListenAddress.IsWildcard(listening) ? address : listening;
        string clients = _root?.Gateway?.EndPoint.Port is > 0 and int port
            ? ";" + new IPEndPoint(forClients, port)
            : "";
        var silo = new IPEndPoint(address, siloPort);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"server.{Settings.ReplicaId}={silo}:{Math.Max(1, gatewayPort)}:observer{clients}");
    }
}
