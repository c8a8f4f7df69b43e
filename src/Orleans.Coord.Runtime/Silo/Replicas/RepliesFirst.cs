using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Sends a turn's replies to clients before its messages to the other members. A turn that answers a write also tells
/// the members that the write is committed. The client waits for its reply, but no member waits for that news.
/// </summary>
/// <param name="links">The links.</param>
/// <param name="outputs">What the turn has written to clients.</param>
internal sealed class RepliesFirst(IPeerTransport links, TurnOutputs outputs) : IPeerTransport
{
    // With many clients, the others would wait too long for the next entries.
    private const int Few = 2;

    public bool IsTrusted => links.IsTrusted;

    public bool IsGuest(ReplicaId sender) => links.IsGuest(sender);

    public void Send(ReplicaId to, ReadOnlySpan<byte> envelope) => links.Send(to, envelope);

    public void SetPeers(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers, IReadOnlySet<ReplicaId> refused) =>
        links.SetPeers(peers, refused);

    public void Blame(ReplicaId peer, string reason) => links.Blame(peer, reason);

    public void Dropped(ReplicaId peer, string reason) => links.Dropped(peer, reason);

    public void Flush()
    {
        if (outputs.Count <= Few)
        {
            outputs.Flush(outputs.EndTurn());
        }

        links.Flush();
    }
}
