namespace Orleans.Coord.Replication;

/// <summary>
/// Limits the <see cref="Cost"/> of the writes that this member has proposed for its clients, and not applied yet.
/// While another member cannot follow (<see cref="GroupPace"/>), writes also pass no faster than
/// <see cref="CoordLimits.LeastWriteRate"/>. That floor keeps a sick member from stopping them.
/// </summary>
/// <param name="size">The size of the window. The last write that enters may exceed it.</param>
/// <param name="pace">How the slowest member is doing.</param>
internal sealed class WriteWindow(long size, GroupPace pace)
{
    private const long FloorPerMs = Cost.LoggedByte * CoordLimits.LeastWriteRate / 1000;

    // Turns come at uneven times, so the floor's unused rate stays available for this long.
    private const int BurstMs = 50;

    // The floor is a token bucket. This is the time at which it is empty, multiplied by its rate.
    private long _floorUsed = long.MinValue;
    private long _floorNow;

    /// <summary>The cost of the writes under way.</summary>
    public long Used { get; private set; }

    /// <summary>Whether one more write may enter.</summary>
    public bool HasRoom => Used < size && (!pace.IsAhead || _floorUsed <= _floorNow);

    /// <summary>A turn begins.</summary>
    public void BeginTurn(long nowMs) => _floorNow = nowMs * FloorPerMs;

    /// <summary>A write was proposed. Returns what to give to <see cref="Leave"/>.</summary>
    public int Enter(long cost)
    {
        cost = Math.Max(cost, pace.EntryCost);
        if (pace.IsAhead)
        {
            _floorUsed = Math.Max(_floorUsed, _floorNow - (BurstMs * FloorPerMs)) + cost;
        }

        // A write of many megabytes travels for seconds. It must leave room for others meanwhile.
        int share = (int)Math.Min(cost, (size + 1) / 2);
        Used += share;
        return share;
    }

    /// <summary>A write was applied, or its connection has ended.</summary>
    public void Leave(int share)
    {
        Used -= share;
        Invariant.Check(Used >= 0);
    }
}
