using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Clustering;

/// <summary>
/// What one silo does about one singleton. The chosen silo wakes the grain whenever nobody holds its lock. The next
/// silo in the key's order does so if the lock stays free. A silo that runs another's singleton hands it over.
/// </summary>
/// <remarks>
/// The work runs wherever Orleans has the activation: a call may have placed it, or a failure may have sent it on. So
/// all this is advice, and only the lock keeps two activations apart.
/// </remarks>
internal sealed class SingletonWatch(SingletonClass kind, string key)
{
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(250);

    // A call to a dead silo is not answered until the cluster knows. The next call may find another silo before that.
    private static readonly TimeSpan CallPatience = TimeSpan.FromSeconds(1);

    // The stand-in waits for longer than a singleton pauses between two runs, and than a silo needs to start its share.
    private static readonly TimeSpan StandInAfter = TermPace.Most + TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StandInPerKey = TimeSpan.FromMilliseconds(5);

    // A grain that has come here against the plan stays for a while, and twice as long each time it is back.
    private static readonly TimeSpan FirstStay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestStay = TimeSpan.FromHours(1);

    private readonly SingletonKeeper _keeper = kind.Keeper;
    private readonly TimeProvider _clock = kind.Keeper.Clock;
    private readonly Lock _gate = new();
    private readonly TermPace _pace = new();
    private volatile TaskCompletionSource _signal = new();
    private volatile SingletonTerm? _term;
    private Task _lockChanged = Task.CompletedTask;
    private bool _isTaken;
    private long? _freeSince;
    private (long Since, TimeSpan Length) _pause;
    private (long Since, TimeSpan Length, string? AwayFrom) _stay;
    private bool _wasSentOn;

    /// <summary>The term of this silo's activation; null if there is none.</summary>
    public SingletonTerm? Term => _term;

    /// <summary>How long the singleton must wait before it runs on this silo again.</summary>
    public TimeSpan Pause
    {
        get
        {
            lock (_gate)
            {
                return LeftOf(_pause.Since, _pause.Length);
            }
        }
    }

    /// <summary>Makes it decide again.</summary>
    public void Signal() => _signal.TrySetResult();

    public void Begin(SingletonTerm term)
    {
        if (term.IsFirst)
        {
            string? chosen = kind.OrderOf(key).FirstOrDefault();
            lock (_gate)
            {
                TimeSpan length = chosen is not null && chosen == _stay.AwayFrom ? 2 * _stay.Length : FirstStay;
                _stay = (_clock.GetTimestamp(), length < LongestStay ? length : LongestStay,
                    chosen == _keeper.Silo ? null : chosen);
            }
        }

        _term = term;
        _keeper.Began(kind.IdOf(key), term, this);
        Signal();
    }

    /// <summary>Begins the pause after a term, which grows while terms end quickly.</summary>
    public void End(SingletonTerm term, TimeSpan length)
    {
        lock (_gate)
        {
            _term = _term == term ? null : _term;
            _pause = (_clock.GetTimestamp(), _pace.DelayAfter(length));
            _wasSentOn = term.IsLeaving;
        }

        Signal();
    }

