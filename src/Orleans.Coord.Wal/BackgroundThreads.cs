namespace Orleans.Coord.Wal;

/// <summary>
/// The two threads of a data directory. One writes the log; the other does what the log must not wait for.
/// </summary>
internal sealed class BackgroundThreads(AppendQueue queue, AutoResetEvent backgroundWork)
{
    private const int SpaceCheckMs = 1000;
    private const int FileCheckMs = 1000;
    private const int BorrowedBatches = 4;

    // Held by the thread that uses the log's writer.
    private readonly object _writer = new();
    private Thread? _log;
    private Thread? _background;
    private volatile bool _stopping;

    internal void Start(DataDirectory directory)
    {
        _log = new Thread(() => RunLog(directory)) { IsBackground = true, Name = "coord log" };
        _background = new Thread(() => RunBackground(directory)) { IsBackground = true, Name = "coord snapshot" };
        _log.Start();
        _background.Start();
    }

    /// <summary>Waits until both have ended. The log's thread first writes what is queued.</summary>
    internal void Stop()
    {
        _stopping = true;
        _log?.Join();
        _background?.Join();
    }

    /// <inheritdoc cref="DataDirectory.TryBorrowWriter"/>
    internal bool TryBorrowWriter()
    {
        if (!Monitor.TryEnter(_writer))
        {
            return false;
        }

        if (queue.TryMute())
        {
            return true;
        }

        Monitor.Exit(_writer);
        return false;
    }

    /// <inheritdoc cref="DataDirectory.ReturnWriter"/>
    internal void ReturnWriter(DataDirectory directory, bool writeFirst)
    {
        for (int batches = 0; writeFirst && batches < BorrowedBatches; batches++)
        {
            writeFirst = directory.RunWriterOnce() == WriterStep.Wrote;
        }

        queue.Unmute();
        Monitor.Exit(_writer);
    }

    private void RunLog(DataDirectory directory)
    {
        long nextCheck = 0;
        while (true)
        {
            if (Environment.TickCount64 >= nextCheck)
            {
                directory.CheckSpace();
                nextCheck = Environment.TickCount64 + SpaceCheckMs;
            }

            WriterStep step;
            lock (_writer)
            {
                step = directory.RunWriterOnce();
            }

            switch (step)
            {
                case WriterStep.Wrote:
                    continue;
                case WriterStep.Idle when !_stopping:
                    queue.WaitForWork(SpaceCheckMs);
                    continue;
                case WriterStep.OutOfSpace when !_stopping:
                    queue.WaitForSpace(SpaceCheckMs);
                    continue;
                default:
                    return;
            }
        }
    }

    private void RunBackground(DataDirectory directory)
    {
        long nextCheck = Environment.TickCount64 + FileCheckMs;
        while (!_stopping)
        {
            if (Environment.TickCount64 >= nextCheck)
            {
                nextCheck = Environment.TickCount64 + FileCheckMs;
                directory.CheckFiles();
            }

            if (!directory.RunBackgroundOnce() && !backgroundWork.WaitOne(SpaceCheckMs))
            {
                directory.PassSecond();
            }
            else if (directory.IsChecking)
            {
                // At full speed, these reads would hold up the log's syncs.
                Thread.Sleep(1);
            }
        }
    }
}
