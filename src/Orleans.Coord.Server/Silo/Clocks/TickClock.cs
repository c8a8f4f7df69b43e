using Orleans.Coord.Replication;

namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Counts a replica's time in ticks, and wakes it when the next one is due. An idle replica sleeps. Time beyond the
/// planned sleep is not counted, because this process did not run then. So when another process takes the processor,
/// the other members do not look silent. It has its own thread, which also runs the replica's turn. Waking the thread
/// pool each time would be most of the cost of an idle member.
/// </summary>
internal sealed class TickClock : ReplicaClock
{
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _changed = new(false);
    private readonly Thread _thread;
    private readonly Action _wake;
    private readonly int _tickMs;
    private long _countedMs;
    private long _plannedMs;
    private long _wakesAtMs = long.MaxValue;
    private bool _stopped;
    private long _skewMs;

    /// <summary>Starts to count. Only the replica's turns use it, except for <see cref="Dispose"/>.</summary>
    /// <param name="wake">Gives the replica a turn.</param>
    /// <param name="nowMs">The monotonic time.</param>
    /// <param name="tickMs">The length of a tick, in milliseconds.</param>
    /// <param name="longestSleep">The most ticks that the replica may sleep.</param>
    public TickClock(Action wake, long nowMs, int tickMs, int longestSleep)
    {
        _wake = wake;
        (_countedMs, _plannedMs, _tickMs, LongestSleep) = (nowMs, nowMs, tickMs, longestSleep);
        _thread = new Thread(Run) { IsBackground = true, Name = "coord clock" };
        _thread.Start();
    }

    public override int LongestSleep { get; }

    public override TurnTime Now()
    {
        (long wallMs, long monotonicMs) = ReplicaPump.Now();
        long skewMs = Volatile.Read(ref _skewMs);
        return new(wallMs + skewMs, monotonicMs + skewMs);
    }

    /// <summary>Moves ahead of the system's clocks, for tests. The replica gets one turn for each tick.</summary>
    /// <param name="time">How far; counted in whole ticks.</param>
    /// <param name="turn">Gives the replica a turn, and completes when it is over.</param>
    public async Task AdvanceAsync(TimeSpan time, Func<Task> turn)
    {
        for (long passed = 0; passed < time.TotalMilliseconds; passed += _tickMs)
        {
            Interlocked.Add(ref _skewMs, _tickMs);
            await turn();
        }
    }

    public override int Take(long nowMs)
    {
        int ticks = (int)((Math.Min(nowMs, _plannedMs) - _countedMs) / _tickMs);
        bool isLate = nowMs >= _plannedMs + _tickMs;
        _countedMs = isLate ? nowMs : _countedMs + ((long)ticks * _tickMs);
        return ticks;
    }

    public override void Sleep(int ticks)
    {
        _plannedMs = _countedMs + ((long)ticks * _tickMs);
        // Waking too early only plans again. That costs less than moving the wake-up in every turn.
        if (_plannedMs >= Volatile.Read(ref _wakesAtMs))
        {
            return;
        }

        lock (_gate)
        {
            _wakesAtMs = _plannedMs;
        }

        if (Thread.CurrentThread != _thread)
        {
            _changed.Set();
        }
    }

    public override void Dispose()
    {
        _stopped = true;
        _changed.Set();
        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
        }

        _changed.Dispose();
    }

    private void Run()
    {
        while (!Volatile.Read(ref _stopped))
        {
            long waitMs;
            lock (_gate)
            {
                waitMs = _wakesAtMs == long.MaxValue ? Timeout.Infinite
                    : Math.Max(0, _wakesAtMs - Now().MonotonicMs);
                _wakesAtMs = waitMs == 0 ? long.MaxValue : _wakesAtMs;
            }

            if (waitMs == 0)
            {
                _wake();
            }
            else
            {
                _changed.WaitOne((int)Math.Min(waitMs, int.MaxValue));
            }
        }
    }
}
