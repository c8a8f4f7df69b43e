namespace Orleans.Coord.Replication;

/// <summary>
/// A token bucket that lets writes pass at <see cref="CoordLimits.LeastWriteRate"/> while the group waits for a member
/// (<see cref="GroupPace"/>). So a sick member cannot stop the writes, and a small write waits less than a large one.
/// </summary>
internal sealed class WriteAllowance(ReplicaCore core)
{
    /// <summary>What the work on a znode counts as.</summary>
    public const int BytesPerZnode = 256;

    private const int BytesPerMs = CoordLimits.LeastWriteRate / 1000;
    private const int MostBytes = 2 << 20;

    // A lone small write may overdraw the bucket by this much. Otherwise a flood would never leave it any tokens.
    private const int OverdraftBytes = 64 << 10;

    private long _tokens;
    private long _spentMs = core.Now.MonotonicMs;

    private long Tokens => Math.Min(MostBytes, _tokens + ((core.Now.MonotonicMs - _spentMs) * BytesPerMs));

    /// <summary>Whether a write may go now.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="isAlone">Whether its session has no other write under way.</param>
    public bool Allows(int bytes, bool isAlone) => !core.Pace.IsAhead
        || Math.Min(bytes, MostBytes) <= Tokens + (isAlone && bytes <= OverdraftBytes ? OverdraftBytes : 0);

    /// <summary>A write goes. It takes tokens even if it needs none, so a flood never meets a full bucket.</summary>
    public void Spend(int bytes) =>
        (_tokens, _spentMs) = (Math.Max(core.Pace.IsAhead ? -MostBytes : 0, Tokens - bytes), core.Now.MonotonicMs);
}
