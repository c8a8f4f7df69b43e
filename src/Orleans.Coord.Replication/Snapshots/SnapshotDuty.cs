using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Takes this member's own snapshots, sends one to a member that is far behind, and installs one from the leader.
/// </summary>
internal sealed class SnapshotDuty(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, ApplyResult lastResult, IPeerTransport? transport, PeerDisks disks, GroupPace pace,
    PeerLinks links, ILogStore log, ISnapshotStore snapshots, ServiceGate gate, LocalSessions local)
{
    /// <summary>A snapshot pauses while so many of its bytes wait for the disk.</summary>
    public const long MaxPendingBytes = 8 << 20;

    private const int ChunkBytes = 64 << 10;

    // A snapshot of a large tree takes its time: five seconds for a million znodes, and never much more than a minute.
    // At full speed it would take processor time from the clients, and the disk from the log.
    private const int UnhurriedSlices = 100;
    private const int LongestMs = 60_000;

    // A snapshot speeds up when the log grows quickly, because that log takes disk space and slows the next start.
    private const int LogBytesPerZnode = 88;

    // A snapshot makes the next start quicker, so a silo takes one when it has time. After five seconds without writes,
    // half of the usual amount of log is enough, after ten a third, and so on. An eighth is the least.
    private const int QuietMs = 5_000;
    private const int LeastShare = 8;

    // A snapshot is put off while this member or another one catches up. It is taken anyway once the log has this many
    // times its usual size.
    private const int MostLogGrowth = 8;

    // A short entry may take long, and so would the next start. So work counts as log: 64 MiB are about nine seconds.
    private const int WorkPerByte = 128;

    // A disk that is nearly full gets room only from snapshots, and deletes add too little log to make one due.
    private const int LowDiskEveryMs = 60_000;
    private const int LowDiskSoonestMs = 10_000;

    // Entries wait this long for a snapshot that writes nothing, or longer if a large znode waits for the disk.
    private const int StuckMs = 1000;

    // That time doubles after some restarts. Otherwise a disk that stalls often would never get a whole snapshot.
    private const int RestartsPerDoubling = 4;
    private const int MostDoublings = 3;

    private readonly JuteWriter _chunk = new(ChunkBytes);
    private readonly StateSwap _swap = new(options, raft, raftWork, tree, clock, status, log, snapshots, gate, local);
    private SnapshotMetadata? _own;
    private TreeSnapshot? _snapshot;
    private ISnapshotWriter? _snapshotWriter;
    private long _begunMs;
    private long _slices;
    private long _movedMs;
    private int _restarts;
    private LogIndex _previousSnapshot = snapshots.Latest?.Index ?? default;
    private bool _snapshotAsked;

    // A leader's snapshot that is durable here. It may not have been installed, so Raft may not know it.
    private SnapshotMetadata? _stored;

    // The host wants a snapshot that contains this entry; null if it wants none.
    private LogIndex? _wanted;
    private long _bytesSinceSnapshot;
    private long _overheadBytes;
    private long _appliedMs;

    // What the last snapshot of this member took, and what it was expected to take.
    private (long Bytes, long Estimate) _last = (0, long.MaxValue);

    // The log restarts after a leader's snapshot. And a backup must not read a damaged log again.
    private LogIndex _lastUnreadable;

    /// <inheritdoc cref="Replica.FirstReadable"/>
    public LogIndex FirstReadable => LogIndex.Max(log.FirstIndex, _lastUnreadable.Next);

    /// <summary>The snapshots that this member sends.</summary>
    public SnapshotFeeds Feeds { get; } = new(options, raft, raftWork, links, snapshots);

    /// <summary>Whether there is more of a snapshot to write or to read at once.</summary>
    public bool WantsTurn => IsSliceDue || IsRebuildDue || Feeds.WantsTurn;

    /// <summary>Whether a snapshot is being written, so that the replica needs a turn now and then.</summary>
    public bool IsWriting => _snapshot is not null || Inbound.IsUnconfirmed;

    /// <summary>The snapshot that this member is writing of its own tree; null for none.</summary>
    public SnapshotMetadata? Own => _own;

    /// <inheritdoc cref="Replica.IsSnapshotPending"/>
    public bool IsPending => _snapshotAsked || _wanted is not null || _own is not null;

    /// <summary>The first entry that a backup still wants from the log; null for none.</summary>
    public LogIndex? KeepFrom { get; set; }

    private InboundSnapshot Inbound => field ??= new(
        options, raft, raftWork, tree, clock, status, transport, disks, pace, links, snapshots, gate, _swap);

    private bool IsRebuildDue => Inbound.Metadata is null && _swap.IsDue;

    private bool HasShrunk => TreeSnapshot.EstimateBytes(tree.Machine) < _last.Estimate / 4 * 3;

    private bool IsSliceDue =>
        _snapshot is not null && _snapshotWriter!.PendingBytes < MaxPendingBytes && _slices < SlicesDue;

    private long SlicesDue
    {
        get
        {
            int slices = tree.Machine.ZnodeCount / options.SnapshotSliceZnodes;
            int perMs = 1 + (slices / LongestMs);
            long byTime = (clock.Now.MonotonicMs - _begunMs) * perMs;
            long byLog = _bytesSinceSnapshot / LogBytesPerZnode / options.SnapshotSliceZnodes;
            return disks.IsLow || tree.IsSnapshotBehind ? long.MaxValue : UnhurriedSlices + Math.Max(byTime, byLog);
        }
    }

    /// <inheritdoc cref="Replica.ReadApplied"/>
    public void ReadApplied(LogIndex from, LogIndex to, int maxBytes, List<Entry> entries)
    {
        Invariant.Check(to.Value <= tree.Machine.LastApplied);
        try
        {
            log.Read(from, to, maxBytes, entries);
        }
        catch (StorageException)
        {
            // The next start may need the same entries, unless a snapshot replaces them.
            _lastUnreadable = new LogIndex(tree.Machine.LastApplied);
            _snapshotAsked = true;
            throw;
        }
    }

    /// <summary>Entries go to the log.</summary>
    public void Logged(ReadOnlySpan<Entry> entries)
    {
        log.AllowPacking();
        foreach (ref readonly Entry entry in entries)
        {
            counters.NoteEntry(entry.Payload.Length, raft.Leads());
        }
    }

    /// <summary>
    /// An entry was applied. The entries that a start reads from the log count, too. So restarts do not let it grow.
    /// </summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="command">Its command.</param>
    public void Applied(int bytes, in Command command)
    {
        long overhead = log.OverheadBytes;
        disks.Applied(bytes, overhead, command);
        _bytesSinceSnapshot += Math.Max(bytes, lastResult.Work / WorkPerByte)
            + (options.CountsLogOverhead ? overhead - _overheadBytes : 0);
        _overheadBytes = overhead;
        _appliedMs = clock.Now.MonotonicMs;
    }

    /// <summary>
    /// A snapshot is durable. If it is this member's own, the log before it may be deleted. If it is the leader's, it
    /// is now installed.
    /// </summary>
    public void Persisted(SnapshotMetadata metadata)
    {
        _stored = IsSame(_own, metadata) ? _stored : metadata;
        if (IsSame(Inbound.Metadata, metadata) && Inbound.Received is { } received)
        {
            // It may have arrived twice, from two leaders. One is enough.
            Inbound.Drop();
            Install(metadata, received);
            return;
        }

        if (!IsSame(_own, metadata))
        {
            // It came from another leader, and its state has made room for the snapshot that is arriving now.
            return;
        }

        (_own, _restarts) = (null, 0);
        disks.SnapshotDone();
        raft.SnapshotTaken(metadata);
        // Members that are a little behind are better served from the log, so it reaches back to the snapshot before.
        TrimTo(status.IsAlone ? metadata.Index : _previousSnapshot);
        _previousSnapshot = metadata.Index;
    }

    /// <inheritdoc cref="Replica.SnapshotSoon"/>
    /// <remarks>A second call does not wait for the entries, so repeated calls cannot put it off for ever.</remarks>
    public void TakeSoon() => (_snapshotAsked, _wanted) = (_snapshotAsked || _wanted is not null, raft.Log.Commit);

    /// <summary>The disk has become low, or roomy again. A low one needs a snapshot, so that its log can go.</summary>
    public void DiskLow(bool low)
    {
        _snapshotAsked |= low;
        disks.IsLow = low;
    }

    /// <summary>There was no space for a snapshot. Another one is tried later.</summary>
    public void Aborted(SnapshotMetadata metadata)
    {
        if (IsSame(Inbound.Metadata, metadata))
        {
            Inbound.Drop();
            disks.ReceivingFailed(metadata.Index, lacksMemory: false);
            raft.SnapshotAborted();
            raftWork.IsPending = true;
        }
        else if (IsSame(_own, metadata))
        {
            AbandonOwnSnapshot();
            _own = null;
            disks.SnapshotFailed();
            // Only further deletes can make the next one fit. The disk that this one has filled must not ask for it.
            _snapshotAsked &= !disks.IsLow;
        }
    }

    /// <summary>
    /// Begins a snapshot if it is time to. It waits for a certain number of bytes in the log, and at least for two
    /// thirds of the last snapshot's size. So the cost of snapshots for each write does not grow with the tree. The
    /// longer nobody writes, the less it waits for.
    /// </summary>
    public void StartIfDue()
    {
        Feeds.CloseUnlessLeading();
        Inbound.GiveUpIfOvertaken();
        if (tree.IsHollow)
        {
            return;
        }

        if (_wanted?.Value <= tree.Machine.LastApplied)
        {
            (_snapshotAsked, _wanted) = (true, null);
        }

        OfferStored();
        RestartIfHarmful();
        snapshots.Expect(TreeSnapshot.EstimateBytes(tree.Machine));
        bool busy = _own is not null || Inbound.Metadata is not null || tree.Machine.IsCollecting;
        if (!busy && disks.IsLow)
        {
            ShedCovered();
        }

        if (!busy && raft.Leads())
        {
            Rescue(disks.TakeStranded());
        }

        if (busy || !(_snapshotAsked || IsDue()))
        {
            return;
        }

        _snapshotAsked = false;
        var index = new LogIndex(tree.Machine.LastApplied);
        if (snapshots.Latest?.Index == index)
        {
            disks.SnapshotDone();
            return;
        }

        if (!snapshots.TryPrepare(out bool isNewestIntact))
        {
            _snapshotAsked = true;
            return;
        }

        if (isNewestIntact)
        {
            TrimTo(_previousSnapshot);
        }

        bool known = raft.Log.TryGetTerm(index, out Term term);
        Invariant.Check(known);
        _own = new SnapshotMetadata(index, term, raft.ConfigurationAt(index).Encode());
        _snapshotWriter = snapshots.Create(_own);
        _snapshot = tree.Machine.BeginSnapshot();
        (_begunMs, _slices) = (clock.Now.MonotonicMs, 0);
        _bytesSinceSnapshot = 0;
        _last = (0, TreeSnapshot.EstimateBytes(tree.Machine));
    }

    /// <summary>Writes the next slice of the snapshot that is under way.</summary>
    public void Continue()
    {
        if (!IsSliceDue)
        {
            return;
        }

        _slices++;
        _chunk.Clear();
        bool more = _snapshot!.NextSlice(_chunk, options.SnapshotSliceZnodes, out ReadOnlyMemory<byte> rest);
        if (_chunk.Length > 0)
        {
            _snapshotWriter!.Write(_chunk.Written, rest);
            _last.Bytes += _chunk.Length + rest.Length;
        }

        if (!more)
        {
            _chunk.Clear(ChunkBytes);
            _snapshotWriter!.Commit();
            _snapshot = null;
            _snapshotWriter = null;
        }
    }

    /// <summary>Takes the chunks of a snapshot that came from the leader in this turn, if any.</summary>
    public void Receive(SnapshotChunk[] chunks)
    {
        foreach (SnapshotChunk chunk in chunks)
        {
            if (chunk.Offset == 0)
            {
                AbandonOwnSnapshot();
            }

            Inbound.Take(chunk);
        }

        Inbound.ConfirmIfWritten();
        ContinueRebuild();
    }

    // Frees what the newest snapshot covers. A backup or a member that needs this log has time until the next snapshot.
    private void ShedCovered()
    {
        if (!raft.IsAnyBeforeSnapshot && snapshots.TryPrepare(out bool isIntact) && isIntact)
        {
            TrimTo(KeepFrom is { } first ? LogIndex.Min(first - 1, _previousSnapshot) : _previousSnapshot);
        }
    }

    // These members have no room for the log that they lack. A snapshot may fit, at least once the tree has shrunk.
    private void Rescue(ReplicaId[] stranded)
    {
        bool isOffered = raft.Log.BaseIndex >= _previousSnapshot;
        foreach (ReplicaId member in stranded)
        {
            bool isBefore = raft.MatchOf(member) < _previousSnapshot;
            _snapshotAsked |= !isBefore || HasShrunk;
            if (isBefore && !isOffered)
            {
                // The store keeps that log, for backups and in case the snapshot is damaged.
                raft.Compact(_previousSnapshot);
                raft.SnapshotUnavailable(member);
                raft.PeerUnreachable(member);
                raftWork.IsPending = true;
            }
        }
    }

    private void TrimTo(LogIndex covered)
    {
        if (KeepFrom is { } first && first <= covered && !disks.IsLow)
        {
            covered = first - 1;
        }

        raft.Compact(covered);
        log.TrimTo(covered);
    }

    private bool IsDue()
    {
        long nowMs = clock.Now.MonotonicMs;
        long usual = Math.Max(options.SnapshotLogBytes, _last.Bytes / 3 * 2);
        int lowDiskMs = disks.IsOutgrown && !raft.Leads() ? 0
            : disks.IsHalfSpent ? LowDiskSoonestMs : LowDiskEveryMs;
        if (_bytesSinceSnapshot / MostLogGrowth >= usual
            || (disks.IsLow && _bytesSinceSnapshot > 0 && nowMs - _begunMs >= lowDiskMs))
        {
            return true;
        }

        // A member that still lacks the last snapshot may have no memory for it.
        if (_last.Bytes > 0 && nowMs - _begunMs >= LongestMs && HasShrunk && raft.IsAnyBeforeSnapshot)
        {
            return true;
        }

        // A member that is still catching up serves sooner without a snapshot. And a leader's new snapshot would delete
        // the log that a member behind it needs.
        long share = Math.Min(1 + ((nowMs - _appliedMs) / QuietMs), LeastShare);
        return status.CanServe && _bytesSinceSnapshot >= usual / share && !raft.IsAnyBeforeSnapshot;
    }

    private void Install(SnapshotMetadata metadata, CoordStateMachine received)
    {
        Invariant.Check(received.LastApplied == metadata.Index.Value);
        raftWork.IsPending = true;
        if (!raft.SnapshotInstalled(metadata))
        {
            // The log has caught up. Without a state to apply it to, the snapshot is still the quickest way.
            if (tree.IsHollow && received.LastApplied >= tree.Machine.LastApplied)
            {
                _swap.Adopt(received);
            }

            return;
        }

        // Events for watches, and moves of sessions, were skipped. Clients arm their watches again when they reconnect.
        if (!(Plants.Built && options.Has(ReplicaFaults.KeepClients)))
        {
            gate.Close("this member was far behind and has caught up from a snapshot");
        }

        _swap.Adopt(received);
        _bytesSinceSnapshot = 0;
        disks.SnapshotDone();
        _previousSnapshot = _lastUnreadable = metadata.Index;
    }

    // As a leader, this member must send its newest snapshot, because the store deletes older ones.
    private void OfferStored()
    {
        if (_stored is { } stored && stored.Index <= raft.Log.Applied)
        {
            _stored = null;
            if (raft.Log.TryGetTerm(stored.Index, out Term term) && term == stored.Term)
            {
                raft.SnapshotTaken(stored);
            }
        }
    }

    private void ContinueRebuild()
    {
        if (!IsRebuildDue || _swap.Rebuild() is not { } machine)
        {
            return;
        }

        if (machine.LastApplied == tree.Machine.LastApplied)
        {
            _swap.Adopt(machine);
        }
        else
        {
            // An earlier leader's snapshot became durable while another one arrived.
            Install(_swap.Base!, machine);
        }
    }

    // After a restore, a snapshot would keep the old state in memory. And a stuck one must not hold up the entries.
    private void RestartIfHarmful()
    {
        _movedMs = tree.IsSnapshotBehind && !IsSliceDue ? _movedMs : clock.RanMs;
        long patienceMs = StuckMs * Math.Max(
            1 << Math.Min(_restarts / RestartsPerDoubling, MostDoublings),
            (_snapshotWriter?.PendingBytes ?? 0) / MaxPendingBytes);
        if (_snapshot is not null && (_snapshot != tree.Machine.RunningSnapshot || clock.RanMs - _movedMs > patienceMs))
        {
            AbandonOwnSnapshot();
            _restarts++;
            _snapshotAsked = true;
        }
    }

    // A snapshot that is committed already will be durable soon, and does no harm.
    private void AbandonOwnSnapshot()
    {
        if (_snapshotWriter is null)
        {
            return;
        }

        _own = null;
        _snapshot?.Abandon();
        _snapshotWriter.Abort();
        _snapshot = null;
        _snapshotWriter = null;
    }

    private static bool IsSame(SnapshotMetadata? one, SnapshotMetadata other) =>
        one is not null && one.Index == other.Index && one.Term == other.Term;
}
