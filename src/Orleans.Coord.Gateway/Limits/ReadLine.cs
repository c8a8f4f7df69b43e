using System.Runtime.CompilerServices;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Connections that have many bytes to read. They leave the thread that polls sockets, and continue on the pool in a
/// fair order. Thousands may begin a flood at the same moment. If all had equal turns, another client's large request
/// would be complete only when all of theirs are.
/// </summary>
internal sealed class ReadLine : IThreadPoolWorkItem
{
    private const int LongFrom = 16;

    // Even a tiny read takes time. Without this minimum, thousands of them could pass each large one.
    private const int LeastBytes = 4 << 10;

    private const long WorkTicks = 2 * TimeSpan.TicksPerMillisecond;
    private const long MostRestTicks = 10 * TimeSpan.TicksPerMillisecond;

    private readonly Lock _lock = new();
    private readonly FairQueue<Reader> _readers = new();
    private long _connections;

    // How long the turns have taken since the last rest, in the ticks of a TimeSpan.
    private long _busyTicks;

    /// <summary>Whether the replica has enough requests for a while, so that reading faster gains nothing.</summary>
    public Func<bool> IsAhead { get; init; } = static () => false;

    /// <summary>Times the turns and the rests.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Runs the next turn on another thread. Tests replace it.</summary>
    public Action<IThreadPoolWorkItem> Schedule { get; set; } =
        static turn => ThreadPool.UnsafeQueueUserWorkItem(turn, preferLocal: false);

    /// <summary>How many connections wait.</summary>
    public int Count => _readers.Count;

    /// <summary>Whether the line is long. Then only tiny requests may be read without a turn.</summary>
    public bool IsLong => Count >= LongFrom;

    /// <summary>Creates the reader for a new connection.</summary>
    public Reader NewReader(object origin) => new(this, origin, Interlocked.Increment(ref _connections));

    // The pool's queue holds one turn at most, so replies and other work never wait for the whole line.
    void IThreadPoolWorkItem.Execute()
    {
        Reader next;
        bool hasMore;
        lock (_lock)
        {
            next = _readers.Dequeue();
            hasMore = _readers.Count > 0;
        }

        bool isPaced = IsLong && IsAhead();
        if (hasMore && isPaced && Volatile.Read(ref _busyTicks) >= WorkTicks)
        {
            _ = RestAsync();
        }
        else if (hasMore)
        {
            Schedule(this);
        }

        long began = isPaced ? Clock.GetTimestamp() : 0;
        next.Continuation!();
        if (isPaced)
        {
            Interlocked.Add(ref _busyTicks, Clock.GetElapsedTime(began).Ticks);
        }
    }

    // The start of a flood copies hundreds of megabytes into new memory. That would take all processors from the log.
    private async Task RestAsync()
    {
        await Task.Delay(new TimeSpan(Math.Min(2 * Interlocked.Exchange(ref _busyTicks, 0), MostRestTicks)), Clock);
        Schedule(this);
    }

    private void Add(Reader reader, int bytes)
    {
        lock (_lock)
        {
            _readers.Enqueue(reader, Math.Clamp(bytes, LeastBytes, InputBuffer.MaxReadBytes), maySkip: true);
            if (_readers.Count > 1)
            {
                return;
            }
        }

        Schedule(this);
    }

    /// <summary>One connection. It waits for one turn at a time.</summary>
    internal sealed class Reader(ReadLine line, object origin, long number) : IWaiting
    {
        public object Origin => origin;

        public long Number => number;

        public Action? Continuation { get; set; }

        /// <summary>Await the result before you read this many bytes.</summary>
        public Turn TurnFor(int bytes) => new(line, this, bytes);
    }

    /// <summary>Completes when a reader may continue, and never at once.</summary>
    internal readonly struct Turn(ReadLine line, Reader reader, int bytes) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public void GetResult() => reader.Continuation = null;

        public Turn GetAwaiter() => this;

        public void OnCompleted(Action continuation)
        {
            reader.Continuation = continuation;
            line.Add(reader, bytes);
        }
    }
}
