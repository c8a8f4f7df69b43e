namespace Orleans.Coord.Runtime.Grid;

/// <summary>Tells from the planner's questions to this silo whether the stored reports are old.</summary>
internal sealed class ReportAge
{
    private long _askedMs = long.MinValue / 2;
    private volatile bool _isBack = true;

    /// <summary>The planner has asked for this silo's report.</summary>
    public void Asked(long nowMs)
    {
        // After a pause, the reports are those from before it until the planner has finished this round.
        _isBack = nowMs - Volatile.Read(ref _askedMs) > GridWatch.OldAfterMs;
        Volatile.Write(ref _askedMs, nowMs);
    }

    /// <summary>Whether health must not rely on the stored reports. Any thread may ask.</summary>
    public bool IsOld(long nowMs) => nowMs - Volatile.Read(ref _askedMs) > GridWatch.OldAfterMs || _isBack;
}
