namespace Orleans.Coord.Tree;

/// <summary>How many watches a member keeps for its clients. Further ones are refused.</summary>
public sealed record WatchLimits
{
    /// <summary>Watches of all sessions together.</summary>
    public int Max { get; init; } = 1_200_000;

    /// <summary>Watches of one session.</summary>
    public int MaxOfSession { get; init; } = 200_000;

    /// <summary>Bytes of all watches together: 250 for each, and its path.</summary>
    public long MaxBytes { get; init; } = 512L << 20;

    /// <summary>
    /// Whether a session gets more of a limit that all share. The last eighth is for sessions that have little,
    /// compared with what is left. So a few sessions with many watches cannot keep the others from setting any.
    /// </summary>
    /// <param name="limit">The limit.</param>
    /// <param name="all">What all sessions would have.</param>
    /// <param name="own">What this one has so far.</param>
    internal static bool Allows(long limit, long all, long own) => limit - all >= Math.Min(limit / 8, 32 * own);
}
