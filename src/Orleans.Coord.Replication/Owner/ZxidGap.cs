namespace Orleans.Coord.Replication;

/// <summary>
/// Zxids that a log in a store has skipped when its owner raised the zxid to the clock. No entry of the log has one of
/// them, so a client that has seen one has seen a write that the store has lost since.
/// </summary>
/// <param name="First">The lowest of them.</param>
/// <param name="Last">The highest.</param>
public readonly record struct ZxidGap(long First, long Last)
{
    /// <summary>Whether a zxid is one of them.</summary>
    public bool Contains(long zxid) => zxid >= First && zxid <= Last;
}
