using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Sends the events of a crowd in the background. A watcher has only one place in the line, so its later events leave
/// with the same system call.
/// </summary>
/// <param name="processors">The most threads of the pool that send at the same time.</param>
internal sealed class EventSender(int processors) : IThreadPoolWorkItem
{
    // After so many watchers, a thread lets other work of the pool go first.
    private const int Piece = 256;

    private readonly Lock _lock = new();
    private readonly Queue<ITurnOutput> _line = [];
    private readonly HashSet<ITurnOutput> _inLine = [];
    private int _running;

    // Whether events come faster than they leave. Then the replica is busy, and gets half of the processors.
    private bool _isBehind;

    private int Threads => _isBehind ? (processors + 1) / 2 : processors;

    /// <summary>Flushes an output soon.</summary>
    public void Add(ITurnOutput output)
    {
        lock (_lock)
        {
            if (_inLine.Add(output))
            {
                _line.Enqueue(output);
            }
            else
            {
                _isBehind = true;
            }

            if (_running < Threads && _running * Piece < _line.Count)
            {
                _running++;
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            }
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        for (int sent = 0; sent < Piece; sent++)
        {
            if (TakeOrStop() is not { } output)
            {
                return;
            }

            output.Flush();
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    private ITurnOutput? TakeOrStop()
    {
        lock (_lock)
        {
            if (_running <= Threads && _line.TryDequeue(out ITurnOutput? next))
            {
                _inLine.Remove(next);
                return next;
            }

            _running--;
            _isBehind &= _line.Count > 0;
            return null;
        }
    }
}
