using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>
/// Runs one kind of work that must not wait in the thread pool, where thousands of grain calls may come first.
/// </summary>
internal sealed class StandbyThread
{
    private readonly Queue<IThreadPoolWorkItem> _work = [];
    private readonly ParkedThread _thread;
    private readonly bool _parks;
    private bool _isStopped;

    /// <param name="name">The thread's name.</param>
    /// <param name="parks">
    /// Whether the thread ends while it is idle. Those of the root group stay, because .NET cannot start one in a
    /// process that has no descriptor left.
    /// </param>
    public StandbyThread(string name, bool parks = false) => (_thread, _parks) = (new(name, Run), parks);

    /// <summary>Starts the thread, unless it waits for work.</summary>
    public void Start()
    {
        if (!_parks)
        {
            _thread.Wake();
        }
    }

    /// <summary>Ends the thread after the work that it has.</summary>
    public void Stop()
    {
        lock (_work)
        {
            _isStopped = true;
            Monitor.Pulse(_work);
        }
    }

    /// <summary>Runs the work after all that came before it.</summary>
    public void Post(IThreadPoolWorkItem work)
    {
        lock (_work)
        {
            if (_isStopped)
            {
                return;
            }

            _work.Enqueue(work);
            Monitor.Pulse(_work);
        }

        if (_parks)
        {
            _thread.Wake();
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
            while (_work.Count == 0 && !_isStopped)
            {
                if (!Monitor.Wait(_work, _parks ? ParkedThread.IdleMs : Timeout.Infinite))
                {
                    break;
                }
            }

            return _work.TryDequeue(out IThreadPoolWorkItem? work) ? work : null;
        }
    }
}
