namespace Orleans.Coord.Runtime.Sockets;

/// <summary>
/// Keeps the readers of sockets out of the thread pool, which the application may have blocked. If a task ends on
/// another thread while its caller is just beginning to await it, .NET continues that caller in the pool. So whatever
/// may resume a reader is put off until the reader has returned to the thread that resumed it last.
/// </summary>
internal static class Resumption
{
    [ThreadStatic]
    private static Queue<IThreadPoolWorkItem>? _later;

    [ThreadStatic]
    private static bool _isRunning;

    /// <summary>Resumes a reader on this thread, and then does what was put off meanwhile.</summary>
    public static void Run(IThreadPoolWorkItem resume)
    {
        Queue<IThreadPoolWorkItem> later = _later ??= [];
        _isRunning = true;
        try
        {
            resume.Execute();
            while (later.TryDequeue(out IThreadPoolWorkItem? next))
            {
                next.Execute();
            }
        }
        finally
        {
            _isRunning = false;
        }
    }

    /// <summary>Puts work off until the reader has returned. Returns false outside <see cref="Run"/>.</summary>
    public static bool TryPutOff(IThreadPoolWorkItem work)
    {
        if (_isRunning)
        {
            _later!.Enqueue(work);
        }

        return _isRunning;
    }

    /// <summary>Resumes the calling reader on another thread, to which <paramref name="post"/> gives work.</summary>
    public static void Move(IThreadPoolWorkItem resume, Action<IThreadPoolWorkItem> post)
    {
        var move = new Work(() => post(new Work(() => Run(resume))));
        if (!TryPutOff(move))
        {
            move.Execute();
        }
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
