namespace Orleans.Coord.Runtime;

/// <summary>The defaults of a silo whose log is in a store, in the program and in an application.</summary>
internal static class StoreDefaults
{
    // A new owner reads the snapshot and the log after it while the holders' sessions run out. So all of it is small.
    private const long LogBytes = 2 << 20;
    private const long TreeBytes = 16 << 20;

    /// <summary>The settings before the user's are read.</summary>
    public static CoordSettings New() => new()
    {
        SegmentBytes = LogBytes,
        SnapshotLogBytes = LogBytes,
        MaxTreeBytes = TreeBytes,
        DiskReserveBytes = 0,
    };
}
