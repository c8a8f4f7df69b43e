namespace Orleans.Coord.Recipes;

/// <summary>
/// Drives the <see cref="KeyMachine"/> of each key of one kind of work: it begins the attempts that are due, a bounded
/// number at a time, and stops them or asks them to hand over. A key that waits has no task and no timer.
/// </summary>
internal sealed class WorkLoop
{
    // Timers do not follow the wall clock when it is set, or when the machine sleeps.
    private const int LongestSleepMs = 60_000;

    private readonly TimeProvider _clock;
    private readonly Func<TimeSpan> _now;
    private readonly CancellationToken _stop;
    private readonly CancellationTokenRegistration _stopping;
    private readonly SortedSet<WorkKey> _agenda = new(Comparer<WorkKey>.Create(static (one, other) =>
        (one.Machine.BeginsAt, one.Number).CompareTo((other.Machine.BeginsAt, other.Number))));

    private readonly HashSet<WorkAttempt> _attempts = [];
    private List<(WorkAttempt Attempt, WorkStep Step)> _steps = [];
    private TaskCompletionSource _news = new();
    private int _freePlaces;

    /// <param name="leaving">How its keys go to other hosts.</param>
    /// <param name="places">How many attempts may have a place at a time.</param>
    /// <param name="clock">Makes the timers.</param>
    /// <param name="now">Reads the time that the facts use; null for the time since this call.</param>
    /// <param name="stop">Stops all attempts, without the thread pool, and ends the loop.</param>
    public WorkLoop(Leaving leaving, int places, TimeProvider clock, Func<TimeSpan>? now, CancellationToken stop)
    {
        long origin = now is null ? clock.GetTimestamp() : 0;
        (Leaving, _freePlaces, _clock, _stop) = (leaving, places, clock, stop);
        _now = now ?? (() => clock.GetElapsedTime(origin));
        _stopping = stop.UnsafeRegister(_ => StopAll(), null);
    }

    public Leaving Leaving { get; }

    /// <summary>Guards the machines, and whatever the keys make their facts from.</summary>
    public Lock Gate { get; } = new();

    public TimeSpan Now => _now();

    /// <summary>Whether a key is due, and all places are taken.</summary>
    public bool IsCongested
    {
        get
        {
            lock (Gate)
            {
                return _freePlaces == 0 && _agenda.Min?.Machine.BeginsAt <= Now;
            }
        }
    }

    /// <summary>How long to sleep for a time that is so far away. Timers count whole milliseconds.</summary>
    public static TimeSpan SleepFor(TimeSpan? left) => TimeSpan.FromMilliseconds(
        Math.Clamp(Math.Ceiling(left?.TotalMilliseconds ?? LongestSleepMs), 0, LongestSleepMs));

    /// <summary>Shows a key's facts to its machine. Call it after each change of them. It does not block.</summary>
    public void Reconsider(WorkKey key)
    {
        lock (Gate)
        {
            _agenda.Remove(key);
            WorkStep step = key.Machine.Observe(key.Facts, Now);
            if (step != WorkStep.None)
            {
                _steps.Add((key.Attempt!, step));
                _news.TrySetResult();
            }
            else if (key.Machine.BeginsAt is not null)
            {
                _agenda.Add(key);
                _news.TrySetResult();
            }
        }
    }

    /// <summary>
    /// Takes on an attempt that the loop has not begun, as when a call activates a grain. It needs no place. The caller
    /// runs it, and ends it.
    /// </summary>
    public WorkAttempt Adopt(WorkKey key)
    {
        lock (Gate)
        {
            WorkAttempt attempt = Begin(key);
            if (_stop.IsCancellationRequested)
            {
                attempt.Stop.Cancel();
            }

            return attempt;
        }
    }

    /// <summary>Works until it is stopped. The task ends when all attempts have.</summary>
    public async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            List<(WorkAttempt Attempt, WorkStep Step)> steps;
            List<WorkAttempt> begun;
            TimeSpan? left;
            lock (Gate)
            {
                (steps, _steps, begun) = (_steps, [], BeginDueKeys());
                left = _freePlaces > 0 ? _agenda.Min?.Machine.BeginsAt - Now : null;
                _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            Take(steps);
            begun.ForEach(static attempt => Background.RunAsync(() => RunAsync(attempt)).Forget());
            await _news.Task.WaitAsync(left is null ? Timeout.InfiniteTimeSpan : SleepFor(left), _clock, _stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _stopping.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(StopAll().Select(static attempt => attempt.Ended)).ConfigureAwait(false);
    }

    /// <inheritdoc cref="WorkAttempt.LeavePlace"/>
    public void FreePlaceOf(WorkAttempt attempt)
    {
        lock (Gate)
        {
            if (attempt.HasPlace)
            {
                attempt.HasPlace = false;
                _freePlaces++;
                _news.TrySetResult();
            }
        }
    }

    /// <summary>Called by <see cref="WorkAttempt.End"/>.</summary>
    public void End(WorkAttempt attempt, WorkEnd end)
    {
        lock (Gate)
        {
            FreePlaceOf(attempt);
            _attempts.Remove(attempt);
            WorkKey key = attempt.Key;
            if (key.Attempt == attempt)
            {
                key.Attempt = null;
                key.Machine.End(end, Now);
                key.Ended();
                Reconsider(key);
            }
        }
    }

    private static async Task RunAsync(WorkAttempt attempt)
    {
        // If it throws all the same, for instance because its logger does, the key backs off.
        WorkEnd end = WorkEnd.Term;
        try
        {
            end = await attempt.Key.AttemptAsync(attempt).ConfigureAwait(false);
        }
        finally
        {
            attempt.End(end);
        }
    }

    // Cancelling takes a thread for each call, so all tokens go into one.
    private static void Take(List<(WorkAttempt Attempt, WorkStep Step)> steps)
    {
        _ = TokenThreads.CancelAsync(
            steps.Where(static one => one.Step == WorkStep.Stop).Select(static one => one.Attempt.Stop));
        foreach ((WorkAttempt attempt, _) in steps.Where(static one => one.Step == WorkStep.HandOver))
        {
            Background.RunAsync(() => attempt.Key.HandOverAsync(attempt)).Forget();
        }
    }

    private List<WorkAttempt> BeginDueKeys()
    {
        List<WorkAttempt> begun = [];
        TimeSpan now = Now;
        while (_freePlaces > 0 && !_stop.IsCancellationRequested && _agenda.Min is { } key
            && key.Machine.BeginsAt <= now)
        {
            _freePlaces--;
            begun.Add(Begin(key));
            begun[^1].HasPlace = true;
        }

        return begun;
    }

    private WorkAttempt Begin(WorkKey key)
    {
        _agenda.Remove(key);
        key.Attempt = new(key, key.Machine.Begin(Now));
        _attempts.Add(key.Attempt);
        return key.Attempt;
    }

    private WorkAttempt[] StopAll()
    {
        WorkAttempt[] all;
        lock (Gate)
        {
            all = [.. _attempts];
        }

        _ = TokenThreads.CancelAsync(all.Select(static attempt => attempt.Stop));
        return all;
    }
}
