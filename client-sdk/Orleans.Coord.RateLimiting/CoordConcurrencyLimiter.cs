namespace Orleans.Coord.RateLimiting;

/// <summary>
/// Lets a fixed number of callers in all processes run at the same time. It is a semaphore as a
/// <see cref="RateLimiter"/>. A lease ends when it is disposed, or when its process loses the session.
/// </summary>
public sealed class CoordConcurrencyLimiter : RateLimiter
{
    private readonly CoordSemaphore _semaphore;
    private readonly TimeSpan _wait;
    private readonly IdleTime _idle;
    private long _held;
    private long _waiting;
    private long _granted;
    private long _refused;

    /// <summary>Creates a limiter. It sends nothing before the first lease.</summary>
    /// <param name="source">The sessions to hold leases with.</param>
    /// <param name="path">The semaphore's znode.</param>
    /// <param name="permits">How many leases there are. If processes differ, the largest number is the limit.</param>
    /// <param name="wait">How long a caller waits for a lease. Zero refuses at once.</param>
    /// <exception cref="ArgumentException">The path or a number is not valid.</exception>
    public CoordConcurrencyLimiter(CoordDataSource source, string path, int permits, TimeSpan wait = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero);
        _semaphore = source.CreateSemaphore(path, permits);
        _wait = wait;
        _idle = new IdleTime(source.TimeProvider);
    }

    /// <summary>How long this process has neither held a lease nor waited for one; null while it does.</summary>
    public override TimeSpan? IdleDuration => _idle.Duration;

    /// <summary>Counts only the leases of this process.</summary>
    public override RateLimiterStatistics GetStatistics() => new()
    {
        CurrentAvailablePermits = _semaphore.Places - Interlocked.Read(ref _held),
        CurrentQueuedCount = Interlocked.Read(ref _waiting),
        TotalSuccessfulLeases = Interlocked.Read(ref _granted),
        TotalFailedLeases = Interlocked.Read(ref _refused),
    };

    /// <summary>Always refuses. A lease takes a round trip, so use <c>AcquireAsync</c>.</summary>
    /// <param name="permitCount">0 or 1.</param>
    protected override RateLimitLease AttemptAcquireCore(int permitCount) => new Lease(acquired: false);

    /// <summary>Takes a lease. If none is granted in time, the result says so.</summary>
    /// <param name="permitCount">1, or 0, which is always granted.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentOutOfRangeException">More than one, which could make two callers block each
    /// other.</exception>
    /// <exception cref="CoordException">No server answers, or the caller may not take it.</exception>
    protected override async ValueTask<RateLimitLease> AcquireAsyncCore(
        int permitCount, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(permitCount, 1);
        if (permitCount == 0)
        {
            return new Lease(acquired: true);
        }

        _idle.BeginUse();
        Interlocked.Increment(ref _waiting);
        try
        {
            CoordHandle? handle = await _semaphore.TryAcquireAsync(_wait, cancellationToken).ConfigureAwait(false);
            Interlocked.Increment(ref handle is null ? ref _refused : ref _granted);
            if (handle is null)
            {
                return new Lease(acquired: false);
            }

            Interlocked.Increment(ref _held);
            _idle.BeginUse();
            return new Lease(acquired: true, release: () => GiveBack(handle));
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
            _idle.EndUse();
        }
    }

    // Nobody needs to wait for the answer: the place is free once the server has the delete. If that fails, the server
    // deletes the znode with the session at the latest.
    private void GiveBack(CoordHandle handle)
    {
        Interlocked.Decrement(ref _held);
        _idle.EndUse();
        handle.DisposeAsync().AsTask().Forget();
    }
}
