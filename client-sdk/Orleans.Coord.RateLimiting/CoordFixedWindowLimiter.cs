using System.Globalization;
using System.Text;

namespace Orleans.Coord.RateLimiting;

/// <summary>
/// Grants a fixed number of permits in each window of time to the callers of all processes. The counts are in one
/// znode, and the callers in one process share their writes to it. The process whose clock is ahead opens the next
/// window for all. No window is opened twice, unless the znode names one in the future and has not changed for a whole
/// window. That happens after a wrong clock, or if the windows have become shorter.
/// </summary>
/// <remarks>
/// After a limiter is disposed, its process deletes the znode once the last window is over. If the process ends before
/// that, the znode stays until a limiter uses it again.
/// </remarks>
public sealed class CoordFixedWindowLimiter : RateLimiter
{
    // How far the clocks of two processes may differ before a deleted count is missed.
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(5);

    // No window ends before this, and no window's number is so high.
    private static readonly long EarliestEnd = new DateOnly(1900, 1, 1).DayNumber * TimeSpan.TicksPerDay;

    private readonly CoordDataSource _source;
    private readonly CoordValue _value;
    private readonly int _permits;
    private readonly TimeSpan _window;
    private readonly TimeProvider _time;
    private readonly IdleTime _idle;
    private long _granted;
    private long _refused;
    private long _left;
    private volatile Sighting? _seen;

    /// <summary>Creates a limiter. It sends nothing before the first lease.</summary>
    /// <param name="source">The sessions to read and write with.</param>
    /// <param name="path">The znode of the counts; created if it is missing.</param>
    /// <param name="permits">How many permits a window has. If processes differ, the largest is the limit.</param>
    /// <param name="window">How long a window is. If processes differ, the shortest is the limit.</param>
    /// <exception cref="ArgumentException">The path, the number or the time is not valid.</exception>
    public CoordFixedWindowLimiter(CoordDataSource source, string path, int permits, TimeSpan window)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentOutOfRangeException.ThrowIfLessThan(permits, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(window, TimeSpan.Zero);
        _value = source.CreateValue(path);
        (_source, _idle) = (source, new IdleTime(source.TimeProvider));
        (_permits, _window, _time, _left) = (permits, window, source.TimeProvider, permits);
    }

    /// <summary>How long ago the last call has ended; null while one is under way.</summary>
    public override TimeSpan? IdleDuration => _idle.Duration;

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
    protected override RateLimitLease AttemptAcquireCore(int permitCount) => new Lease(acquired: false);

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
        TimeSpan? retryAfter = null;
        int left = 0;
        _idle.BeginUse();
        try
        {
            await ValueWriters.ChangeAsync(
                _value, stored => Take(stored, permitCount, out left, out retryAfter), cancellationToken)
                .ConfigureAwait(false);
        }
        finally
        {
            _idle.EndUse();
        }

        if (retryAfter is not null)
        {
            Interlocked.Increment(ref _refused);
            return new Lease(acquired: false, retryAfter);
        }

        Interlocked.Exchange(ref _left, left);
        Interlocked.Increment(ref _granted);
        return new Lease(acquired: true);
    }

    /// <summary>Deletes the znode in the background, once its window is over.</summary>
    /// <param name="disposing">Has no effect.</param>
    protected override void Dispose(bool disposing)
    {
        if (Interlocked.Read(ref _granted) > 0 && !_source.IsDisposed)
        {
            SharedStep.TryStart(_source, _value.Path, () => Background.RunAsync(DeleteLaterAsync), out _);
        }

        base.Dispose(disposing);
    }

    private async Task DeleteLaterAsync()
    {
        while (!_source.IsDisposed)
        {
            try
            {
                await DeleteAfterWindowAsync().ConfigureAwait(false);
                return;
            }
            catch (CoordException e) when (e.Code
                is CoordErrorCode.OperationTimeout or CoordErrorCode.ConnectionLoss or CoordErrorCode.SessionExpired)
            {
                // Nobody else would delete the znode, so an outage only delays that.
                await Task.Delay(TimeSpan.FromSeconds(10), _time).ConfigureAwait(false);
            }
        }
    }

    // Others may go on using the znode. The version keeps the delete from taking their counts.
    private async Task DeleteAfterWindowAsync()
    {
        while (await _value.GetAsync().ConfigureAwait(false) is { } stored && Parse(stored) is ( > 0 and var end, _))
        {
            long left = end - (_time.GetUtcNow() - Skew).Ticks;
            if (left > 0)
            {
                await Task.Delay(
                    TimeSpan.FromTicks(Math.Clamp(left, TimeSpan.TicksPerSecond, TimeSpan.TicksPerDay)), _time)
                    .ConfigureAwait(false);
            }
            else if ((await _source.Current.TryDeleteUnchangedAsync(_value.Path, stored.Stat).ConfigureAwait(false))
                .Code != CoordErrorCode.BadVersion)
            {
                return;
            }
        }
    }

    // Returns the znode's next data, or null if it stays. A refusal sets retryAfter.
    private byte[]? Take(ZnodeData? stored, int permitCount, out int left, out TimeSpan? retryAfter)
    {
        long now = _time.GetUtcNow().Ticks;
        (long end, int used) = Parse(stored);
        long ownEnd = EndOf(now / _window.Ticks);
        bool isFarAhead = end - ownEnd > _window.Ticks;
        (end, used) = now >= end || (isFarAhead && IsIdle(stored!)) ? (ownEnd, 0) : (end, used);
        left = _permits - used - permitCount;
        if (Math.Max(1, permitCount) > _permits - used)
        {
            retryAfter = isFarAhead ? _window : TimeSpan.FromTicks(end - now);
            return null;
        }

        retryAfter = null;
        return permitCount == 0
            ? null
            : Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{end} {used + permitCount}"));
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

    private long EndOf(long windowNumber) => long.CreateSaturating((windowNumber + Int128.One) * _window.Ticks);

    // The znode has the window's end in ticks, and its used permits. Releases up to 0.5.0 have stored the window's
    // number in place of its end. If the znode contains anything else, no permit counts as used.
    private (long End, int Used) Parse(ZnodeData? stored)
    {
        string[] parts = Encoding.UTF8.GetString((stored?.Data ?? default).Span).Split(' ');
        return parts.Length == 2
            && long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long window)
            && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out int used)
                ? (window < EarliestEnd ? EndOf(window) : window, used)
                : (0, 0);
    }

    /// <summary>When this process first saw a write of the znode.</summary>
    private sealed record Sighting(long Zxid, long Timestamp);
}
