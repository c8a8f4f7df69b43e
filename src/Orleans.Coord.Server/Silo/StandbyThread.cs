namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Runs one kind of work that must not wait in the thread pool, where thousands of grain calls may come first. The
/// thread starts when it is needed, and ends when it has been idle for a while.
/// </summary>
/// <param name="name">The thread's name.</param>
/// <param name="idleTime">How long it waits for more work.</param>
internal sealed class StandbyThread(string name, TimeSpan idleTime)
{
    private readonly Queue<IThreadPoolWorkItem> _work = [];
    private bool _isRunning;

    /// <summary>Runs the work after all that came before it.</summary>
    public void Post(IThreadPoolWorkItem work)
    {
        lock (_work)
        {
            _work.Enqueue(work);
            Monitor.Pulse(_work);
            if (!_isRunning)
            {
                new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
                _isRunning = true;
            }
        }
    }

    private void Run()
    {
        while (Take() is { } work)
        {
            work.Execute();
        }
    }

    private IThreadPoolWorkItem? Take()
    {
        lock (_work)
        {
            if (_work.Count == 0)
            {
                Monitor.Wait(_work, idleTime);
            }

            _isRunning = _work.TryDequeue(out IThreadPoolWorkItem? work);
            return work;
        }
    }
}
