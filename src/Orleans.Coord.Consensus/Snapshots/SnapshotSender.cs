namespace Orleans.Coord.Consensus;

/// <summary>
/// Sends the newest snapshot to followers that need entries from before the log's base: Raft paper, section 7. The host
/// reads the pieces. This class decides which ones, for which follower and when.
/// </summary>
internal sealed class SnapshotSender(RaftCore core, Outbox outbox)
{
    private const int MostDoublings = 2;

    private readonly List<SnapshotRead> _wanted = [];

    public void Start(Progress peer)
    {
        Invariant.Check(core.Leads);
        Invariant.Check(core.Snapshot.Index >= core.Log.BaseIndex);
        peer.BecomeSnapshot(core.Snapshot);
        _wanted.Add(new SnapshotRead(peer.Id, core.Snapshot, 0));
    }

    /// <summary>See <see cref="RaftNode.SupplySnapshotChunk"/>.</summary>
    public void Supply(in SnapshotRead read, ReadOnlyMemory<byte> data, bool done)
    {
        Invariant.Check(done || data.Length > 0);
        Progress? peer = core.PeerOf(read.To);
        bool isAsked = peer?.Snapshot?.Index == read.Snapshot.Index && peer.SnapshotOffset == read.Offset;
        if (isAsked && peer?.Snapshot is { } snapshot)
        {
            Invariant.Check(peer.State == ProgressState.Snapshot);
            outbox.Send(new InstallSnapshot(core.Id, read.To, core.Term, snapshot, read.Offset, data, done));
        }
    }

    /// <summary>See <see cref="RaftNode.SnapshotUnavailable"/>.</summary>
    public void Unavailable(ReplicaId to)
    {
        Progress? peer = core.PeerOf(to);
        if (peer is { State: ProgressState.Snapshot })
        {
            peer.BecomeProbe(peer.Match.Next);
            // The next try comes when the follower answers a heartbeat.
            peer.IsProbeOut = true;
        }
    }

    /// <summary>A follower has room for the next piece.</summary>
    public void Handle(InstallSnapshotResponse response)
    {
        Progress? peer = core.PeerOf(response.From);
        if (peer is null)
        {
            return;
        }

        peer.RecentActive = true;
        bool isAnswer = peer.Snapshot?.Index == response.Index && response.NextOffset != peer.SnapshotOffset;
        if (isAnswer && response.NextOffset == 0 && response.Index != core.Snapshot.Index)
        {
            // The follower starts over. The newest snapshot may fit where the older one did not.
            Start(peer);
        }
        else if (isAnswer)
        {
            (peer.SnapshotOffset, peer.SnapshotRepeats) = (response.NextOffset, 0);
            AskForChunk(peer);
        }
    }

    /// <summary>
    /// A piece or its answer was lost, or the follower is slow: send the same piece again after a while. The wait
    /// grows, so that the copies do not fill a slow link.
    /// </summary>
    public void Tick(int ticks)
    {
        foreach (Progress peer in core.Tracker.Peers)
        {
            if (peer.State == ProgressState.Snapshot
                && (peer.SnapshotWaitTicks += ticks) >= core.Options.ElectionTicks << peer.SnapshotRepeats)
            {
                peer.SnapshotRepeats = Math.Min(peer.SnapshotRepeats + 1, MostDoublings);
                AskForChunk(peer);
            }
        }
    }

    /// <summary>This member is no longer the leader, so it stops sending snapshots.</summary>
    public void Clear() => _wanted.Clear();

    /// <summary>Takes the pieces that the host is to read.</summary>
    public SnapshotRead[] Take() => Ready.Take(_wanted);

    private void AskForChunk(Progress peer)
    {
        Invariant.Check(peer.Snapshot is not null);
        peer.SnapshotWaitTicks = 0;
        // Only the newest read would be sent, and each may have to scan the whole snapshot.
        _wanted.RemoveAll(read => read.To == peer.Id);
        _wanted.Add(new SnapshotRead(peer.Id, peer.Snapshot, peer.SnapshotOffset));
    }
}
