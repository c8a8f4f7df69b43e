using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server;

/// <summary>
/// What a replica needs from the silo around it, above all its links to the other members. The silo's composition is
/// the host of the root group's replica, and each member of a namespace has a host of its own.
/// </summary>
internal interface ISiloHost : IAsyncDisposable
{
    /// <summary>The group's voters at its first start; empty for a member that joins later.</summary>
    IReadOnlyList<ReplicaId> Voters { get; }

    /// <summary>See <see cref="PeerSecurity.KeyCertificate"/>.</summary>
    EnsembleCertificate? Key => null;

    /// <summary>The counters of the links to the other members; null without links.</summary>
    PeerCounters? LinkCounters { get; }

    /// <summary>How often links through grains had no room for messages; null without such links.</summary>
    long? GrainLinkDrops => null;

    /// <summary>How often a limit has refused an Orleans client.</summary>
    long GrainRefusals => 0;

    /// <summary>Whether the database with the replicas answers; null if they are on this machine.</summary>
    bool? IsStorageAnswering => null;

    /// <summary>Whether the silo is in its Orleans cluster now; null if this host does not join one itself.</summary>
    bool? IsInCluster => null;

    /// <summary>Completes when the host has started fully. That can be long after <see cref="StartAsync"/>.</summary>
    Task Started => Task.CompletedTask;

    /// <summary>Completes if the host ends by itself.</summary>
    Task<Exception> Failure { get; }

    /// <summary>Whether an envelope for a member could be sent right now; null if this is not known.</summary>
    bool? IsLinkedTo(ReplicaId member);

    /// <summary>Adds to a replica's options what the host knows about its group.</summary>
    ReplicaOptions Complete(ReplicaOptions options) => options;

    /// <summary>
    /// Makes the links to the other members; null for a group of one. They drop what is sent before the start.
    /// </summary>
    /// <param name="replica">The replica, which receives the messages.</param>
    /// <param name="memory">What this member remembers about the others' data.</param>
    /// <param name="beginning">How this member's data began.</param>
    /// <exception cref="StartupException">Its port is not available.</exception>
    IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning);

    /// <summary>Connects a replica, whose data this process owns, to the other members.</summary>
    /// <exception cref="StartupException">This silo cannot join them.</exception>
    Task StartAsync(ReplicaHost replica);

    /// <summary>
    /// Ends everything else that needs the replica's storage. Called when the clients are gone and the replica is about
    /// to end.
    /// </summary>
    ValueTask StopAsync();
}
