namespace Orleans.Coord.Replication.Owner;

/// <summary>
/// The moment from which all silos of a log in a store have known a feature level. An application may still be rolled
/// back for some time after that, so the owner waits before it writes what an older release cannot use.
/// </summary>
/// <param name="Level">The highest level that all of them know.</param>
/// <param name="SinceMs">The moment, in the log's time.</param>
internal sealed record Upgrade(byte Level, long SinceMs)
{
    /// <summary>What the head should say after the owner has asked the other silos.</summary>
    /// <param name="stored">What it says now.</param>
    /// <param name="levels">
    /// Those of the owner and the others: 0 for a release that keeps no such moment, and null for a silent silo.
    /// </param>
    /// <param name="nowMs">The log's time.</param>
    public static Upgrade? Next(Upgrade? stored, IReadOnlyList<byte?> levels, long nowMs)
    {
        byte common = levels.Min() ?? 0;
        if (common == 0 || common < stored?.Level)
        {
            stored = null;
        }

        // A silent silo may be an older one. But most are restarts, which must not begin the count anew.
        return common == 0 || common == stored?.Level || levels.Contains(null) ? stored : new(common, nowMs);
    }

    /// <summary>Reads the last words of an <see cref="OwnerNote"/>; null if they are something else.</summary>
    public static Upgrade? Parse(string[] words) => words is [var level, var since, ..]
        && byte.TryParse(level, out byte number) && long.TryParse(since, out long ms)
            ? new(number, ms)
            : null;

    public override string ToString() => $"{Level} {SinceMs}";
}
