namespace Orleans.Coord.Server.Silo;

/// <summary>
/// Runs one kind of work that must not wait in the thread pool, where thousands of grain calls may come first. The
/// thread stays while it is idle, because .NET cannot start one in a process that has no descriptor left.
/// </summary>
/// <param name="name">The thread's name.</param>
internal sealed class StandbyThread(string name)
{
    // Null ends the thread.
    private readonly Queue<IThreadPoolWorkItem?> _work = [];

    /// <summary>Starts the thread.</summary>
    public void Start() => new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();

    /// <summary>Ends the thread after the work that it has.</summary>
    public void Stop() => Post(null);

    /// <summary>Runs the work after all that came before it.</summary>
    public void Post(IThreadPoolWorkItem? work)
    {
        lock (_work)
        {
            _work.Enqueue(work);
            Monitor.Pulse(_work);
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
            while (_work.Count == 0)
            {
                Monitor.Wait(_work);
            }

            return _work.Dequeue();
        }
    }
}
