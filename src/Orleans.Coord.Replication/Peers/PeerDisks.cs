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

    /// <summary>This member's disk.</summary>
    /// <remarks>Deletes take room in the log too. They must leave room for the snapshot that frees it.</remarks>
    public DiskState Own => !core.IsDiskLow ? DiskState.Roomy
        : core.LowDiskBytes > core.Options.LowDiskLogBytes ? DiskState.Spent : DiskState.Low;

    /// <summary>Whether this member's disk is at least so full, or every majority has a disk that is.</summary>
    public bool Reach(DiskState state)
    {
        if (Own >= state || _heard.Count == 0)
        {
            return Own >= state;
        }

        ReadOnlySpan<ReplicaId> voters = core.Raft.Configuration.Voters;
        int full = 0;
        foreach (ReplicaId voter in voters)
        {
            (DiskState heard, long untilMs) = _heard.GetValueOrDefault(voter);
            full += heard >= state && core.Now.MonotonicMs < untilMs ? 1 : 0;
        }

        return 2 * full >= voters.Length;
    }

    /// <summary>The turn ends. Tells the others of a change, and repeats that the disk is low.</summary>
    public void TellIfDue(PeerLinks links)
    {
        if (Own == _told.State && (Own == DiskState.Roomy || core.Now.MonotonicMs - _told.AtMs < EveryMs))
        {
            return;
        }

        _told = (Own, core.Now.MonotonicMs);
        links.Begin(EnvelopeKind.Disk).Write([(byte)Own]);
        links.SendToAll();
    }

    /// <summary>Another member reports.</summary>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (body is [(byte)DiskState.Low or (byte)DiskState.Spent])
        {
            _heard[from] = ((DiskState)body[0], core.Now.MonotonicMs + ValidMs);
        }
        else
        {
            _heard.Remove(from);
        }
    }
}
