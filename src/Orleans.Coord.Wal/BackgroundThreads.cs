namespace Orleans.Coord.Wal;

/// <summary>
/// The two threads of a data directory. One writes the log; the other does what the log must not wait for.
/// </summary>
internal sealed class BackgroundThreads
{
    /// <summary>How often the free space and the files are checked.</summary>
    public const int CheckMs = 1000;

    // An idle directory gets only every so many checks of its files. A silo may have hundreds.
    private const int ChecksPerIdleFileCheck = 5;
    private const int BorrowedBatches = 4;

    private readonly DataDirectory _directory;
    private readonly AppendQueue _queue;
    private readonly AutoResetEvent _backgroundWork;
    private readonly bool _parks;
    private readonly ParkedThread _log;
    private readonly ParkedThread _background;

    // Held by the thread that uses the log's writer, and by the one that does the background's work.
    private readonly object _writer = new();
    private readonly object _worker = new();
    private int _idleChecks;
    private volatile bool _hasStarted;
    private volatile bool _stopping;

    /// <param name="directory">The directory.</param>
    /// <param name="queue">Its appends.</param>
    /// <param name="backgroundWork">Set when the background has work.</param>
    /// <param name="parks">See <see cref="WalOptions.ParksThreads"/>.</param>
    internal BackgroundThreads(DataDirectory directory, AppendQueue queue, AutoResetEvent backgroundWork, bool parks)
    {
        (_directory, _queue, _backgroundWork, _parks) = (directory, queue, backgroundWork, parks);
        _log = new ParkedThread("coord log", RunLog);
        _background = new ParkedThread("coord snapshot", RunBackground);
    }

    /// <summary>Whether neither thread exists at present.</summary>
    internal bool IsParked => _log.IsParked && _background.IsParked;

    internal void Start()
    {
        _hasStarted = true;
        _log.Wake();
        _background.Wake();
        if (_parks)
        {
            IdleChecks.Add(this);
        }
    }

    /// <summary>Waits until both have ended. The log's thread first writes what is queued.</summary>
    internal void Stop()
    {
        _stopping = true;
        IdleChecks.Remove(this);
        _log.Join();
        _background.Join();
        lock (_worker)
        {
            // A check may have been under way.
        }
    }

    /// <summary>The background has work.</summary>
    internal void WakeBackground()
    {
        if (_parks && _hasStarted)
        {
            _background.Wake();
        }
    }

    /// <summary>Does what the threads would do once a second, unless the background runs.</summary>
    internal void CheckIfParked()
    {
        if (!Monitor.TryEnter(_worker))
        {
            return;
        }

        try
        {
            if (!_stopping)
            {
                Check(withFiles: ++_idleChecks % ChecksPerIdleFileCheck == 0);
                _directory.PassSecond();
                if (_directory.RunBackgroundOnce() || _directory.IsRepairing)
                {
                    _background.Wake();
                }
            }
        }
        finally
        {
            Monitor.Exit(_worker);
        }
    }

    /// <inheritdoc cref="DataDirectory.TryBorrowWriter"/>
    internal bool TryBorrowWriter()
    {
        if (!Monitor.TryEnter(_writer))
        {
            return false;
        }

        if (_queue.TryMute())
        {
            return true;
        }

        Monitor.Exit(_writer);
        return false;
    }

    /// <inheritdoc cref="DataDirectory.ReturnWriter"/>
    internal void ReturnWriter(bool writeFirst)
    {
        for (int batches = 0; writeFirst && batches < BorrowedBatches; batches++)
        {
            writeFirst = _directory.RunWriterOnce() == WriterStep.Wrote;
        }

        _queue.Unmute();
        Monitor.Exit(_writer);
    }

    private void RunLog()
    {
        (long nextCheck, long wroteAt) = (0, Environment.TickCount64);
        while (true)
        {
            if (Environment.TickCount64 >= nextCheck)
            {
                _directory.CheckSpace();
                nextCheck = Environment.TickCount64 + CheckMs;
            }

            WriterStep step;
            lock (_writer)
            {
                step = _directory.RunWriterOnce();
            }

            switch (step)
            {
                case WriterStep.Wrote:
                    wroteAt = Environment.TickCount64;
                    continue;
                case WriterStep.Idle when !_stopping && !(MayPark(wroteAt) && _queue.TryPark(_log)):
                    _queue.WaitForWork(CheckMs);
                    continue;
                case WriterStep.OutOfSpace when !_stopping:
                    _queue.WaitForSpace(CheckMs);
                    continue;
                default:
                    return;
            }
        }
    }

    private void RunBackground()
    {
        lock (_worker)
        {
            (long nextCheck, long workedAt) = (Environment.TickCount64 + CheckMs, Environment.TickCount64);
            while (!_stopping)
            {
                if (Environment.TickCount64 >= nextCheck)
                {
                    nextCheck = Environment.TickCount64 + CheckMs;
                    Check(withFiles: true);
                }

                if (_directory.RunBackgroundOnce() || _backgroundWork.WaitOne(CheckMs))
                {
                    workedAt = Environment.TickCount64;
                    if (_directory.IsChecking)
                    {
                        // At full speed, these reads would hold up the log's syncs.
                        Thread.Sleep(1);
                    }

                    continue;
                }

                _directory.PassSecond();
                if (MayPark(workedAt))
                {
                    return;
                }
            }
        }
    }

    private bool MayPark(long workedAt) =>
        _parks && Environment.TickCount64 - workedAt >= ParkedThread.IdleMs && !_directory.IsRepairing;

    private void Check(bool withFiles)
    {
        if (withFiles)
        {
            _directory.CheckFiles();
        }

        // The log's thread may be parked. It checks the space, and replaces a lost segment.
        if (_parks)
        {
            _directory.CheckSpace();
            if (_directory.IsRepairing)
            {
                _log.Wake();
            }
        }
    }
}
