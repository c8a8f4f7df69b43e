using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Grains.Znodes;

namespace Orleans.Coord.Grains;

/// <summary>
/// The replicas that this silo runs. Its own replica serves its clients. Where replicas need no disk, it may also run
/// those of silos that are gone. A host adds a replica once it owns the replica's storage; a message that activates a
/// grain never makes one.
/// </summary>
public sealed class LocalReplicas
{
    private const int CalledMs = 60_000;

    private readonly ConcurrentDictionary<ReplicaId, LocalReplica> _replicas = new();
    private readonly ConcurrentDictionary<ReplicaId, long> _calledAt = new();
    private int _backlogs;

    /// <summary>Makes an empty list.</summary>
    /// <param name="own">The member that this silo is named after.</param>
    public LocalReplicas(ReplicaId own)
    {
        OwnId = own;
        (Lists, Batches) = (new ListAnswers(this), new ListAnswers(this));
        MaxUnreadBytes = 512L << 20;
    }

    /// <summary>The member that this silo is named after.</summary>
    public ReplicaId OwnId { get; }

    /// <summary>What the limits have refused Orleans clients.</summary>
    public GrainRefusals Refusals { get; init; } = new();

    /// <summary>Frames of this many bytes or more are refused.</summary>
    public int MaxFrameBytes { get; init; } = CoordLimits.DefaultMaxFrameBytes;

    /// <summary>
    /// Bytes that the clients of all session grains may leave unread; 0 for no limit. All grain calls in progress may
    /// take as many, and the sessions' unanswered requests half as many.
    /// </summary>
    public long MaxUnreadBytes
    {
        get => Calls.MaxBytes;
        [MemberNotNull(nameof(Unread), nameof(Unanswered), nameof(Unsent), nameof(Calls), nameof(Shares))]
        [MemberNotNull(nameof(Sessions), nameof(Streams), nameof(Znodes))]
        init
        {
            Unread = new SharedMemory<OutputLog>(value);
            Unanswered = new SharedMemory<ReplicaConnection>(value / 2);
            Unsent = new UnsentAnswers(value / 2);
            Calls = new CallMemory(value);
            Shares = new ClientShares(Calls, Refusals) { Collect = Unsent.Collect, Unsent = Unsent };
            (Sessions, Streams, Znodes) = (GrainPlaces.In(value), GrainPlaces.In(value), GrainPlaces.In(value));
        }
    }

    /// <summary>Whether Orleans clients make more calls than the replica or a grain can answer soon.</summary>
    public bool HasManyCalls => Unsent.HasManyCalls || Volatile.Read(ref _backlogs) > 0;

    /// <summary>
    /// Whether clients that do not read must be disconnected soon, because their answers take much memory.
    /// </summary>
    public bool HasManyUnsentAnswers => Unsent.IsHigh;

    internal SharedMemory<OutputLog> Unread { get; private init; }

    internal SharedMemory<ReplicaConnection> Unanswered { get; private init; }

    internal UnsentAnswers Unsent { get; private init; }

    /// <summary>Grain calls in progress. Sessions with unread output must not keep them out.</summary>
    internal CallMemory Calls { get; private init; }

    internal ClientShares Shares { get; private init; }

    internal ListAnswers Lists { get; }

    /// <summary>Batches of reads wait in their own line, because one of them can take long.</summary>
    internal ListAnswers Batches { get; }

    internal GrainPlaces Sessions { get; private init; }

    internal GrainPlaces Streams { get; private init; }

    internal GrainPlaces Znodes { get; private init; }

    /// <summary>
    /// The port where the silo's own replica listens for the others. They find it in the silo's name. 0 if replicas
    /// reach each other through their grains.
    /// </summary>
    public int LinkPort { get; set; }

    /// <summary>The silo's own replica.</summary>
    /// <exception cref="ReplicaRefusedException">It has not started yet.</exception>
    public LocalReplica Own => Find(OwnId)
        ?? throw new ReplicaRefusedException($"Replica {OwnId} of this silo has not started yet. Try again.");

    /// <summary>The replicas that other members have called at this silo within the last minute.</summary>
    public IEnumerable<ReplicaId> Called =>
        _calledAt.Where(static call => Environment.TickCount64 - call.Value < CalledMs).Select(static call => call.Key);

    /// <summary>A replica that runs here, or null.</summary>
    public LocalReplica? Find(ReplicaId id) => _replicas.GetValueOrDefault(id);

    /// <summary>Makes a replica known to the grains.</summary>
    public void Add(LocalReplica replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        _replicas[replica.Id] = replica;
        if (replica.Id == OwnId)
        {
            Shares.Stopping = replica.Failed;
        }
    }

    /// <summary>Removes a replica that no longer runs here.</summary>
    public void Remove(ReplicaId id) => _replicas.TryRemove(id, out _);

    /// <summary>Another member has sent a message to a replica that is not this silo's own.</summary>
    internal void NoteCalled(ReplicaId id) => _calledAt[id] = Environment.TickCount64;

    /// <summary>Changes the number of grains for which many calls wait.</summary>
    internal void AddBacklogs(int change) => Interlocked.Add(ref _backlogs, change);
}
