using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// The time of a <see cref="TimeProvider"/> that may jump, for instance in a test. The replica gets one turn for each
/// tick of a jump. If it saw the whole jump at once, it would take it for a pause of its process, in which sessions do
/// not age.
/// </summary>
internal sealed class SteppedClock : ReplicaClock
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _time;
    private readonly Func<Task> _turn;
    private readonly int _tickMs;
    private readonly long _startWallMs;
    private readonly long _startMs;
    private readonly Lock _stepping = new();
    private readonly TimeSpan _tick;
    private readonly ITimer _timer;
    private long _shownMs;
    private long _countedMs;
    private bool _stopped;

    /// <summary>Starts to count.</summary>
    /// <param name="time">The time.</param>
    /// <param name="turn">Gives the replica a turn, and completes when it is over.</param>
    /// <param name="tickMs">The length of a tick, in milliseconds.</param>
    public SteppedClock(TimeProvider time, Func<Task> turn, int tickMs)
    {
        (_time, _turn, _tickMs) = (time, turn, tickMs);
        _startWallMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        _startMs = ReadMs();
        (_shownMs, _countedMs) = (_startMs, _startMs);
        _tick = TimeSpan.FromMilliseconds(tickMs);
        _timer = time.CreateTimer(
            static clock => ((SteppedClock)clock!).Fire(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(_tick, Timeout.InfiniteTimeSpan);
    }

    public override int LongestSleep => 1;

    public override TurnTime Now()
    {
        long shown = Volatile.Read(ref _shownMs);
        return new(_startWallMs + shown - _startMs, shown);
    }

    public override int Take(long nowMs)
    {
        int ticks = (int)((nowMs - _countedMs) / _tickMs);
        _countedMs += (long)ticks * _tickMs;
        return ticks;
    }

    public override void Sleep(int ticks)
    {
        // The timer's next tick wakes it.
    }

    public override void Dispose()
    {
        Volatile.Write(ref _stopped, true);
        _timer.Dispose();
    }

    private void Fire()
    {
        CatchUp();
        if (!Volatile.Read(ref _stopped))
        {
            _timer.Change(_tick, Timeout.InfiniteTimeSpan);
        }
    }

    // Catches up with the present time. Other callers wait meanwhile.
    private void CatchUp()
    {
        lock (_stepping)
        {
            while (!Volatile.Read(ref _stopped) && ReadMs() - _shownMs >= _tickMs)
            {
                Volatile.Write(ref _shownMs, _shownMs + _tickMs);
                // A frozen or failed replica takes no turn.
                if (!_turn().Wait(_patience))
                {
                    return;
                }
            }
        }
    }

    private long ReadMs() => (long)_time.GetElapsedTime(0).TotalMilliseconds;
}
