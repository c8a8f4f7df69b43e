namespace Orleans.Coord.Wal;

/// <summary>
/// Runs a loop on a thread that exists only until the loop returns. A silo may have hundreds of idle members, which
/// then need no threads. A busy member has its own, so that it never waits behind another member's disk.
/// </summary>
/// <param name="name">The thread's name.</param>
/// <param name="loop">Returns when it has had nothing to do for <see cref="IdleMs"/>, or is to end.</param>
internal sealed class ParkedThread(string name, Action loop)
{
    /// <summary>How long a loop should wait for more work before it returns.</summary>
    public const int IdleMs = 2000;

    private readonly object _gate = new();
    private bool _runs;
    private bool _isWoken;
    private bool _hasEnded;

    /// <summary>Whether there is no thread at present.</summary>
    public bool IsParked => !Volatile.Read(ref _runs);

    /// <summary>Makes sure that the loop begins once more, after this call.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            _isWoken = true;
            if (_runs || _hasEnded)
            {
                return;
            }

            _runs = true;
        }

        try
        {
            new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            // This is how .NET reports that the process has no thread or no descriptor left.
            ThreadPool.UnsafeQueueUserWorkItem(static parked => parked.Run(), this, preferLocal: false);
        }
    }

    /// <summary>Waits until the loop has returned. It never runs again.</summary>
    public void Join()
    {
        lock (_gate)
        {
            while (_runs)
            {
                Monitor.Wait(_gate);
            }

            _hasEnded = true;
        }
    }

    private void Run()
    {
        while (TakeWake())
        {
            loop();
        }
    }

    private bool TakeWake()
    {
        lock (_gate)
        {
            (_runs, _isWoken) = (_isWoken, false);
            Monitor.PulseAll(_gate);
            return _runs;
        }
    }
}
