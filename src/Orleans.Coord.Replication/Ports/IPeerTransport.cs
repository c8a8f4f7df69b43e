using System.Net;

namespace Orleans.Coord.Replication;

/// <summary>
/// Carries envelopes between the members of a group. An envelope may be lost but is never changed. Envelopes keep their
/// order only while a link lasts. The replica calls it in its turn, and nothing here waits.
/// </summary>
public interface IPeerTransport
{
    /// <summary>Whether each sender has the key or a certificate, or the operator trusts the whole network.</summary>
    bool IsTrusted => false;

    /// <summary>
    /// Whether a sender is unknown: neither <see cref="SetPeers"/>, nor the settings, nor the host's cluster names it.
    /// </summary>
    bool IsGuest(ReplicaId sender) => false;

    /// <summary>Queues an envelope for a member. Copies the bytes. Drops it if the queue is full.</summary>
    void Send(ReplicaId to, ReadOnlySpan<byte> envelope);

    /// <summary>
    /// Sets the other members and where each listens. Called with all of them, in the turn that learns of a change.
    /// Links to members that stay in place are not disturbed. A transport that finds members by their ids alone may
    /// ignore it.
    /// </summary>
    /// <param name="peers">The others.</param>
    /// <param name="refused">Former members, which must not be linked.</param>
    void SetPeers(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers, IReadOnlySet<ReplicaId> refused)
    {
    }

    /// <summary>
    /// A member's message cannot be true. Closes its link if there is one, counts the message, and logs each reason
    /// once. The member may link again. Nothing that it says is a reason for this member to stop.
    /// </summary>
    /// <param name="peer">The member that sent it.</param>
    /// <param name="reason">What cannot be true, for the operator.</param>
    void Blame(ReplicaId peer, string reason)
    {
    }

    /// <summary>The replica has dropped a large message. Counts and logs that. The sender tries again.</summary>
    /// <param name="peer">The member that the message was for, or came from.</param>
    /// <param name="reason">Why, for the operator.</param>
    void Dropped(ReplicaId peer, string reason)
    {
    }

    /// <summary>The turn is over: sends what was queued, in one write for each link.</summary>
    void Flush();
}

/// <summary>Receives what a transport brings. The transport's threads call it, so it posts to the mailbox.</summary>
public interface IPeerObserver
{
    /// <summary>
    /// An envelope came. The receiver keeps slices of it, so it owns the memory from now on, which is never reused.
    /// </summary>
    void Received(ReplicaId from, ReadOnlyMemory<byte> envelope);

    /// <summary>The same. If <paramref name="hasMore"/>, another follows at once, and may share its turn.</summary>
    void Received(ReplicaId from, ReadOnlyMemory<byte> envelope, bool hasMore) => Received(from, envelope);

    /// <summary>The link to a member broke, or could not be made. What was queued for it is lost.</summary>
    void Unreachable(ReplicaId peer);

    /// <summary>A member has seen newer data of this one. No envelopes pass until it withdraws that.</summary>
    void TakenForOldCopy(ReplicaId accuser)
    {
    }
}
