namespace Orleans.Coord.Runtime;

/// <summary>
/// The defaults that depend on how a silo runs. The silo takes them from here, and so does
/// <c>docs/reference/settings.md</c>.
/// </summary>
internal static class SettingDefaults
{
    /// <summary>
    /// For a log in a store. A new owner reads the snapshot and the log after it while the holders' sessions run out.
    /// So all of it is small. The tree has room for 10,000 tenants, each with two jobs and a singleton.
    /// </summary>
    public static CoordSettings InStore => new()
    {
        SegmentBytes = 2 << 20,
        SnapshotLogBytes = 2 << 20,
        MaxTreeBytes = 64 << 20,
        DiskReserveBytes = 0,
    };

    /// <summary>For a log in memory, which takes room in addition to the tree.</summary>
    public static CoordSettings InMemory => new()
    {
        SegmentBytes = 4 << 20,
        SnapshotLogBytes = 8 << 20,
        DiskReserveBytes = 0,
    };

    /// <summary>For a silo of <c>UseCoordCluster</c>.</summary>
    public static CoordSettings InApplication => new() { ReplaceLostMember = true };

    /// <summary>For a member that has found its entry in <c>Coord:Cluster</c> at an address of the network.</summary>
    public static CoordSettings OnNetwork => new() { ClientAddress = "*", SiloPort = 11111, GrainClientPort = 30000 };

    /// <summary>All of them, each with the words that say when it counts.</summary>
    public static IEnumerable<(string When, CoordSettings Values)> All =>
    [
        ("with the log in a store", InStore),
        ("with `CoordServer` in memory", InMemory),
        ("with `UseCoordCluster`", InApplication),
        ("in a `Cluster` on a network", OnNetwork),
    ];
}
