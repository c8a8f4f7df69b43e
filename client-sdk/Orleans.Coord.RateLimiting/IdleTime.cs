namespace Orleans.Coord.RateLimiting;

/// <summary>
/// How long nobody has used a limiter. The counts are on the server, so a partitioned limiter can drop one that is
/// idle, and create it again later.
/// </summary>
internal sealed class IdleTime(TimeProvider clock)
{
    private long _since = clock.GetTimestamp();
    private int _uses;

    public TimeSpan? Duration => Volatile.Read(ref _uses) > 0 ? null : clock.GetElapsedTime(Volatile.Read(ref _since));

    public void BeginUse() => Interlocked.Increment(ref _uses);

    public void EndUse()
    {
        Volatile.Write(ref _since, clock.GetTimestamp());
        Interlocked.Decrement(ref _uses);
    }
}
