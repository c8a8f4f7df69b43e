namespace Orleans.Coord.Client;

/// <summary>
/// Cancels the tokens that a holder's work sees, and runs their callbacks, without the thread pool. A token that an
/// application links to ours is such a callback. <see cref="CancellationTokenSource.CancelAsync"/> would leave it to
/// the pool, and if the application blocks its pool, its work would go on beside that of the next holder.
/// </summary>
/// <remarks>
/// One thread cancels the sources one after the other, because a session can hold many thousands of locks. The caller
/// watches that thread, and starts further ones if a callback blocks it or is slow.
/// </remarks>
internal sealed class TokenThreads
{
    // Threads that finish fewer sources than this between two looks are held up by callbacks.
    private const int LeastProgress = 16;
    private const int LookEveryMs = 2;

    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // A source is cleared once its callbacks have run.
    private readonly CancellationTokenSource?[] _sources;
    private int _threads;
    private int _threadsBegun;
    private int _taken;
    private int _finished;

    private TokenThreads(CancellationTokenSource[] sources) => _sources = sources;

    /// <summary>
    /// Cancels the sources in their order, and passes over those that are disposed. All tokens are cancelled when this
    /// returns. A callback that blocks delays only the other callbacks of its own token.
    /// </summary>
    /// <returns>A task that ends when the callbacks have run. It does not report their exceptions.</returns>
    public static Task CancelAsync(params IEnumerable<CancellationTokenSource> sources)
    {
        CancellationTokenSource[] open = [.. sources.Where(static source => !source.IsCancellationRequested)];
        return open.Length == 0 ? Task.CompletedTask : new TokenThreads(open).RunAsync();
    }

    /// <summary>Cancels a source in that way after a time, unless the result is disposed before.</summary>
    public static IDisposable CancelAfter(CancellationTokenSource source, TimeSpan time, TimeProvider clock) =>
        clock == TimeProvider.System
            ? new Alarm(source, HeartbeatThread.NowMs + (long)Math.Ceiling(time.TotalMilliseconds))
            : clock.CreateTimer(_ => CancelAsync(source), null, time, Timeout.InfiniteTimeSpan);

    private Task RunAsync()
    {
        StartThreads(1);
        int finishedBefore = 0;
        while (!_done.Task.Wait(LookEveryMs) && !AreAllCancelled())
        {
            int finished = Volatile.Read(ref _finished);
            if (finished - finishedBefore < LeastProgress && Volatile.Read(ref _threadsBegun) == _threads)
            {
                // Doubling gets past a thousand callbacks that block in ten looks.
                StartThreads(Math.Min(_threads, _sources.Length - Volatile.Read(ref _taken)));
            }

            finishedBefore = finished;
        }

        return _done.Task;
    }

    private bool AreAllCancelled() => Volatile.Read(ref _taken) >= _sources.Length
        && Array.TrueForAll(_sources, static source => source?.IsCancellationRequested != false);

    private void StartThreads(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _threads++;
            new Thread(CancelEach) { Name = "Orleans.Coord tokens", IsBackground = true }.UnsafeStart();
        }
    }

    private void CancelEach()
    {
        SynchronizationContext.SetSynchronizationContext(new NoInlining());
        Interlocked.Increment(ref _threadsBegun);
        for (int next; (next = Interlocked.Increment(ref _taken) - 1) < _sources.Length;)
        {
            try
            {
                _sources[next]!.Cancel();
            }
            catch (Exception e) when (e is AggregateException or ObjectDisposedException)
            {
                // A callback has thrown, and the others have run. Or the work has ended, and needs no news.
            }

            Volatile.Write(ref _sources[next], null);
            if (Interlocked.Increment(ref _finished) == _sources.Length)
            {
                _done.SetResult();
            }
        }
    }

    // Under a context of a derived class, the code after an await goes on in the pool, and not on this thread.
    private sealed class NoInlining : SynchronizationContext;

    // The machine's timers fire on the thread pool, so the heartbeat thread keeps this time.
    private sealed class Alarm : IHeartbeatTarget, IDisposable
    {
        private readonly CancellationTokenSource _source;
        private readonly long _dueMs;

        public Alarm(CancellationTokenSource source, long dueMs)
        {
            (_source, _dueMs) = (source, dueMs);
            HeartbeatThread.Register(this);
        }

        public long Beat(long nowMs)
        {
            if (nowMs < _dueMs)
            {
                return _dueMs;
            }

            Dispose();
            _ = CancelAsync(_source);
            return long.MaxValue;
        }

        public void Dispose() => HeartbeatThread.Unregister(this);
    }
}
