namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Writes lines in order on another thread. So an output that hangs or fails costs lines, and stops nothing else.
/// </summary>
/// <param name="reportLost">Writes how many lines were lost, once the output works again.</param>
internal sealed class OutputQueue(Action<long> reportLost)
{
    /// <summary>Further lines are dropped while so many wait.</summary>
    public const int MostWaiting = 2500;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Queue<Action> _waiting = new();
    private TaskCompletionSource? _drained;
    private long _lost;

    /// <summary>Queues the writing of one line, and returns at once.</summary>
    public void Add(Action write)
    {
        lock (_gate)
        {
            if (_waiting.Count == MostWaiting)
            {
                Interlocked.Increment(ref _lost);
                return;
            }

            _waiting.Enqueue(write);
            if (_drained is null)
            {
                _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
                ThreadPool.UnsafeQueueUserWorkItem(static queue => queue.WriteAll(), this, preferLocal: false);
            }
        }
    }

    /// <summary>Waits until all lines are written, but at most five seconds.</summary>
    public async Task FlushAsync() => await (Volatile.Read(ref _drained)?.Task ?? Task.CompletedTask)
        .WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void WriteAll()
    {
        while (TakeNext() is { } write)
        {
            try
            {
                write();
                if (Interlocked.Read(ref _lost) is > 0 and long lost)
                {
                    reportLost(lost);
                    Interlocked.Add(ref _lost, -lost);
                }
            }
            catch (Exception)
            {
                // An application's logger may throw anything, and there is no other place to report it.
                Interlocked.Increment(ref _lost);
            }
        }
    }

    private Action? TakeNext()
    {
        lock (_gate)
        {
            if (!_waiting.TryDequeue(out Action? write))
            {
                _drained!.SetResult();
                _drained = null;
            }

            return write;
        }
    }
}
