using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Replaces this member's state with that of a leader's snapshot. If both do not fit, the old one leaves the memory
/// first. If the snapshot then fails, this rebuilds the old state from the disk, in short steps.
/// </summary>
internal sealed class StateSwap(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    ILogStore log, ISnapshotStore snapshots, ServiceGate gate, LocalSessions local)
{
    private const int BatchBytes = 1 << 20;
    private const int RetryMs = 1000;

    // Without a leader, the member waits only this long for the next chunk. With its state, it can serve reads.
    private const int LeaderlessSilenceMs = 10_000;

    private IEnumerator<CoordStateMachine?>? _steps;
    private long _retryAtMs;

    // A commit index above this one shows that the leader now sends entries instead of the snapshot.
    private LogIndex _commit;

    /// <summary>The snapshot from which the state is rebuilt; null for none.</summary>
    public SnapshotMetadata? Base { get; private set; }

    /// <summary>Whether the state is dropped, and <see cref="Rebuild"/> may run now.</summary>
    public bool IsDue => tree.IsHollow && clock.RanMs >= _retryAtMs;

    /// <summary>Whether the dropped state is needed again, after so long without a chunk.</summary>
    public bool IsNeeded(long silentMs) => tree.IsHollow && (raft.Leads() || raft.Log.Commit > _commit
        || (status.Leader == ReplicaId.None && silentMs > LeaderlessSilenceMs));

    /// <summary>A chunk has arrived. Drops the old state if both do not fit. A small one stays longer.</summary>
    /// <param name="snapshot">The leader's snapshot.</param>
    /// <param name="peakBytes">The memory that it takes so far; null if it is complete.</param>
    public void MakeRoom(SnapshotMetadata snapshot, long? peakBytes)
    {
        Cancel();
        _commit = LogIndex.Min(raft.Log.Commit, snapshot.Index - 1);
        (long bytes, long most) = (tree.Machine.StateBytes, tree.MaxBytesWithSnapshot);
        if (!tree.IsHollow && bytes + peakBytes > (bytes > most / 4 ? most : options.MaxInboundStateBytes))
        {
            gate.Close("this member is far behind and needs its memory for a snapshot");
            (tree.Machine, tree.IsHollow) = (HollowState.Of(tree.Machine), true);
        }
    }

    /// <summary>Makes a complete state this member's own.</summary>
    public void Adopt(CoordStateMachine machine)
    {
        Cancel();
        long before = tree.Machine.LastApplied;
        (tree.Machine, tree.IsHollow, raftWork.IsPending) = (machine, false, true);
        if (machine.LastApplied > before)
        {
            local.SkippedAfter(before);
        }
    }

    /// <summary>Does one step of rebuilding. Returns the state after the last one, and null before.</summary>
    /// <exception cref="StorageException">The snapshot or the log is damaged.</exception>
    public CoordStateMachine? Rebuild()
    {
        if (_steps is null || Base != snapshots.Latest)
        {
            Cancel();
            Base = snapshots.Latest;
            _steps = Steps();
        }

        try
        {
            _steps.MoveNext();
            return _steps.Current;
        }
        catch (IOException e) when (e is not StorageException || Base != snapshots.Latest)
        {
            // No descriptor is free, or a newer snapshot has just replaced this one.
            Cancel();
            _retryAtMs = clock.RanMs + RetryMs;
            return null;
        }
    }

    private void Cancel()
    {
        _steps?.Dispose();
        _steps = null;
    }

    private IEnumerator<CoordStateMachine?> Steps()
    {
        var machine = new CoordStateMachine();
        if (Base is not null)
        {
            var intake = new SnapshotIntake();
            foreach (ReadOnlyMemory<byte> chunk in snapshots.ReadChunks(Base))
            {
                intake.Add(chunk.Span);
                yield return null;
            }

            machine = intake.Finish();
        }

        var result = new ApplyResult();
        long work = 0;
        TreeLoader.Limit(machine, options);
        while (machine.LastApplied < tree.Machine.LastApplied)
        {
            foreach (Entry entry in ReadFrom(new LogIndex(machine.LastApplied + 1)))
            {
                machine = EntryReplay.Apply(machine, entry, result);
                if ((work += result.Work) >= options.ApplyWork)
                {
                    work = 0;
                    yield return null;
                }
            }
        }

        // A restore may have replaced the object.
        yield return TreeLoader.Limit(machine, options);
    }

    private List<Entry> ReadFrom(LogIndex first)
    {
        if (first < log.FirstIndex)
        {
            throw new StorageException(
                $"This member cannot rebuild its state, because the snapshot before entry {log.FirstIndex} is gone. "
                + "Replace the member with coord member replace.");
        }

        List<Entry> entries = [];
        log.Read(first, new LogIndex(tree.Machine.LastApplied), BatchBytes, entries);
        return entries;
    }
}
