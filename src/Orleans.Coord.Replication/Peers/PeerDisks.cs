namespace Orleans.Coord.Replication;

/// <summary>How full a member's disk is.</summary>
internal enum DiskState : byte
{
    /// <summary>It has more than its reserve.</summary>
    Roomy,

    /// <summary>It has room only for writes that free space.</summary>
    Low,

    /// <summary>It has no room for those either, until its next snapshot.</summary>
    Spent,
}

/// <summary>
/// Members tell each other while their disks are low. Otherwise the clients of a member with a large disk could fill
/// the disks of a majority. Then not even a delete could be committed.
/// </summary>
internal sealed class PeerDisks(ReplicaCore core)
{
    private const int EveryMs = 500;
    private const int ValidMs = 5000;

    private readonly Dictionary<ReplicaId, (DiskState State, long UntilMs)> _heard = [];
    private (DiskState State, long AtMs) _told;
    private long _lowUntilMs = long.MinValue;
    private DiskState _group;

    /// <summary>This member's disk.</summary>
    /// <remarks>Deletes take room in the log too. They must leave room for the snapshot that frees it.</remarks>
    public DiskState Own => !core.IsDiskLow ? DiskState.Roomy
        : core.LowDiskBytes > core.Options.LowDiskLogBytes ? DiskState.Spent : DiskState.Low;

    /// <summary>Whether this member's disk is at least so full, or every majority has a disk that is.</summary>
    public bool Reach(DiskState state) => Own >= state || _group >= state;

    /// <summary>Judges the group, and reports a change. While any disk is low, all members keep reporting.</summary>
    public void EndTurn(PeerLinks links)
    {
        bool isAnyLow = Own != DiskState.Roomy || core.Now.MonotonicMs < _lowUntilMs;
        _group = !isAnyLow || !Blocks(DiskState.Low, links) ? DiskState.Roomy
            : Blocks(DiskState.Spent, links) ? DiskState.Spent : DiskState.Low;
        if (!core.IsAlone && (Own != _told.State || (isAnyLow && core.Now.MonotonicMs - _told.AtMs >= EveryMs)))
        {
            _told = (Own, core.Now.MonotonicMs);
            links.Begin(EnvelopeKind.Disk).Write([(byte)Own]);
            links.SendToOthers(core.Raft.Configuration.Voters);
            links.SendToOthers(core.Raft.Configuration.Learners);
        }
    }

    /// <summary>Another member reports.</summary>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (body is [(byte)DiskState.Low or (byte)DiskState.Spent])
        {
            _lowUntilMs = core.Now.MonotonicMs + ValidMs;
            _heard[from] = ((DiskState)body[0], _lowUntilMs);
        }
        else
        {
            _heard.Remove(from);
        }
    }

    private bool Blocks(DiskState state, PeerLinks links) =>
        Blocks(core.Raft.Configuration.Voters, state, links) || Blocks(core.Raft.Configuration.Outgoing, state, links);

    // A voter that is away has no room to offer. But absence alone is not a full disk.
    private bool Blocks(ReadOnlySpan<ReplicaId> voters, DiskState state, PeerLinks links)
    {
        (int full, int away) = (0, 0);
        foreach (ReplicaId voter in voters)
        {
            (DiskState heard, long untilMs) = _heard.GetValueOrDefault(voter);
            bool isFull = heard >= state && core.Now.MonotonicMs < untilMs;
            full += isFull ? 1 : 0;
            away += !isFull && voter != core.Options.Id && links.FeatureLevelOf(voter) == 0 ? 1 : 0;
        }

        return full > 0 && 2 * (full + away) >= voters.Length;
    }
}
