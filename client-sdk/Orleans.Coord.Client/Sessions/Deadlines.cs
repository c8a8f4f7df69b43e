namespace Orleans.Coord.Client;

/// <summary>
/// Ends operations that take too long. One timer serves all of them. It is set for the oldest, and is off while there
/// are none. Requests queue in the order of the calls, so it only looks at the head of each queue.
/// </summary>
internal sealed class Deadlines : IDisposable
{
    private static readonly TimeSpan Soonest = TimeSpan.FromMilliseconds(1);

    private readonly Session _session;
    private readonly TimeSpan _limit;
    private readonly TimeProvider _clock;
    private readonly ITimer _timer;
    private int _isSet;

    public Deadlines(Session session)
    {
        _session = session;
        _limit = session.Options.OperationTimeout;
        _clock = session.Options.TimeProvider;
        // A timer keeps the async locals of whoever creates it.
        using (ExecutionContext.SuppressFlow())
        {
            _timer = _clock.CreateTimer(
                static deadlines => ((Deadlines)deadlines!).Sweep(), this, Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Starts the timer, if it is off, because a request was queued.</summary>
    public void Watch()
    {
        if (_limit != Timeout.InfiniteTimeSpan && Volatile.Read(ref _isSet) == 0
            && Interlocked.Exchange(ref _isSet, 1) == 0)
        {
            _timer.Change(_limit, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Sweep()
    {
        TimeSpan next = EndOverdue();
        if (next == Timeout.InfiniteTimeSpan)
        {
            Interlocked.Exchange(ref _isSet, 0);
            if (_session.IsIdle)
            {
                return;
            }

            // A request was moving from one queue to the next, or was queued just now.
            next = _limit / 8;
            if (Interlocked.Exchange(ref _isSet, 1) != 0)
            {
                return;
            }
        }

        _timer.Change(next < Soonest ? Soonest : next, Timeout.InfiniteTimeSpan);
    }

    // Returns how much time is left for the oldest of the other requests.
    private TimeSpan EndOverdue()
    {
        long now = _clock.GetTimestamp();
        TimeSpan next = Timeout.InfiniteTimeSpan;
        foreach (IEnumerable<Request> queue in _session.Waiting)
        {
            foreach (Request request in queue)
            {
                if (request.AskedAt is not { } askedAt || request.IsAnswered)
                {
                    continue;
                }

                TimeSpan left = _limit - _clock.GetElapsedTime(askedAt, now);
                if (left > TimeSpan.Zero)
                {
                    next = next == Timeout.InfiniteTimeSpan || left < next ? left : next;
                    break;
                }

                bool unknown = !request.TryEndUnsent() && request.OnLoss == OnLoss.Unknown;
                request.GiveUp(_session.TimedOut(request, unknown));
            }
        }

        return next;
    }
}
