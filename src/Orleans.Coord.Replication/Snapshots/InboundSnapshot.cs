using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Checks and writes the leader's snapshot as it arrives, and builds its state.</summary>
internal sealed class InboundSnapshot(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock, ReplicaStatus status,
    IPeerTransport? transport, PeerDisks disks, GroupPace pace, PeerLinks links, ISnapshotStore snapshots,
    ServiceGate gate, StateSwap swap)
{
    // The longest wait for the next piece of a leader's snapshot. One piece may have a znode of 32 MiB.
    private const int LongestSilenceMs = 600_000;

    private ISnapshotWriter? _writer;
    private SnapshotIntake? _intake;

    // The leader waits for this chunk's confirmation. This member delays it while the disk is behind.
    private SnapshotChunk? _unconfirmed;
    private long _chunkMs;

    /// <summary>The snapshot, until it is durable or dropped; null for none.</summary>
    public SnapshotMetadata? Metadata { get; private set; }

    /// <summary>The state of a snapshot that came whole and is not durable yet.</summary>
    public CoordStateMachine? Received { get; private set; }

    /// <summary>Whether the leader waits for this member's disk.</summary>
    public bool IsUnconfirmed => _unconfirmed is not null;

    /// <summary>Takes a chunk. The first one of a snapshot replaces an unfinished snapshot.</summary>
    public void Take(in SnapshotChunk chunk)
    {
        if (chunk.Offset == 0)
        {
            Drop();
            Metadata = chunk.Snapshot;
            _writer = snapshots.Create(chunk.Snapshot);
            _intake = new SnapshotIntake();
        }

        if (_writer is null || Metadata?.Index != chunk.Snapshot.Index)
        {
            return;
        }

        if (WhyUnusable(chunk) is { } reason)
        {
            links.Blame(status.Leader, $"it sent a snapshot that cannot be used. {reason}");
            Drop();
            raft.SnapshotAborted();
            return;
        }

        if (_intake?.PeakBytes > options.MaxInboundStateBytes)
        {
            transport?.Dropped(
                status.Leader,
                $"its snapshot needs more than {options.MaxInboundStateBytes >> 20} MiB of memory. Give this "
                + "member as much memory and the same Coord:MaxTreeBytes as the others, or delete znodes");
            disks.ReceivingFailed(chunk.Snapshot.Index, lacksMemory: true);
            Drop();
            raft.SnapshotAborted();
            return;
        }

        if (status.CanServe && !(Plants.Built && options.Has(ReplicaFaults.KeepClients)))
        {
            // It can answer no write before the snapshot is installed, and that closes all connections anyway.
            gate.Close("this member is far behind and is catching up from a snapshot");
        }

        swap.MakeRoom(chunk.Snapshot, _intake?.PeakBytes);
        _writer.Write(chunk.Data.Span);
        pace.Applied(chunk.Data.Length, work: 0);
        if (chunk.Done)
        {
            _writer.Commit();
            _writer = null;
        }

        _unconfirmed = chunk;
    }

    /// <summary>Asks for the next chunk, unless the disk is behind.</summary>
    public void ConfirmIfWritten()
    {
        if (_unconfirmed is { } written && (_writer?.PendingBytes ?? 0) < SnapshotDuty.MaxPendingBytes)
        {
            (_unconfirmed, _chunkMs) = (null, clock.RanMs);
            raft.SnapshotChunkTaken(written);
            raftWork.IsPending = true;
        }
    }

    /// <summary>
    /// Gives up a snapshot that is no longer needed. Its leader may be gone, and another one may have sent the entries
    /// instead. Also gives up one that never goes on, because this member takes none of its own meanwhile.
    /// </summary>
    public void GiveUpIfOvertaken()
    {
        long silentMs = _unconfirmed is null ? clock.RanMs - _chunkMs : 0;
        bool cannotWait = silentMs > LongestSilenceMs || swap.IsNeeded(silentMs);
        if (_writer is not null && (Metadata!.Index.Value <= tree.Machine.LastApplied || cannotWait))
        {
            Drop();
            raft.SnapshotAborted();
        }
    }

    /// <summary>Forgets the snapshot, and deletes it if it is incomplete.</summary>
    public void Drop()
    {
        _writer?.Abort();
        (Metadata, _writer, _intake, _unconfirmed, Received) = (null, null, null, null, null);
    }

    // Says why a snapshot cannot be loaded. Nothing of it is kept, because the next start would load it as the newest
    // one.
    private string? WhyUnusable(in SnapshotChunk chunk)
    {
        if (chunk.Data.Length > ISnapshotWriter.MaxChunkBytes)
        {
            return $"It has a piece of {chunk.Data.Length} bytes";
        }

        try
        {
            _intake!.Add(chunk.Data.Span);
            if (!chunk.Done)
            {
                return null;
            }

            CoordStateMachine machine = _intake.Finish();
            if (machine.LastApplied != chunk.Snapshot.Index.Value)
            {
                return $"It should end at entry {chunk.Snapshot.Index}, but ends at {machine.LastApplied}";
            }

            Received = TreeLoader.Known(machine, chunk.Snapshot, options);
            _intake = null;
            return null;
        }
        catch (SnapshotFormatException e)
        {
            return e.Message.TrimEnd('.');
        }
        catch (FeatureLevelException) when (
            links.FeatureLevelOf(status.Leader) <= options.FeatureLevel || !links.MayStopThisMember(status.Leader))
        {
            return "It has a feature level that no member is known to have";
        }
    }
}
