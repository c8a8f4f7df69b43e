namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Where the zxids of a new group begin. They are fencing tokens, so they must be above those of each earlier group
/// under the same name, of which no record may be left. So a group begins at the time in microseconds since 1970, which
/// none overtakes below a million writes a second. Such numbers still fit into a JSON reader's double.
/// </summary>
internal static class FirstZxids
{
    /// <summary>A margin for unrecorded zxids, where the clock does not help: one epoch of ZooKeeper.</summary>
    public const long Leap = 1L << 32;

    /// <summary>
    /// The margin of a log in a store, which leaps at each crash of its owner. The clock overtakes it in four seconds.
    /// With <see cref="Leap"/>, a log that once was ahead of the clock would gain 72 minutes each time.
    /// </summary>
    public const long StoreLeap = 1L << 22;

    /// <summary>Zxids from here on come from the clock. It is a time in 2005.</summary>
    public const long OfClock = 1L << 50;

    /// <summary>The first zxid of a group that continues old data. Clients may have seen more than those.</summary>
    /// <param name="highest">The highest zxid that is known.</param>
    /// <param name="now">The time.</param>
    /// <param name="margin">What is added to a zxid that the clock has not overtaken.</param>
    public static long After(long highest, DateTimeOffset now, long margin = Leap) =>
        highest >= OfClock && highest < At(now) ? At(now) : Math.Max(At(now), highest + margin);

    /// <summary>The zxid to which the new owner of a log in a store leaps.</summary>
    /// <param name="stored">The highest zxid in the log.</param>
    /// <param name="remembered">The highest that a silo has heard of. It was some writes old even then.</param>
    /// <param name="now">The log's time.</param>
    public static long OfOwner(long stored, long remembered, DateTimeOffset now) =>
        After(remembered > stored ? remembered + StoreLeap : stored, now, StoreLeap);

    /// <summary>The zxid that stands for a time.</summary>
    public static long At(DateTimeOffset time) => time.ToUnixTimeMilliseconds() * 1000;
}
