using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// What all parts of a replica share: the consensus core, the tree, the options, the time of the turn. What only one
/// part needs belongs to that part.
/// </summary>
internal sealed class ReplicaCore
{
    private readonly GroupClock _clock = new();
    private ulong _lastTicket;

    /// <param name="options">What the host decides.</param>
    /// <param name="raft">The consensus core.</param>
    /// <param name="machine">The tree.</param>
    /// <param name="peers">The links to the other members; null for a group of one.</param>
    /// <param name="firstTicket">Where tickets start.</param>
    /// <param name="now">The time.</param>
    public ReplicaCore(
        ReplicaOptions options, RaftNode raft, CoordStateMachine machine, IPeerTransport? peers, ulong firstTicket,
        TurnTime now)
    {
        Options = options;
        Raft = raft;
        Machine = machine;
        Peers = peers;
        Now = now;
        _lastTicket = firstTicket;
        Pace = new GroupPace(this);
        Lag = new Lag(this);
    }

    /// <summary>What the host decides.</summary>
    public ReplicaOptions Options { get; }

    /// <summary>The consensus core.</summary>
    public RaftNode Raft { get; }

    /// <summary>The links to the other members; null for a group of one.</summary>
    public IPeerTransport? Peers { get; }

    /// <summary>What was refused since this replica was opened.</summary>
    public ReplicaCounters Counters { get; } = new();

    /// <summary>The outcome of the newest entry, or of the newest operation on watches.</summary>
    public ApplyResult Result { get; } = new();

    /// <summary>A part writes a command here just before it proposes it.</summary>
    public JuteWriter Command { get; } = new();

    /// <summary>A part writes the body of a request or an answer here.</summary>
    public JuteWriter Body { get; } = new();

    /// <summary>The tree. An installed or restored snapshot replaces it with another object.</summary>
    public CoordStateMachine Machine
    {
        get;
        set
        {
            value.Watches.Origins = field?.Watches.Origins;
            field = value;
        }
    }

    /// <summary>
    /// Whether <see cref="Machine"/> is only a <see cref="HollowState"/>, because a leader's snapshot needed the
    /// memory. This member then serves nobody and applies nothing.
    /// </summary>
    public bool IsHollow { get; set; }

    /// <summary>The time at which the turn began.</summary>
    public TurnTime Now { get; set; }

    /// <summary>Whether the consensus core was given something that may produce work.</summary>
    public bool RaftHasWork { get; set; }

    /// <summary>
    /// The time that this process has run, in milliseconds. The silence of others is measured in it, not by the clock.
    /// </summary>
    public long RanMs { get; set; }

    /// <summary>The leader that this member follows, or this member itself; none while it knows no leader.</summary>
    public ReplicaId Leader { get; set; }

    /// <summary>
    /// Whether clients can be served. Either this member leads and has applied everything committed before, or it
    /// follows a leader that acknowledges its sessions' touches. <see cref="ServiceGate"/> decides.
    /// </summary>
    public bool CanServe { get; set; }

    /// <summary>
    /// Whether clients that agree to it may read this member's own tree. The tree may be old, because this member has
    /// had no leader for a tick. <see cref="ServiceGate"/> decides.
    /// </summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Whether the disk is so full that only writes that free space are accepted.</summary>
    public bool IsDiskLow { get; set; }

    /// <summary>How full the disks of all members are.</summary>
    public PeerDisks Disks => field ??= new PeerDisks(this);

    /// <summary>Whether this member is too far ahead of another one.</summary>
    public GroupPace Pace { get; }

    /// <summary>How far this member is behind the leader.</summary>
    public Lag Lag { get; }

    /// <summary>Whether the tree is so large that only writes that free space are accepted.</summary>
    public bool IsTreeFull => Machine.MemoryBytes > Disks.MaxTreeBytes;

    /// <summary>
    /// Whether the running snapshot keeps so much old data that entries must wait until it has written some. Deletes
    /// alone do not cause this, because they take no new memory.
    /// </summary>
    public bool IsSnapshotBehind => Machine.RunningSnapshot is { } snapshot
        && snapshot.AsideBytes > LeastAsideBytes
        && Machine.StateBytes + snapshot.AsideBytes
            > Math.Max(Options.SnapshotMemoryBytes, snapshot.StateBytes + LeastAsideBytes);

    // A snapshot may keep this much, however large the state is.
    private long LeastAsideBytes => Options.SnapshotMemoryBytes / 8;

    /// <summary>Whether this member leads its group.</summary>
    public bool Leads => Raft.Role == RaftRole.Leader;

    /// <summary>The newest term whose first entry this member has applied. Snapshots do not count.</summary>
    public Term AppliedTerm { get; set; }

    /// <summary>
    /// Whether this member leads, and has applied all entries of earlier leaders. Until then, its state may be far in
    /// the past, and it must not decide anything by that state.
    /// </summary>
    public bool Governs => Leads && AppliedTerm == Raft.Term;

    /// <summary>Whether the state lacks entries that this member knows to be committed.</summary>
    public bool IsStateBehind => IsHollow || Machine.LastApplied < Raft.Log.Commit.Value;

    /// <summary>Whether this is the only member of its group.</summary>
    public bool IsAlone => Peers is null;

    /// <summary>
    /// The time for an entry, in milliseconds since 1970. Members report their clocks together with what they have
    /// committed, and only other members' reports count.
    /// </summary>
    public long StampMs => _clock.StampMs(Now, Raft.Configuration, Machine.LastTime);

    /// <summary>The session time-out that a client gets, milliseconds.</summary>
    public int TimeoutOf(ConnectRequest request) =>
        Math.Clamp(request.TimeoutMs, Options.MinSessionTimeoutMs, Options.MaxSessionTimeoutMs);

    /// <summary>The voters whose clocks are far from the middle one, and by how much.</summary>
    public IReadOnlyList<(ReplicaId Member, long OffsetMs)> ClocksFarOff =>
        _clock.FarOff(Now, Options.Id, Raft.Configuration, Machine.LastTime);

    /// <summary>Another member has shown its clock.</summary>
    public void HeardClock(ReplicaId member, long wallMs) => _clock.Heard(member, wallMs, Now.MonotonicMs);

    /// <summary>A number that no question has had since this replica was opened.</summary>
    public ulong NextTicket() => ++_lastTicket;

    /// <summary>See <see cref="CoordStateMachine.IsAdministrator"/>.</summary>
    /// <remarks>A member that does not serve may be behind, so its root may name former administrators.</remarks>
    public bool IsAdministrator(CallerIdentities who) =>
        Machine.IsAdministrator(who, Options.Authentication.RootAdmins && CanServe);

    /// <summary>Whether a test has planted this bug.</summary>
    public bool Has(ReplicaFaults fault) => (Options.Faults & fault) != 0;
}
