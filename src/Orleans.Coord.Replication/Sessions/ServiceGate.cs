using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>Decides whether this member serves clients fully, serves only reads, or serves nobody.</summary>
internal sealed class ServiceGate(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status, Lag lag,
    ClientTable table, LocalSessions local, Attaching attaching, Joining joining, Heartbeats heartbeats,
    MembershipSteering membership)
{
    private long _leaderlessSinceMs = clock.Now.MonotonicMs;

    // Since when it has served only reads although it has a leader, in the time that this process ran.
    private long? _laggingSinceRanMs;

    /// <summary>This member no longer knows a leader.</summary>
    public void LostLeader() => _leaderlessSinceMs = clock.Now.MonotonicMs;

    /// <summary>
    /// Time has passed. A member with a leader asks whether it may serve; one without may serve reads.
    /// </summary>
    public void OpenIfDue()
    {
        if (!status.CanServe && !raft.Leads() && !membership.IsRemoved && status.Leader != ReplicaId.None)
        {
            joining.Ask();
        }

        // A member without entries may have lost its disk. Its tree would tell clients that all znodes are gone.
        bool isDue = options.ReadOnlyMode && !status.IsReadOnly && !status.CanServe && membership.IsMember
            && !membership.IsRemoved && status.Leader == ReplicaId.None && tree.Machine.LastApplied > 0
            && !tree.IsBehind(raft.Log.Commit) && clock.Now.MonotonicMs - _leaderlessSinceMs >= options.TickTimeMs;
        status.IsReadOnly |= isDue;
    }

    /// <summary>Time has passed. A member that was removed, is cut off or cannot follow stops serving.</summary>
    public void CloseIfDue()
    {
        if (!raft.Leads() && (status.CanServe || status.IsReadOnly) && membership.IsRemoved)
        {
            Close("this member was removed from the ensemble");
        }

        if (!raft.Leads() && status.CanServe && heartbeats.IsCutOff())
        {
            Close("no leader has acknowledged this member's sessions for too long");
        }

        bool lags = status.IsReadOnly && !raft.Leads() && status.Leader != ReplicaId.None;
        _laggingSinceRanMs = lags ? _laggingSinceRanMs ?? clock.RanMs : null;
        if ((!raft.Leads() && status.CanServe && lag.IsTooLong(heartbeats.RoundTripMs))
            || clock.RanMs - _laggingSinceRanMs > Lag.FrozenMs)
        {
            Close("this member cannot follow the group, so its tree is out of date; check its disk and its network");
        }
    }

    /// <summary>Serves all clients from now on.</summary>
    public void Open()
    {
        if (status.IsReadOnly)
        {
            // Its clients reconnect, to any member, and write again.
            table.CloseAll("there is a quorum again, so its client can reconnect and write");
        }

        status.CanServe = true;
        status.IsReadOnly = false;
        joining.Clear();
        if (!options.LocalSessions)
        {
            local.Clear();
        }
    }

    /// <summary>Serves nobody from now on.</summary>
    public void Close(string why)
    {
        status.CanServe = false;
        status.IsReadOnly = false;
        table.CloseAll(why);
        attaching.Drop();
    }
}
