using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Counts a replica's time in ticks, and wakes it when the next one is due. An idle replica sleeps. Time beyond the
/// planned sleep is not counted, because this process did not run then. So when another process takes the processor,
/// the other members do not look silent. The clocks of one thread tick at the same moments.
/// </summary>
internal sealed class TickClock : ReplicaClock
{
    private readonly ClockThread _thread;
    private readonly SharedOwnerClock? _owner;
    private readonly Action _wake;
    private readonly int _tickMs;
    private long _countedMs;
    private long _plannedMs;
    private long _dueMs = long.MaxValue;
    private long _skewMs;

    /// <summary>Starts to count. Only the replica's turns use it, except for <see cref="Dispose"/>.</summary>
    /// <param name="wake">Gives the replica a turn.</param>
    /// <param name="nowMs">The monotonic time.</param>
    /// <param name="tickMs">The length of a tick, in milliseconds.</param>
    /// <param name="longestSleep">The most ticks that the replica may sleep.</param>
    /// <param name="thread">Wakes it.</param>
    /// <param name="owner">Corrects the wall clock of an owner; null for a member.</param>
    public TickClock(
        Action wake, long nowMs, int tickMs, int longestSleep, ClockThread thread, SharedOwnerClock? owner = null)
    {
        (_wake, _tickMs, LongestSleep, _thread, _owner) = (wake, tickMs, longestSleep, thread, owner);
        _countedMs = _plannedMs = WholeTicks(nowMs);
        thread.Add(this);
    }

    /// <summary>When the replica wants its next turn, by the system's clock. Any thread may ask.</summary>
    public long DueMs => Volatile.Read(ref _dueMs);

    public override long Ticks => (_countedMs + _thread.PhaseMs) / _tickMs;

    public override int LongestSleep { get; }

    public override TurnTime Now()
    {
        (long wallMs, long monotonicMs) = _owner?.Correct() ?? ReplicaPump.Now();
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
        _countedMs = isLate ? WholeTicks(nowMs) : _countedMs + ((long)ticks * _tickMs);
        return ticks;
    }

    public override void Sleep(int ticks)
    {
        _plannedMs = _countedMs + ((long)ticks * _tickMs);
        long dueMs = _plannedMs - Volatile.Read(ref _skewMs);
        if (dueMs != DueMs)
        {
            Interlocked.Exchange(ref _dueMs, dueMs);
            _thread.Planned(dueMs);
        }
    }

    /// <summary>Gives the replica a turn if it is due. That turn plans the next one.</summary>
    public void WakeIfDue(long nowMs)
    {
        if (DueMs is var dueMs && dueMs <= nowMs
            && Interlocked.CompareExchange(ref _dueMs, long.MaxValue, dueMs) == dueMs)
        {
            _wake();
        }
    }

    public override void Dispose() => _thread.Remove(this);

    private long WholeTicks(long ms) => ms - ((ms + _thread.PhaseMs) % _tickMs);
}
