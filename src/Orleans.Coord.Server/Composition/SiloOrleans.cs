using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// The Orleans of a silo: the program's own, or an application's. Orleans makes its services before the silo has its id
/// and its replica, so those services find both here.
/// </summary>
/// <param name="description">What the silo is; its id need not be settled.</param>
/// <param name="replicas">Where the grains find the replica.</param>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "The source has no timer.")]
internal abstract class SiloOrleans(SiloDescription description, LocalReplicas replicas)
{
    private readonly CancellationTokenSource _replicaEnds = new();
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile RunningSilo? _root;

    /// <summary>What the silo is. It has its id before Orleans starts.</summary>
    public SiloDescription Description { get; private set; } = description;

    /// <summary>Where the grains find the replica.</summary>
    public LocalReplicas Replicas { get; protected set; } = replicas;

    /// <summary>This silo's member of the root group; null until it runs, and if the log is in a store.</summary>
    public ReplicaHost? Replica => _root?.Replica;

    /// <summary>Whether the silo is in its Orleans cluster now; null if the application joins it.</summary>
    public virtual bool? IsInCluster => null;

    /// <summary>Orleans' services. Of our own Orleans, those of the one in the cluster now, or of the next.</summary>
    public abstract Task<IServiceProvider> Started { get; }

    /// <summary>Completes if Orleans ends by itself, and the silo must end with it.</summary>
    public Task<Exception> Failure => _failure.Task;

    /// <summary>What this process knows of a log in a store.</summary>
    public SiloMemory Memory { get; } = new();

    /// <summary>
    /// Work that begins each time the silo has joined its cluster. Its token is cancelled if Orleans drops the silo,
    /// and that Orleans ends only after the work.
    /// </summary>
    public Func<IServiceProvider, CancellationToken, Task> WhileJoined { get; set; } =
        static (_, _) => Task.CompletedTask;

    protected CoordSettings Settings => Description.Settings;

    /// <summary>The grains' view of a silo's replicas, still empty.</summary>
    public static LocalReplicas NewReplicas(CoordSettings settings, GrainRefusals? refusals = null) =>
        new(settings.Replica)
        {
            MaxFrameBytes = settings.MaxFrameBytes,
            MaxUnreadBytes = settings.MaxUnsentBytes,
            Refusals = refusals ?? new(),
        };

    /// <inheritdoc cref="IMemberLinks.Hears"/>
    public bool Hears(ReplicaId member) => _root?.Links?.Hears(member) == true;

    /// <summary>Learns the silo's id, and begins what can be done while the replica reads its data.</summary>
    public virtual void Prepare(SiloDescription settled) =>
        (Description, Replicas.OwnId) = (settled, settled.Settings.Replica);

    /// <summary>Lets the grains use the replica.</summary>
    public void Publish(RunningSilo root)
    {
        _root = root;
        ReplicaPump pump = root.Replica.Pump;
        Replicas.Add(new(Replicas.OwnId, pump)
        {
            LargeBuffers = LargeBuffers.Shared,
            Failed = _replicaEnds.Token,
            Stopped = pump.Stopped,
        });
    }

    /// <summary>Starts Orleans, unless the application has done so, and then <see cref="WhileJoined"/>.</summary>
    public abstract void Start();

    /// <summary>
    /// Fails the running grain calls, because Orleans would wait for their answers. Then stops Orleans, unless the
    /// application does.
    /// </summary>
    public virtual Task StopAsync() => _replicaEnds.CancelAsync();

    protected void Fail(Exception reason) => _failure.TrySetResult(reason);
}
