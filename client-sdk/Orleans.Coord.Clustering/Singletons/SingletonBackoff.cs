namespace Orleans.Coord.Clustering;

/// <summary>
/// How long a singleton waits before it runs on this silo again. The wait doubles with each run that ends quickly. It
/// outlives the activation, because a singleton that fails moves from silo to silo.
/// </summary>
internal sealed class SingletonBackoff(TimeProvider clock)
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(10);

    private TimeSpan _pause;
    private long _endedAt = clock.GetTimestamp();

    /// <summary>What is left of the wait.</summary>
    public TimeSpan Remaining => TimeSpan.FromTicks(Math.Max(0, (_pause - clock.GetElapsedTime(_endedAt)).Ticks));

    /// <summary>Begins the wait after a run that began at that timestamp.</summary>
    public void RunEnded(long began)
    {
        _endedAt = clock.GetTimestamp();
        _pause = clock.GetElapsedTime(began, _endedAt) >= Longest
            ? First
            : TimeSpan.FromTicks(Math.Clamp(2 * _pause.Ticks, First.Ticks, Longest.Ticks));
    }
}
