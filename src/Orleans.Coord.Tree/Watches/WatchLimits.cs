namespace Orleans.Coord.Tree;

/// <summary>How many watches a member keeps for its clients. Further ones are refused.</summary>
public sealed record WatchLimits
{
    /// <summary>Watches of all sessions together. By default, only <see cref="MaxBytes"/> limits them.</summary>
    public int Max { get; init; } = 100_000_000;

    /// <summary>Watches of one session.</summary>
    public int MaxOfSession { get; init; } = 100_000_000;

    /// <summary>Bytes of all watches together: 250 for each, and its path. A shared path counts less.</summary>
    public long MaxBytes { get; init; } = 512L << 20;
}
