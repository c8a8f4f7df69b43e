namespace Orleans.Coord.Client;

/// <summary>What a new namespace is made with. See <see cref="CoordNamespaces"/>.</summary>
public sealed class CoordNamespaceOptions
{
    /// <summary>
    /// How many silos have its data: 1, 3, 5 or 7. So many silos must be running. Null, the default, means 3, or 1 in
    /// the development silo of <c>UseCoordCluster()</c>.
    /// </summary>
    public int? Members { get; set; }

    /// <summary>The memory that each member plans with, in bytes. At least 4 MiB. Default 8 MiB.</summary>
    public long MemoryBytes { get; set; } = 8 << 20;

    /// <summary>
    /// The port on every silo for ZooKeeper clients, which cannot name a namespace. Null, the default, means none.
    /// </summary>
    public int? Port { get; set; }

    /// <summary>The most requests that each member serves in a second. 0, the default, means no limit.</summary>
    public int RequestsPerSecond { get; set; }
}

/// <summary>A namespace, as the default tree describes it.</summary>
public sealed class CoordNamespaceInfo
{
    /// <summary>Its name.</summary>
    public string Name { get; init; } = "";

    /// <summary>The pool of which it is a stripe; null for none.</summary>
    public string? Pool { get; init; }

    /// <summary>Its port for ZooKeeper clients; null for none.</summary>
    public int? Port { get; init; }

    /// <summary>The memory that each member plans with, in bytes.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The most requests that each member serves in a second; 0 for no limit.</summary>
    public int RequestsPerSecond { get; init; }

    /// <summary>The ids of the silos with its voters, in ascending order.</summary>
    public IReadOnlyList<int> Silos { get; init; } = [];

    /// <summary>The silo whose member led it at the last report; null if none did.</summary>
    public int? LeaderSilo { get; init; }

    /// <summary>See <see cref="NamespacePin"/>.</summary>
    internal long Identity { get; init; }
}
