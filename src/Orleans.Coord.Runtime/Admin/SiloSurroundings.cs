using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>What a report needs to know about a silo besides its replica.</summary>
internal sealed record SiloSurroundings
{
    /// <summary>Where the data are.</summary>
    public required ReplicaStorage Storage { get; init; }

    /// <summary>The counters of the links to other members; null without links.</summary>
    public Func<PeerCounters?> LinkCounters { get; init; } = () => null;

    /// <inheritdoc cref="IMemberLinks.Drops"/>
    public Func<long?> GrainLinkDrops { get; init; } = () => null;

    /// <summary>How often a limit has refused an Orleans client.</summary>
    public Func<long> GrainRefusals { get; init; } = () => 0;

    /// <inheritdoc cref="SiloEnvironment.IsInCluster"/>
    public Func<bool?> IsInCluster { get; init; } = () => null;

    /// <summary>Whether the database with the data answers; null if the data are on this machine.</summary>
    public Func<bool?> IsStorageAnswering { get; init; } = () => null;
}