    public async Task RunAsync()
    {
        CancellationToken stop = _keeper.Stopping;
        while (!stop.IsCancellationRequested)
        {
            _signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
            if (kind.TryDrop(key))
            {
                Unwatch();
                return;
            }

            TimeSpan wait = Refusals.Pause;
            try
            {
                wait = await DecideAsync(stop).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // Whatever it is, the loop must go on.
                LogNotWoken(e);
            }

            await _signal.Task.WaitAsync(wait, _clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Returns how long to wait for a signal before it decides again.
    private async Task<TimeSpan> DecideAsync(CancellationToken stop)
    {
        string[] order = kind.OrderOf(key);
        int rank = Array.IndexOf(order, _keeper.Silo);
        if (_term is { } term)
        {
            _freeSince = null;
            bool shouldMove = rank > 0 && !term.IsLeaving && _keeper.RunsSeveral;
            return shouldMove ? await HandOverAsync(term, order[0], stop).ConfigureAwait(false) : Never;
        }

        if (rank is not (0 or 1))
        {
            _freeSince = null;
            return Never;
        }

        if (await FreeSinceAsync(stop).ConfigureAwait(false) is not { } since)
        {
            return Never;
        }

        TimeSpan wait = rank == 1 ? LeftOf(since, StandInAfter + (StandInPerKey * kind.KeyCount))
            : _wasSentOn ? TimeSpan.Zero
            : Pause;
        return wait > TimeSpan.Zero ? wait : await StartAsync(stop).ConfigureAwait(false);
    }

    // Since when this silo knows that nobody asks for the lock; null if somebody does.
    private async Task<long?> FreeSinceAsync(CancellationToken stop)
    {
        // A free lock is read again each time. A term that is refused leaves it as it was, so no event would follow.
        if (_isTaken && !_lockChanged.IsCompleted)
        {
            return null;
        }

        using Semaphores.Place place = await kind.Reads.EnterAsync(stop).ConfigureAwait(false);
        CoordClient client = await _keeper.Source.WaitForConnectedAsync(stop).ConfigureAwait(false);
        Watched<ZnodeChildren?> line =
            await client.ListAndWatchAsync(_keeper.Paths.LockOf(kind.Name, key), stop).ConfigureAwait(false);
        if (line.Changed != _lockChanged)
        {
            (_lockChanged, _freeSince) = (line.Changed, null);
            line.Changed.Forget();
            _ = line.Changed.ContinueWith(_ => Signal(), TaskScheduler.Default);
        }

        _isTaken = Contender.AllOf(line.Value?.Names ?? []).Count > 0;
        return _freeSince = _isTaken ? null : _freeSince ?? _clock.GetTimestamp();
    }

    // Keys come and go without end, so their watches must not stay.
    private void Unwatch()
    {
        if (!_lockChanged.IsCompleted)
        {
            _keeper.Source.Current.RemoveWatchesAsync(_keeper.Paths.LockOf(kind.Name, key)).Forget();
        }
    }

    private async Task<TimeSpan> StartAsync(CancellationToken stop)
    {
        using Semaphores.Place place = await kind.Starts.EnterAsync(stop).ConfigureAwait(false);
        if (!_signal.Task.IsCompleted && !await TryWakeAsync(_keeper.Silo, stop).ConfigureAwait(false))
        {
            // The failed start keeps its place for a moment. So many keys that fail make few calls.
            await Task.Delay(Retry, _clock, stop).ConfigureAwait(false);
            return TimeSpan.Zero;
        }

        return Retry;
    }

    private async Task<TimeSpan> HandOverAsync(SingletonTerm term, string chosen, CancellationToken stop)
    {
        TimeSpan stay;
        lock (_gate)
        {
            stay = chosen == _stay.AwayFrom ? LeftOf(_stay.Since, _stay.Length) : TimeSpan.Zero;
        }

        if (stay > TimeSpan.Zero)
        {
            return stay;
        }

        using Semaphores.Place place = await kind.Moves.EnterAsync(stop).ConfigureAwait(false);
        if (_signal.Task.IsCompleted)
        {
            return TimeSpan.Zero;
        }

        // A grain leaves only when its calls have ended. One that takes long must not hold up the other moves.
        term.MoveTo(chosen);
        await term.Ended.WaitAsync(CallPatience, _clock, stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (term.Ended.IsCompleted && !await TryWakeAsync(chosen, stop).ConfigureAwait(false))
        {
            // The chosen silo cannot run it, so this one does again.
            await TryWakeAsync(_keeper.Silo, stop).ConfigureAwait(false);
        }

        return TimeSpan.Zero;
    }

    private async Task<bool> TryWakeAsync(string silo, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        Task call = _keeper.WakeAsync(kind.IdOf(key), silo);
        call.Ignore();
        await call.WaitAsync(CallPatience, _clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.Exception?.InnerException is not { } error)
        {
            return true;
        }

        LogNotWoken(error);
        return false;
    }

    private void LogNotWoken(Exception error)
    {
        if (!_keeper.Stopping.IsCancellationRequested)
        {
            (LogLevel level, GrainId id) = (_keeper.Causes.LevelOf($"{kind.Name} wake", error), kind.IdOf(key));
            SingletonLog.NotWoken(_keeper.Log, level, id, error);
        }
    }

    // Timers count whole milliseconds.
    private TimeSpan LeftOf(long since, TimeSpan length) =>
        TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling((length - _clock.GetElapsedTime(since)).TotalMilliseconds)));
}
