using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// What a silo is: who it is, who the other members are, where its log is, which ports it has, and whose Orleans it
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

    /// <summary>The name of the group. Members refuse those with another name.</summary>
    public required string Name { get; init; }

    /// <summary>How the silos authenticate each other.</summary>
    public required PeerSecurity Security { get; init; }

    /// <summary>Where this member's data are; null if the log is in a store.</summary>
    public required ReplicaStorage? Storage { get; init; }

    /// <summary>The name of the grain storage provider that has the log; null if the log is on disks.</summary>
    public string? GrainStorage { get; init; }

    /// <summary>Finds this silo's id and the members; null for a server without links, and for a store.</summary>
    public ClusterBootstrap? Bootstrap { get; private init; }

    /// <summary>The members and their addresses, once <see cref="SettleAsync"/> has found them.</summary>
    public Members? Members { get; private init; }

    /// <summary>The database that has the log and the table of silos; null for none.</summary>
    public IClusterDatabase? Database { get; private init; }

    /// <summary>Whether Orleans starts after the replica. With a store, the log needs Orleans instead.</summary>
    public bool OrleansNeedsTree => Storage is not null;

    /// <summary>Whether Orleans keeps its table of silos in the tree.</summary>
    public bool HasTableInTree => Way.IsIn(Ways.Program | Ways.UseCoordCluster);

    /// <summary>Whether we start Orleans ourselves.</summary>
    public bool HasOwnOrleans => Way.IsIn(Ways.OwnOrleans) || IsGuest;

    /// <summary>Whether it runs in an application's process, in a host of its own (<see cref="GuestSilo"/>).</summary>
    public bool IsGuest => Way == Ways.AddCoord && Database is not null;

    /// <summary>The port for other silos that it takes if that is free, and the settings name none.</summary>
    public int UsualSiloPort { get; private init; }

    /// <summary>Whether it runs members of namespaces. They need Orleans and a disk.</summary>
    public bool CarriesNamespaces => Way.IsIn(Ways.Grid);

    /// <summary>Where the port for Orleans clients listens, if the program starts Orleans.</summary>
    public IPAddress GrainClientAddress { get; private init; } = IPAddress.Loopback;

    /// <summary>One line for the operator that says what the silo is part of.</summary>
    public string Title => Way switch
    {
        Ways.Standalone or Ways.CoordServer =>
            (Members is null ? "one silo" : $"silo {Settings.ReplicaId} of an ensemble") + ", standalone host",
        Ways.Program => (Settings.IsLone ? "one silo" : $"silo {Settings.ReplicaId} of a group") + ", Orleans host",
        Ways.ProgramWithStore or Ways.AddCoord => "a silo with its log in a store",
        _ => $"replica {Settings.ReplicaId} in an application's silo",
    };

    /// <summary>Where the data are, for the operator.</summary>
    public string PlaceOfData => Storage switch
    {
        null => Database is null ? $"the grain storage {GrainStorage}" : $"the database {Database.Name}",
        { Disk: MemoryDisk } => "memory",
        _ => Path.GetFullPath(Settings.DataDirectory),
    };

    /// <summary>A warning about ports that keep nobody out; null for none.</summary>
    public string? Warning { get; private init; }

    // Private, so that no part can ask for it.
    private Ways Way { get; init; }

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
