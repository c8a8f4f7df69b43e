namespace Orleans.Coord.Replication;

/// <summary>Decides whether this member serves clients fully, serves only reads, or serves nobody.</summary>
internal sealed class ServiceGate(
    ReplicaCore core, ClientTable table, LocalSessions local, Attaching attaching, Joining joining,
    Heartbeats heartbeats, MembershipSteering membership)
{
    private long _leaderlessSinceMs = core.Now.MonotonicMs;

    // Since when it has served only reads although it has a leader, in the time that this process ran.
    private long? _laggingSinceRanMs;

    /// <summary>This member no longer knows a leader.</summary>
    public void LostLeader() => _leaderlessSinceMs = core.Now.MonotonicMs;

    /// <summary>
    /// Time has passed. A member with a leader asks whether it may serve; one without may serve reads.
    /// </summary>
    public void OpenIfDue()
    {
        if (!core.CanServe && !core.Leads && !membership.IsRemoved && core.Leader != ReplicaId.None)
        {
            joining.Ask();
        }

        // A member without entries may have lost its disk. Its tree would tell clients that all znodes are gone.
        bool isDue = core.Options.ReadOnlyMode && !core.IsReadOnly && !core.CanServe && membership.IsMember
            && !membership.IsRemoved && core.Leader == ReplicaId.None && core.Machine.LastApplied > 0
            && !core.IsStateBehind && core.Now.MonotonicMs - _leaderlessSinceMs >= core.Options.TickTimeMs;
        core.IsReadOnly |= isDue;
    }

    /// <summary>Time has passed. A member that was removed, is cut off or cannot follow stops serving.</summary>
    public void CloseIfDue()
    {
        if (!core.Leads && (core.CanServe || core.IsReadOnly) && membership.IsRemoved)
        {
            Close("this member was removed from the ensemble");
        }

        if (!core.Leads && core.CanServe && heartbeats.IsCutOff())
        {
            Close("no leader has acknowledged this member's sessions for too long");
        }

        bool lags = core.IsReadOnly && !core.Leads && core.Leader != ReplicaId.None;
        _laggingSinceRanMs = lags ? _laggingSinceRanMs ?? core.RanMs : null;
        if ((!core.Leads && core.CanServe && core.Lag.IsTooLong(heartbeats.RoundTripMs))
            || core.RanMs - _laggingSinceRanMs > Lag.FrozenMs)
        {
            Close("this member cannot follow the group, so its tree is out of date; check its disk and its network");
        }
    }

    /// <summary>Serves all clients from now on.</summary>
    public void Open()
    {
        if (core.IsReadOnly)
        {
            // Its clients reconnect, to any member, and write again.
            table.CloseAll("there is a quorum again, so its client can reconnect and write");
        }

        core.CanServe = true;
        core.IsReadOnly = false;
        joining.Clear();
        if (!core.Options.LocalSessions)
        {
            local.Clear();
        }
    }

    /// <summary>Serves nobody from now on.</summary>
    public void Close(string why)
    {
        core.CanServe = false;
        core.IsReadOnly = false;
        table.CloseAll(why);
        attaching.Drop();
    }
}
