using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains;

/// <summary>
/// The replica that serves this silo's grains. A host adds it once it owns the replica's storage. A message that
/// activates a grain never makes one.
/// </summary>
public sealed class LocalReplicas
{
    private readonly ConcurrentDictionary<ReplicaId, LocalReplica> _replicas = new();
    private readonly ClientBudgets _budgets;

    /// <summary>Makes an empty list.</summary>
    /// <param name="own">This silo's member of the root group.</param>
    public LocalReplicas(ReplicaId own)
    {
        OwnId = own;
        MaxUnreadBytes = 512L << 20;
    }

    /// <summary>This silo's member of the root group.</summary>
    public ReplicaId OwnId { get; internal set; }

    /// <summary>What the limits have refused Orleans clients.</summary>
    public GrainRefusals Refusals { get; init; } = new();

    /// <summary>Frames of this many bytes or more are refused.</summary>
    public int MaxFrameBytes { get; init; } = CoordLimits.DefaultMaxFrameBytes;

    /// <summary>
    /// The silo's budget for unsent replies; 0 for no limit. The number of grains follows it. It is also the budget for
    /// requests, if the replica's host keeps no budgets itself.
    /// </summary>
    public long MaxUnreadBytes
    {
        get;
        [MemberNotNull(nameof(_budgets), nameof(Sessions), nameof(Streams), nameof(Znodes))]
        init
        {
            (field, _budgets) = (value, new ClientBudgets(requestBytes: value, replyBytes: value));
            (Sessions, Streams, Znodes) = (GrainPlaces.For(value), GrainPlaces.For(value), GrainPlaces.For(value));
        }
    }

    /// <summary>For a namespace, finds its member that serves on this silo. That comes before what was added.</summary>
    internal Func<LocalReplica?>? FindMember { get; init; }

    /// <summary>Whether the silo's own replica has stopped for good.</summary>
    internal bool HasFailed => Find(OwnId)?.Failed.IsCancellationRequested == true;

    internal GrainPlaces Sessions { get; private init; }

    internal GrainPlaces Streams { get; private init; }

    internal GrainPlaces Znodes { get; private init; }

    /// <summary>Whether the silo is named after its replica. An application's names say nothing about ids.</summary>
    internal bool NamesSilo { get; set; }

    /// <summary>The silo's own replica.</summary>
    /// <exception cref="ReplicaRefusedException">It has not started yet.</exception>
    public LocalReplica Own => FindMember?.Invoke() ?? Find(OwnId)
        ?? throw new ReplicaRefusedException($"Replica {OwnId} of this silo has not started yet. Try again.");

    /// <summary>A replica that runs here, or null.</summary>
    public LocalReplica? Find(ReplicaId id) => _replicas.GetValueOrDefault(id);

    /// <summary>Makes a replica known to the grains.</summary>
    public void Add(LocalReplica replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        _replicas[replica.Id] = replica;
    }

    /// <summary>The budgets that grain callers share with a replica's other clients.</summary>
    internal ClientBudgets BudgetsOf(LocalReplica replica) =>
        (replica.Frontend as IBudgetedFrontend)?.Budgets ?? _budgets;
}
