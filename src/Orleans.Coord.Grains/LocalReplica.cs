using System.Buffers;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains;

/// <summary>A replica that this silo runs, as its grains see it.</summary>
/// <param name="Id">The member.</param>
/// <param name="Frontend">Its mailbox, for client connections.</param>
public sealed record LocalReplica(ReplicaId Id, ICoordFrontend Frontend)
{
    /// <summary>The same mailbox, for the other members' envelopes. Only a namespace's member gets them here.</summary>
    internal IPeerObserver? Peers { get; init; }

    /// <summary>Its links to the other members of a namespace.</summary>
    internal GrainPeerTransport? Links { get; init; }

    /// <summary>Whether to take envelopes from a member with this data.</summary>
    internal Func<ReplicaId, PeerIdentity, bool> Admit { get; init; } = static (_, _) => false;

    /// <summary>Whether <see cref="Admit"/> has welcomed this run of a member's data. It never waits.</summary>
    internal Func<ReplicaId, ulong, bool> HasAdmitted { get; init; } = static (_, _) => false;

    /// <summary>Cancelled if it fails or stops before Orleans does. That ends the grains' connections.</summary>
    public CancellationToken Failed { get; init; }

    /// <summary>
    /// Ends the connections that need no grain; by default <see cref="Failed"/>. Grain calls end when the silo begins
    /// to stop, but after that its grains release their locks, and Orleans writes to its membership table.
    /// </summary>
    internal CancellationToken Stopped { get => field.CanBeCanceled ? field : Failed; init; }

    /// <summary>Its <see cref="ReplicaOptions.LargeBuffers"/>. Connections exchange buffers with it.</summary>
    public ArrayPool<byte>? LargeBuffers { get; init; }
}
