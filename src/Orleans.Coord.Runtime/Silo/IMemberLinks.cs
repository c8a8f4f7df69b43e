using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// A replica's links to the other members of its group: sockets for the root group, and grain calls for a namespace.
/// Whoever has made them starts and stops them.
/// </summary>
internal interface IMemberLinks
{
    /// <summary>The group's voters at its first start; empty for a member that joins later.</summary>
    IReadOnlyList<ReplicaId> Voters { get; }

    /// <summary>What the links have counted.</summary>
    IEnumerable<Figure> Figures => [];

    /// <summary>Whether an envelope for a member could be sent right now; null if this is not known.</summary>
    bool? IsLinkedTo(ReplicaId member) => null;

    /// <summary>Whether a link is up in either direction. With a blocked thread pool, a member only sends.</summary>
    bool Hears(ReplicaId member) => false;

    /// <summary>Adds to a replica's options what the links know about its group.</summary>
    ReplicaOptions Complete(ReplicaOptions options) => options;

    /// <summary>Makes the transport. It drops what is sent before the links are started.</summary>
    /// <param name="replica">The replica, which receives the messages.</param>
    /// <param name="memory">What this member remembers about the others' data.</param>
    /// <param name="beginning">How this member's data began.</param>
    IPeerTransport Open(ReplicaHost replica, PeerMemory memory, Beginning beginning);
}
