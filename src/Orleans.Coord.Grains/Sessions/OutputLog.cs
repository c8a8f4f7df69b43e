namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// The numbered outputs of one connection that its client has not confirmed yet. The replica's turns add to it, and the
/// grain's stream reads from it.
/// </summary>
/// <param name="all">What all clients over grains have not confirmed.</param>
/// <param name="evicted">Ends the connection, because others need the memory. It runs in the replica's turn.</param>
internal sealed class OutputLog(SharedMemory<OutputLog> all, Action evicted) : IOutputSink
{
    /// <summary>Above this, nothing more is produced until the client has confirmed half of it.</summary>
    public const long PauseBytes = 4L << 20;

    private const int ReadAheadBytes = 64 << 10;

    private readonly Lock _lock = new();
    private readonly Action _evicted = evicted;
    private readonly Queue<SessionOutput> _kept = [];
    private TaskCompletionSource _changed = NewSource();
    private long _last;
    private long _bytes;
    private bool _ended;

    // The replica was told that it is full, and wants to know when it no longer is.
    private bool _toldFull;

    public bool IsFull
    {
        get
        {
            lock (_lock)
            {
                _toldFull |= MustWait(PauseBytes);
                return _toldFull;
            }
        }
    }

    public bool TryAdd(ReadOnlySpan<byte> frames)
    {
        lock (_lock)
        {
            long bytes = _bytes + frames.Length;
            if (_ended || bytes > CoordLimits.MaxGrainOutputBytes)
            {
                return false;
            }

            _kept.Enqueue(new SessionOutput(++_last, frames.ToArray()));
            Hold(bytes);
            Signal();
        }

        while (all.TryEvict(out OutputLog? other))
        {
            other.Drop();
            other._evicted();
        }

        return true;
    }

    public void End()
    {
        lock (_lock)
        {
            _ended = true;
            Signal();
        }
    }

    /// <summary>Ends the log, and drops even the outputs that the client has not received.</summary>
    public void Drop()
    {
        End();
        Forget(long.MaxValue);
    }

    /// <summary>
    /// Drops the outputs up to this number, because the client has received them. Returns true if the log was full and
    /// no longer is.
    /// </summary>
    public bool Forget(long upTo)
    {
        lock (_lock)
        {
            while (_kept.TryPeek(out SessionOutput oldest) && oldest.Number <= upTo)
            {
                _kept.Dequeue();
                Hold(_bytes - oldest.Frames.Length);
            }

            bool isDrained = _toldFull && !MustWait(PauseBytes / 2);
            _toldFull &= !isDrained;
            return isDrained;
        }
    }

    /// <summary>
    /// The next outputs after a number, whether they are the last, and a task that completes when more has come. Null
    /// if outputs after that number were dropped, or the number was never given.
    /// </summary>
    public (SessionOutput[] Outputs, bool Ended, Task Changed)? ReadAfter(long number)
    {
        lock (_lock)
        {
            if (number > _last || number < _last - _kept.Count)
            {
                return null;
            }

            // The stream keeps these alive, even if the client confirms them and no limit counts them any more.
            long bytes = 0;
            SessionOutput[] some =
            [
                .. _kept.Skip((int)(number - (_last - _kept.Count))).TakeWhile(
                    (output, i) => (bytes += output.Frames.Length) <= ReadAheadBytes || i == 0),
            ];
            return (some, _ended && number + some.Length == _last, _changed.Task);
        }
    }

    private bool MustWait(long most) => _bytes > most || (_bytes >= SessionOutput.ConfirmBytes && all.IsHigh);

    private void Hold(long bytes)
    {
        all.Change(this, _bytes, bytes);
        _bytes = bytes;
    }

    private void Signal()
    {
        _changed.TrySetResult();
        _changed = NewSource();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
