using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Counts sessions that expire while this member serves. It logs one line for many of them, because there may be
/// thousands at once.
/// </summary>
internal sealed class ExpiryWatch(ILogger logger)
{
    private const int LineMs = 10_000;

    private long _before;
    private long _told;
    private long _nextLineMs;

    /// <summary>How many sessions expired or were ended by an operator.</summary>
    public long Count { get; private set; }

    /// <summary>
    /// Sets the number from which to count. Expiries that the log replays before the member serves are history, not
    /// news.
    /// </summary>
    public void Begin(long expiries) => _before = expiries;

    /// <summary>Looks at the number of expiries after a turn.</summary>
    /// <param name="expiries">How many expiries the replica has counted.</param>
    /// <param name="nowMs">The time, on the monotonic clock.</param>
    public void AfterTurn(long expiries, long nowMs)
    {
        Count = expiries - _before;
        if (Count > _told && nowMs >= _nextLineMs)
        {
            SiloLog.SessionsExpired(logger, Count - _told);
            _told = Count;
            _nextLineMs = nowMs + LineMs;
        }
    }
}
