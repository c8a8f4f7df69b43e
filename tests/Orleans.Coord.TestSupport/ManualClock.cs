namespace Orleans.Coord.Testing;

/// <summary>A clock that stands still until the test moves it. Timers fire on the test's own thread.</summary>
public sealed class ManualClock : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Alarm> _alarms = [];
    private long _now = TimeSpan.TicksPerDay;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Volatile.Read(ref _now);

    public override DateTimeOffset GetUtcNow() => new(GetTimestamp(), TimeSpan.Zero);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, () => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    /// <summary>Waits, in real time, until something waits for exactly so long from now.</summary>
    public Task UntilSetAsync(TimeSpan due) => Eventually.TrueAsync(() => IsSet(due), $"something waits for {due}");

    public bool IsSet(TimeSpan due)
    {
        lock (_gate)
        {
            return _alarms.Exists(alarm => alarm.At == _now + due.Ticks);
        }
    }

    /// <summary>Moves the clock and lets all timers fire that are due by then, in their order.</summary>
    public void Advance(TimeSpan by)
    {
        long end = GetTimestamp() + by.Ticks;
        while (NextBy(end) is { } alarm)
        {
            alarm.Fire();
        }

        Volatile.Write(ref _now, end);
    }

    private Alarm? NextBy(long end)
    {
        lock (_gate)
        {
            Alarm? next = _alarms.Where(alarm => alarm.At <= end).MinBy(static alarm => alarm.At);
            if (next is not null)
            {
                _alarms.Remove(next);
                Volatile.Write(ref _now, Math.Max(_now, next.At));
            }

            return next;
        }
    }

    private sealed class Alarm(ManualClock clock, Action fire) : ITimer
    {
        public long At { get; private set; }

        public void Fire() => fire();

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (clock._gate)
            {
                clock._alarms.Remove(this);
                if (dueTime != Timeout.InfiniteTimeSpan)
                {
                    At = clock._now + dueTime.Ticks;
                    clock._alarms.Add(this);
                }
            }

            return true;
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
