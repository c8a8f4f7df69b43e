using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Wakes replicas when their ticks are due, and runs their turns. Waking the thread pool each time would be most of
/// the cost of an idle member. The root group has such a thread to itself, and a silo's namespaces share another.
/// </summary>
internal sealed class ClockThread
{
    private readonly object _gate = new();
    private readonly ParkedThread _thread;
    private readonly Action<Action> _together;
    private readonly Action _wakeDue;
    private volatile TickClock[] _clocks = [];
    private long _wakesAtMs = long.MaxValue;
    private bool _isChanged;

    /// <param name="together">Runs the waking of all that are due at one moment; null for nothing special.</param>
    public ClockThread(Action<Action>? together = null) =>
        (_thread, _together, _wakeDue) = (new("coord clock", Run), together ?? (static wake => wake()), WakeDue);

    /// <summary>Where its ticks lie. Silos on one machine must differ, or their elections would tie.</summary>
    public int PhaseMs { get; init; } = Random.Shared.Next(1000);

    private static long NowMs => ReplicaPump.Now().MonotonicMs;

    /// <summary>Begins to serve a clock. The thread runs while it has one.</summary>
    public void Add(TickClock clock)
    {
        lock (_gate)
        {
            _clocks = [.. _clocks, clock];
        }

        _thread.Wake();
    }

    /// <summary>Stops serving a clock.</summary>
    public void Remove(TickClock clock)
    {
        lock (_gate)
        {
            _clocks = Array.FindAll(_clocks, other => other != clock);
            _isChanged = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>A clock has set the time at which it is due.</summary>
    public void Planned(long dueMs)
    {
        // Waking too early only plans again. That costs less than moving the wake-up in every turn.
        if (dueMs < Volatile.Read(ref _wakesAtMs))
        {
            lock (_gate)
            {
                _isChanged = true;
                Monitor.Pulse(_gate);
            }
        }
    }

    private void Run()
    {
        while (_clocks.Length > 0)
        {
            // A clock that plans from here on is either seen below, or sets the flag.
            Interlocked.Exchange(ref _wakesAtMs, long.MaxValue);
            long nextMs = long.MaxValue;
            foreach (TickClock clock in _clocks)
            {
                nextMs = Math.Min(nextMs, clock.DueMs);
            }

            Volatile.Write(ref _wakesAtMs, nextMs);
            long waitMs = nextMs - NowMs;
            if (waitMs <= 0)
            {
                _together(_wakeDue);
                continue;
            }

            lock (_gate)
            {
                _ = _isChanged || Monitor.Wait(_gate, (int)Math.Min(waitMs, int.MaxValue));
                _isChanged = false;
            }
        }
    }

    private void WakeDue()
    {
        long nowMs = NowMs;
        foreach (TickClock clock in _clocks)
        {
            clock.WakeIfDue(nowMs);
        }
    }
}
