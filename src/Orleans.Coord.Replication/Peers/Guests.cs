namespace Orleans.Coord.Replication;

/// <summary>
/// Decides whether a guest may take part in the consensus. A guest is a sender that neither the log nor the host knows.
/// Raft obeys such senders, because they may have been added while this member was away (Ongaro's thesis, section 4.1).
/// But any guest could then lead after the next election. So a known member must vouch for it first.
/// </summary>
internal sealed class Guests(ReplicaCore core, PeerLinks links)
{
    private const int AskEveryMs = 100;

    private readonly HashSet<ReplicaId> _admitted = [];
    private readonly Dictionary<ReplicaId, long> _askedMs = [];

    // When this member last had a leader, in ReplicaCore.RanMs.
    private long _ledMs;

    // All who could vouch may be gone for good, or run an older version. Then a trusted link is enough.
    private bool HasWaitedEnough => core.RanMs - _ledMs
        >= (long)CoordLimits.GuestElectionTimeouts * core.Options.Raft.ElectionTicks * core.Options.TickMs;

    /// <summary>
    /// Whether the sender's consensus messages count. If not, this asks the known members about it. Call it for each
    /// such message, because it also notes that there is a leader.
    /// </summary>
    public bool TryAdmit(ReplicaId sender)
    {
        _ledMs = core.Raft.Leader == ReplicaId.None ? _ledMs : core.RanMs;
        // A leader stays one while it removes itself, or sends configurations from before its own time.
        if (sender == core.Raft.Leader || links.IsKnown(sender) || _admitted.Contains(sender))
        {
            return true;
        }

        if (HasWaitedEnough && core.Peers!.IsTrusted)
        {
            _admitted.Add(sender);
            return true;
        }

        core.Counters.IgnoredGuestMessages++;
        AskAbout(sender);
        return false;
    }

    /// <summary>A known member asks about its guest. It gets an answer only if that is a member here.</summary>
    public void TakeQuestion(ReplicaId from, ReplicaId guest)
    {
        if (core.Raft.Configuration.Contains(guest))
        {
            links.Begin(EnvelopeKind.Vouch).Write([guest.Value]);
            links.Send(from);
        }
    }

    /// <summary>A known member says that a guest is a member. The guest repeats what was ignored.</summary>
    public void TakeVouch(ReplicaId guest) => _admitted.Add(guest);

    private void AskAbout(ReplicaId guest)
    {
        if (_askedMs.TryGetValue(guest, out long lastMs) && core.Now.MonotonicMs - lastMs < AskEveryMs)
        {
            return;
        }

        _askedMs[guest] = core.Now.MonotonicMs;
        links.Begin(EnvelopeKind.VouchRequest).Write([guest.Value]);
        links.SendToKnown();
    }
}
