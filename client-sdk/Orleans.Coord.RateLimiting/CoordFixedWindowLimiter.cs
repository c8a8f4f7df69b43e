using System.Globalization;
using System.Text;

namespace Orleans.Coord.RateLimiting;

/// <summary>
/// Grants a fixed number of permits in each window of time to the callers of all processes. Each lease is one write to
/// a znode that all share. So it suits limits of hundreds per second, not of tens of thousands. The process whose clock
/// is ahead opens the next window for all. No window is opened twice, unless the znode names one in the future and
/// has not changed for a whole window. That happens after a wrong clock, or if the windows have become longer.
/// </summary>
public sealed class CoordFixedWindowLimiter : RateLimiter
{
    private readonly CoordValue _value;
    private readonly int _permits;
    private readonly TimeSpan _window;
    private readonly TimeProvider _time;
    private long _granted;
    private long _refused;
    private long _left;
    private volatile Sighting? _seen;

    /// <summary>Creates a limiter. It sends nothing before the first lease.</summary>
    /// <param name="source">The sessions to read and write with.</param>
    /// <param name="path">The znode of the counts; created if it is missing.</param>
    /// <param name="permits">How many permits a window has: the same number everywhere.</param>
    /// <param name="window">How long a window is: the same everywhere.</param>
    /// <exception cref="ArgumentException">The path, the number or the time is not valid.</exception>
    public CoordFixedWindowLimiter(CoordDataSource source, string path, int permits, TimeSpan window)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentOutOfRangeException.ThrowIfLessThan(permits, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(window, TimeSpan.Zero);
        _value = source.CreateValue(path);
        (_permits, _window, _time, _left) = (permits, window, source.TimeProvider, permits);
    }

    /// <summary>
    /// Always null. The state is on the server, so the limiter is never idle, and its owner need not dispose it early.
    /// </summary>
    public override TimeSpan? IdleDuration => null;

    /// <summary>
    /// Counts only the leases of this process. The available permits are those that were left after its last lease.
    /// </summary>
    public override RateLimiterStatistics GetStatistics() => new()
    {
        CurrentAvailablePermits = Interlocked.Read(ref _left),
        TotalSuccessfulLeases = Interlocked.Read(ref _granted),
        TotalFailedLeases = Interlocked.Read(ref _refused),
    };

    /// <summary>Always refuses. A lease takes a round trip, so use <c>AcquireAsync</c>.</summary>
    /// <param name="permitCount">How many permits.</param>
    protected override RateLimitLease AttemptAcquireCore(int permitCount) => new Lease(false, null);

    /// <summary>
    /// Takes permits of this window. If there are too few, the result says when the next window begins.
    /// </summary>
    /// <param name="permitCount">How many; 0 asks whether there are any.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentOutOfRangeException">More permits than a window has.</exception>
    /// <exception cref="CoordException">No server answers, or the caller may not take them.</exception>
    protected override async ValueTask<RateLimitLease> AcquireAsyncCore(
        int permitCount, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(permitCount, _permits);
        while (true)
        {
            ZnodeData? stored = await _value.GetAsync(cancellationToken).ConfigureAwait(false);
            long now = _time.GetUtcNow().Ticks;
            (long window, int used) = Parse(stored);
            long own = now / _window.Ticks;
            bool isFarAhead = window > own + 1;
            (window, used) = own > window || (isFarAhead && IsIdle(stored!)) ? (own, 0) : (window, used);
            if (Math.Max(1, permitCount) > _permits - used)
            {
                Interlocked.Increment(ref _refused);
                return new Lease(
                    false, isFarAhead ? _window : TimeSpan.FromTicks(((window + 1) * _window.Ticks) - now));
            }

            byte[] next = Encoding.UTF8.GetBytes(
                string.Create(CultureInfo.InvariantCulture, $"{window} {used + permitCount}"));
            if (permitCount == 0
                || await _value.TrySetAsync(next, stored, cancellationToken).ConfigureAwait(false))
            {
                Interlocked.Exchange(ref _left, _permits - used - permitCount);
                Interlocked.Increment(ref _granted);
                return new Lease(true, null);
            }
        }
    }

    // Whether the znode has not changed for a window. A new process cannot have seen that, so it uses the server's time
    // stamp. That gets an hour more, because the clocks may differ.
    private bool IsIdle(ZnodeData stored)
    {
        if (_seen is not { } seen || seen.Zxid != stored.Stat.Mzxid)
        {
            _seen = seen = new Sighting(stored.Stat.Mzxid, _time.GetTimestamp());
        }

        TimeSpan age = _time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(stored.Stat.Mtime);
        return _time.GetElapsedTime(seen.Timestamp) >= _window || age - TimeSpan.FromHours(1) >= _window;
    }

    // If the znode contains anything else, no permit counts as used.
    private static (long Window, int Used) Parse(ZnodeData? stored)
    {
        string[] parts = Encoding.UTF8.GetString((stored?.Data ?? default).Span).Split(' ');
        return parts.Length == 2
            && long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long window)
            && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out int used)
                ? (window, used)
                : (0, 0);
    }

    /// <summary>When this process first saw a write of the znode.</summary>
    private sealed record Sighting(long Zxid, long Timestamp);

    private sealed class Lease(bool acquired, TimeSpan? retryAfter) : RateLimitLease
    {
        public override bool IsAcquired => acquired;

        public override IEnumerable<string> MetadataNames =>
            retryAfter is null ? [] : [MetadataName.RetryAfter.Name];

        public override bool TryGetMetadata(string metadataName, out object? metadata)
        {
            metadata = metadataName == MetadataName.RetryAfter.Name ? retryAfter : null;
            return metadata is not null;
        }
    }
}
