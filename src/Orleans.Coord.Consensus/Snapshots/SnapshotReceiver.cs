namespace Orleans.Coord.Consensus;

/// <summary>
/// Receives the leader's snapshot piece by piece, as the host has room: Raft paper, section 7. It starts over with each
/// new leader, because that leader's snapshot may have other bytes.
/// </summary>
internal sealed class SnapshotReceiver(RaftCore core, Outbox outbox)
{
    private readonly List<SnapshotChunk> _received = [];
    private Inbound? _inbound;

    /// <summary>The leader sends a piece of a snapshot that this member needs.</summary>
    public void Handle(InstallSnapshot install)
    {
        SnapshotMetadata snapshot = install.Snapshot;
        if (_inbound is null || !_inbound.IsFor(snapshot) || _inbound.Leader != install.From
            || _inbound.Term != core.Term)
        {
            // The host must not report a piece of the earlier snapshot as one of this.
            _received.Clear();
            _inbound = new Inbound(snapshot, install.From, core.Term);
        }

        TakeChunk(_inbound, install);
    }

    /// <summary>See <see cref="RaftNode.SnapshotChunkTaken"/>.</summary>
    public void ChunkTaken(in SnapshotChunk chunk)
    {
        if (_inbound is { } inbound && inbound.IsFor(chunk.Snapshot) && inbound.Awaiting)
        {
            Invariant.Check(chunk.Offset + chunk.Data.Length == inbound.NextOffset);
            Invariant.Check(!inbound.Complete || chunk.Done);
            inbound.Awaiting = false;
            if (!inbound.Complete)
            {
                Acknowledge(inbound);
            }
        }
    }

    /// <summary>Forgets the snapshot that is being received.</summary>
    public void Abort() => _inbound = null;

    /// <summary>
    /// A snapshot is durable. Returns the leader that sent it; none if another one was being received.
    /// </summary>
    public ReplicaId Finish(SnapshotMetadata snapshot)
    {
        ReplicaId leader = _inbound is { } inbound && inbound.IsFor(snapshot) ? inbound.Leader : ReplicaId.None;
        _inbound = null;
        return leader;
    }

    /// <summary>Takes the pieces that the host is to write.</summary>
    public SnapshotChunk[] Take() => Ready.Take(_received);

    private void TakeChunk(Inbound inbound, InstallSnapshot install)
    {
        Invariant.Check(inbound.NextOffset >= 0);
        if (inbound.Awaiting || inbound.Complete)
        {
            return;
        }

        if (install.Offset != inbound.NextOffset)
        {
            Acknowledge(inbound);
            return;
        }

        inbound.NextOffset += install.Data.Length;
        inbound.Awaiting = true;
        inbound.Complete = install.Done;
        _received.Add(new SnapshotChunk(inbound.Snapshot, install.Offset, install.Data, install.Done));
        Invariant.Check(inbound.NextOffset >= install.Offset);
    }

    private void Acknowledge(Inbound inbound) => outbox.Send(new InstallSnapshotResponse(
        core.Id, inbound.Leader, inbound.Term, inbound.Snapshot.Index, inbound.NextOffset));

    /// <summary>A snapshot that is being received.</summary>
    private sealed class Inbound(SnapshotMetadata snapshot, ReplicaId leader, Term term)
    {
        public SnapshotMetadata Snapshot { get; } = snapshot;

        public ReplicaId Leader { get; } = leader;

        public Term Term { get; } = term;

        public long NextOffset { get; set; }

        /// <summary>Whether the host still has a piece to write.</summary>
        public bool Awaiting { get; set; }

        /// <summary>Whether the last piece has arrived.</summary>
        public bool Complete { get; set; }

        public bool IsFor(SnapshotMetadata other) => other.Index == Snapshot.Index && other.Term == Snapshot.Term;
    }
}
