using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Reacts when there is a new leader, or when the link to the leader breaks. What was sent to it may then be lost.
/// </summary>
internal sealed class LeaderWatch(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, ReplicaStatus status, GroupPace pace, PeerLinks links,
    SessionExpiry expiry, Heartbeats heartbeats, Attaching attaching, Forwarding forwarding, Resending resending,
    ServiceGate gate)
{
    private Term _term;

    /// <summary>The consensus core has a new leader, or none.</summary>
    public void Changed(SoftState state)
    {
        if (state.Leader == status.Leader && state.Term == _term)
        {
            return;
        }

        if (status.Leader == options.Id)
        {
            expiry.Leases.Clear();
            heartbeats.BeginVouching();
        }

        if (status.Leader != ReplicaId.None && state.Leader == ReplicaId.None)
        {
            gate.LostLeader();
        }

        attaching.LeaderChanged(state);
        status.Leader = state.Leader;
        _term = state.Term;
        heartbeats.LeaderChanged();
        resending.Lost();
        forwarding.Clear();
        if (raft.Leads() && !status.IsAlone)
        {
            expiry.TakeOverExpiries();
        }

        if (status.Leader != ReplicaId.None && !status.IsAlone)
        {
            // Does not wait for the next tick, so that a change of leader costs the clients only one round trip.
            resending.ResendAll();
        }
    }

    /// <summary>The link to a member broke; what was on its way is lost.</summary>
    public void Unreachable(ReplicaId peer)
    {
        links.Unreachable(peer);
        pace.Forget(peer);
        Lost(peer);
    }

    /// <summary>What waited for a member is lost, as if its link had broken.</summary>
    public void ForgetWhatIsLost()
    {
        foreach (ReplicaId peer in links.Lanes!.Lost)
        {
            Lost(peer);
        }

        links.Lanes.Lost.Clear();
    }

    private void Lost(ReplicaId peer)
    {
        raft.PeerUnreachable(peer);
        raftWork.IsPending = true;
        if (peer == status.Leader)
        {
            resending.Lost();
            attaching.LostOnWay();
        }
    }
}
