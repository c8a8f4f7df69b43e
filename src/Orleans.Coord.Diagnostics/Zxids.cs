namespace Orleans.Coord.Diagnostics;

/// <summary>Compares the zxids of members.</summary>
internal static class Zxids
{
    // A first start, a restore and each of ZooKeeper's elections make the zxid leap by about twice as much, or more.
    private const long Leap = 1L << 31;

    /// <summary>How many writes a member lacks. Null if its zxid is unknown, or lies before a leap.</summary>
    public static long? Lag(long? newest, long? own) =>
        newest - own is { } lag and < Leap ? Math.Max(0, lag) : null;
}
