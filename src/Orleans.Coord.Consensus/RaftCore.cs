namespace Orleans.Coord.Consensus;

/// <summary>
/// What all parts of a member share: who it is, its term, vote and role, its log, and what it knows of the group.
/// Whatever only one part needs belongs to that part.
/// </summary>
internal sealed class RaftCore
{
    private readonly Term? _needsAllVotesThrough;

    /// <summary>Restores a member from its own storage.</summary>
    public RaftCore(RaftStart start, RaftOptions options)
    {
        Invariant.Check(start.Id != ReplicaId.None);
        Id = start.Id;
        Tenure = start.Tenure;
        Options = options;
        _needsAllVotesThrough = start.NeedsAllVotesThrough;
        HeartbeatTicks = options.HeartbeatTicks;
        Snapshot = start.Snapshot;
        Tracker = new ProgressTracker(Id);
        Configurations = new ConfigurationHistory(
            start.Snapshot.Index, QuorumConfig.Decode(start.Snapshot.Configuration.Span));
        Log = new RaftLog(start.ReadEntries);
        FitsStore = RestoreLog(start);
        Term = start.HardState.Term > Log.LastTerm ? start.HardState.Term : Log.LastTerm;
        bool knowsVote = Term == start.HardState.Term && !(Plants.Built && Has(RaftFaults.ForgetVote));
        Vote = knowsVote ? start.HardState.Vote : ReplicaId.None;
        Tracker.Reconfigure(Configuration, Log.LastIndex.Next);
    }

    /// <summary>This member.</summary>
    public ReplicaId Id { get; }

    /// <inheritdoc cref="RaftStart.Tenure"/>
    public ushort Tenure { get; }

    public RaftOptions Options { get; }

    /// <summary>Ticks between two heartbeats while this member leads.</summary>
    public int HeartbeatTicks { get; set; }

    public RaftLog Log { get; }

    public ConfigurationHistory Configurations { get; }

    /// <summary>What a leader or a candidate knows of the others.</summary>
    public ProgressTracker Tracker { get; }

    /// <summary>Whether the store's entries continued its snapshot; if not, the log has restarted after it.</summary>
    public bool FitsStore { get; }

    /// <summary>The newest durable snapshot of this member.</summary>
    public SnapshotMetadata Snapshot { get; set; }

    /// <summary>The latest term seen. <see cref="Elections"/> decides this and the next three.</summary>
    public Term Term { get; set; }

    /// <summary>The candidate that this member voted for in the term, or none.</summary>
    public ReplicaId Vote { get; set; }

    public RaftRole Role { get; set; }

    /// <summary>The leader known in the term, or none.</summary>
    public ReplicaId Leader { get; set; }

    public bool Leads => Role == RaftRole.Leader;

    /// <summary>The newest configuration in the log, committed or not.</summary>
    public QuorumConfig Configuration => Configurations.Current;

    /// <summary>Whether this member leads and has committed an entry of its own term.</summary>
    public bool HasCommittedInTerm => Leads && Log.TryGetTerm(Log.Commit, out Term term) && term == Term;

    /// <summary>See <see cref="RaftNode.NeedsAllVotes"/>.</summary>
    public bool NeedsAllVotes => _needsAllVotesThrough is { } term && Log.LastTerm <= term;

    /// <summary>The configuration whose quorum decides.</summary>
    public QuorumConfig DecidingConfig =>
        Plants.Built && Has(RaftFaults.IgnoreOutgoing) && Configuration.IsJoint
        ? Configuration.LeaveJoint()
        : Configuration;

    /// <summary>
    /// What a leader knows about another member; null if the member is unknown or this member does not lead.
    /// </summary>
    public Progress? PeerOf(ReplicaId id) => Leads ? Tracker.Find(id) : null;

    /// <summary>The log's newest entry contains a configuration. This member uses it from now on.</summary>
    public void UseConfiguration(LogIndex index, QuorumConfig config)
    {
        Invariant.Check(index == Log.LastIndex);
        Configurations.Append(index, config);
        Tracker.Reconfigure(config, index);
    }

    /// <summary>The log restarts, empty, after the newest snapshot.</summary>
    public void RestartAfterSnapshot()
    {
        Invariant.Check(Snapshot.Index > Log.Commit);
        Invariant.Check(Role == RaftRole.Follower);
        Log.Reset(Snapshot.Index, Snapshot.Term);
        Configurations.Reset(Snapshot.Index, QuorumConfig.Decode(Snapshot.Configuration.Span));
        Tracker.Reconfigure(Configuration, Snapshot.Index.Next);
    }

    /// <summary>Whether a test has planted this bug.</summary>
    public bool Has(RaftFaults fault) => (Options.Faults & fault) != 0;

    private bool RestoreLog(RaftStart start)
    {
        bool fits = Log.Restore(
            start,
            entry => Configurations.Append(entry.Index, QuorumConfig.Decode(entry.Payload.Span)));
        if (!fits)
        {
            Configurations.Reset(start.Snapshot.Index, QuorumConfig.Decode(start.Snapshot.Configuration.Span));
        }
        else if (start.HardState.Commit > Log.Commit)
        {
            Log.RestoreCommit(start.HardState.Commit);
        }

        return fits;
    }
}
