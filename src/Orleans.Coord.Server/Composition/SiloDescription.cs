using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Composition;

/// <summary>Who starts the Orleans that a silo's grains run in.</summary>
internal enum OrleansOwner
{
    /// <summary>Nobody. The silo has no grains.</summary>
    None,

    /// <summary>The silo itself.</summary>
    Silo,

    /// <summary>The application that the silo is part of.</summary>
    Application,
}

/// <summary>
/// What a silo is: who it is, who the other members are, where its data are, which ports it has, and whose Orleans it
/// uses. Each way to start a silo makes one from its settings, and <see cref="SiloComposition"/> does the rest.
/// </summary>
internal sealed partial record SiloDescription
{
    private SiloDescription()
    {
    }

    /// <summary>The settings, with the addresses and the id that follow from them.</summary>
    public required CoordSettings Settings { get; init; }

    /// <summary>What the silo is part of.</summary>
    public required SiloEnvironment Environment { get; init; }

    /// <summary>Who starts Orleans.</summary>
    public required OrleansOwner Owner { get; init; }

    /// <summary>The name of the group. Members refuse those with another name.</summary>
    public required string Name { get; init; }

    /// <summary>How the members authenticate each other.</summary>
    public required PeerSecurity Security { get; init; }

    /// <summary>Where the data are; null if a database has them.</summary>
    public required ReplicaStorage? Storage { get; init; }

    /// <summary>Finds this silo's id and the members; null if the settings name them.</summary>
    public ClusterBootstrap? Bootstrap { get; private init; }

    /// <summary>The members and their addresses; null if the silo is alone, or asks Orleans for them.</summary>
    public Members? Members { get; private init; }

    /// <summary>The database of <c>Coord:Database</c>; null for none.</summary>
    public IClusterDatabase? Database { get; private init; }

    /// <summary>The group's voters at its first start; empty for a member that joins later.</summary>
    public IReadOnlyList<ReplicaId> Voters => Settings.Join ? []
        : Members is not null ? [.. Members.ById.Keys]
        : Settings.VoterIds.Contains(Settings.Replica) ? Settings.VoterIds
        : [];

    /// <summary>Whether Orleans keeps its membership in the tree, so that it starts after the replica.</summary>
    public bool OrleansNeedsTree => Bootstrap is not null;

    /// <summary>Whether we supply Orleans' table of silos. With <c>AddCoord</c> it is the application's.</summary>
    public bool HasOwnTable => Owner == OrleansOwner.Silo || OrleansNeedsTree;

    /// <summary>
    /// Whether the Orleans silo is named after its replica. Voters find each other by these names, and so do older
    /// silos of the program. Otherwise an application's silo keeps the name that it has.
    /// </summary>
    public bool NamesSilo => Owner == OrleansOwner.Silo || !OrleansNeedsTree;

    /// <summary>Whether the data end with the process.</summary>
    public bool IsInMemory => Storage?.Disk is MemoryDisk;

    /// <summary>Where the replicas may run.</summary>
    public ReplicaHomes Homes => Storage is null ? ReplicaHomes.AnySilo : ReplicaHomes.OwnSilo;

    /// <summary>Whether it runs members of namespaces. They need Orleans and a disk.</summary>
    public bool CarriesNamespaces => Owner != OrleansOwner.None && Storage is { Disk: not MemoryDisk };

    /// <summary>Whether a new member becomes one without an operator.</summary>
    public bool JoinsByItself => Owner != OrleansOwner.None || Bootstrap is not null;

    /// <summary>Where the port for Orleans clients listens, if the silo starts Orleans.</summary>
    public IPAddress GrainClientAddress { get; private init; } = IPAddress.Loopback;

    /// <summary>One line for the operator that says what the silo is part of.</summary>
    public string Title => Owner switch
    {
        OrleansOwner.None =>
            (Members is null ? "one silo" : $"silo {Settings.ReplicaId} of an ensemble") + ", standalone host",
        OrleansOwner.Application => $"replica {Settings.ReplicaId} in an application's silo",
        _ => (Settings.IsGrouped || Members is not null ? $"silo {Settings.ReplicaId} of a group" : "one silo")
            + ", Orleans host" + (Storage is null ? ", replicas in grain storage" : ""),
    };

    /// <summary>A warning about ports that keep nobody out; null for none.</summary>
    public string? Warning { get; private init; }

    /// <summary>The settings that were given but have no effect on such a silo, each with the reason.</summary>
    public IReadOnlyList<(string Name, string Reason)> Unused { get; private init; } = [];

    /// <summary>The description with this silo's id and the members. A silo that joins waits here for its id.</summary>
    /// <exception cref="StartupException">This silo does not belong to the cluster. The message says why.</exception>
    /// <exception cref="Replication.StorageException">The data directory cannot be read.</exception>
    public async Task<SiloDescription> SettleAsync(ILogger logger, CancellationToken cancelled)
    {
        if (Bootstrap is null)
        {
            return this;
        }

        (int id, bool joins, Members members) = await Bootstrap.SettleAsync(Name, Storage!, logger, cancelled);
        return this with
        {
            Members = members,
            Settings = Settings with { ReplicaId = id, Join = joins, Members = members.ToString() },
        };
    }
}
