namespace Orleans.Coord;

/// <summary>
/// Lets the periodic chores of a process run at the same moments. Waking up costs an idle silo more than its chores do.
/// </summary>
internal static class Beat
{
    /// <summary>The time until the next multiple of a period that is at least half a period away.</summary>
    public static TimeSpan Until(TimeSpan period)
    {
        long periodMs = Math.Max(1, (long)period.TotalMilliseconds);
        long leastMs = periodMs / 2;
        return TimeSpan.FromMilliseconds(leastMs + periodMs - ((Environment.TickCount64 + leastMs) % periodMs));
    }
}
