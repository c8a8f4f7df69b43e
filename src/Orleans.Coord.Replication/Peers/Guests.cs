using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Decides whether a guest may take part in the consensus. A guest is a sender that neither the log nor the host knows.
/// Raft obeys such senders, because they may have been added while this member was away (Ongaro's thesis, section 4.1).
/// But any guest could then lead after the next election. So a known member must vouch for it first.
/// </summary>
internal sealed class Guests(
    ReplicaOptions options, RaftNode raft, ReplicaTime clock, ReplicaCounters counters, IPeerTransport? transport,
    PeerLinks links)
{
    private const int AskEveryMs = 100;

    private readonly HashSet<ReplicaId> _admitted = [];
    private readonly Dictionary<ReplicaId, long> _askedMs = [];

    // When this member last had a leader, in ReplicaTime.RanMs.
    private long _ledMs;

    // All who could vouch may be gone for good, or run an older version. Then a trusted link is enough.
    private bool HasWaitedEnough => clock.RanMs - _ledMs
        >= (long)CoordLimits.GuestElectionTimeouts * options.Raft.ElectionTicks * options.TickMs;

    /// <summary>
    /// Whether the sender's consensus messages count. If not, this asks the known members about it. Call it for each
    /// such message, because it also notes that there is a leader.
    /// </summary>
    public bool TryAdmit(ReplicaId sender)
    {
        _ledMs = raft.Leader == ReplicaId.None ? _ledMs : clock.RanMs;
        // A leader stays one while it removes itself, or sends configurations from before its own time.
        if (sender == raft.Leader || links.IsKnown(sender) || _admitted.Contains(sender))
        {
            return true;
        }

        if (HasWaitedEnough && transport!.IsTrusted)
        {
            _admitted.Add(sender);
            return true;
        }

        counters.IgnoredGuestMessages++;
        AskAbout(sender);
        return false;
    }

    /// <summary>A known member asks about its guest. It gets an answer only if that is a member here.</summary>
    public void TakeQuestion(ReplicaId from, ReplicaId guest)
    {
        if (raft.Configuration.Contains(guest))
        {
            links.Begin(EnvelopeKind.Vouch).Write([guest.Value]);
            links.Send(from);
        }
    }

    /// <summary>A known member says that a guest is a member. The guest repeats what was ignored.</summary>
    public void TakeVouch(ReplicaId guest) => _admitted.Add(guest);

    private void AskAbout(ReplicaId guest)
    {
        if (_askedMs.TryGetValue(guest, out long lastMs) && clock.Now.MonotonicMs - lastMs < AskEveryMs)
        {
            return;
        }

        _askedMs[guest] = clock.Now.MonotonicMs;
        links.Begin(EnvelopeKind.VouchRequest).Write([guest.Value]);
        links.SendToKnown();
    }
}
