namespace Orleans.Coord.Gateway;

/// <summary>
/// Requests that wait for room. They take fair turns, because the client that finds the room full is rarely the one
/// that has filled it. Any thread may call this.
/// </summary>
/// <param name="freeBytes">Tells how much room there is.</param>
internal sealed class RoomLine(Func<long> freeBytes)
{
    private readonly Lock _lock = new();
    private readonly FairQueue<Place> _waiting = new();

    // The room for requests that have their turn, but are not posted yet.
    private long _promised;
    private int _count;

    /// <summary>Whether nobody has a place. Otherwise a new request must not pass.</summary>
    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>Whether a request has not got its turn yet.</summary>
    public bool HasWaiters
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Count > 0;
            }
        }
    }

    /// <summary>Adds a request. The caller disposes of its place once it has posted it, or has given up.</summary>
    public Place Join(IWaiting connection, int bytes)
    {
        var place = new Place(this, connection, bytes);
        Interlocked.Increment(ref _count);
        lock (_lock)
        {
            _waiting.Sweep(static other => other.Turn.Task.IsCompleted);
            _waiting.Enqueue(place, bytes, maySkip: true);
        }

        Advance();
        return place;
    }

    /// <summary>Gives turns to as many requests as fit. Call it after making room.</summary>
    public void Advance()
    {
        if (IsEmpty)
        {
            return;
        }

        lock (_lock)
        {
            while (_waiting.Next is { } next && (next.Turn.Task.IsCompleted || next.Bytes <= freeBytes() - _promised))
            {
                _promised += _waiting.Dequeue().Turn.TrySetResult(true) ? next.Bytes : 0;
            }
        }
    }

    private void Leave(Place place)
    {
        lock (_lock)
        {
            place.Turn.TrySetResult(false);
            _promised -= place.Turn.Task.Result ? place.Bytes : 0;
        }

        Advance();
        Interlocked.Decrement(ref _count);
    }

    /// <summary>One request in the line.</summary>
    internal sealed class Place(RoomLine line, IWaiting connection, int bytes) : IWaiting, IDisposable
    {
        public object Origin => connection.Origin;

        public long Number => connection.Number;

        public int Bytes => bytes;

        /// <summary>The line sets it to true if there is room. A closing connection sets it to false.</summary>
        public TaskCompletionSource<bool> Turn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Dispose() => line.Leave(this);
    }
}
