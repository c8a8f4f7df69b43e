using Orleans.Coord.Jute;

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

    /// <summary>What each output takes besides its frames.</summary>
    public const int OutputBytes = 128;

    private const int KeptPlaces = 128;

    private readonly Lock _lock = new();
    private readonly Action _evicted = evicted;
    private readonly Dictionary<long, (int Length, Lazy<byte[]> Bytes)> _kept = [];
    private TaskCompletionSource _changed = NewSource();
    private long _last;
    private long _bytes;
    private long _counted;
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

    public bool TryAdd(ReadOnlySpan<byte> frames) => TryKeep(frames.Length, new(frames.ToArray()));

    public bool TryTake(JuteWriter turn)
    {
        if (turn.Length <= IOutputSink.MostCopiedInTurn)
        {
            return TryAdd(turn.Written);
        }

        var taken = new JuteWriter { LargeBuffers = turn.LargeBuffers };
        taken.Exchange(turn);
        var frames = new Lazy<byte[]>(() =>
        {
            byte[] copy = taken.Written.ToArray();
            taken.Clear(keepBytes: 0);
            return copy;
        });
        if (!TryKeep(taken.Length, frames))
        {
            taken.Clear(keepBytes: 0);
            return false;
        }

        // The client may never read, and no limit counts the unused part of the buffer.
        _ = Task.Run(() => frames.Value).ContinueWith(
            _ => Drop(), CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        return true;
    }

    private bool TryKeep(int length, Lazy<byte[]> frames)
    {
        lock (_lock)
        {
            long bytes = _bytes + length;
            if (_ended || bytes > CoordLimits.MaxGrainOutputBytes)
            {
                return false;
            }

            _kept.Add(_last + 1, (length, frames));
            _last++;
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
            for (long next = _last - _kept.Count + 1; next <= upTo && _kept.Remove(next, out var frames); next++)
            {
                Hold(_bytes - frames.Length);
            }

            // No limit counts unused capacity.
            if (_kept.EnsureCapacity(0) > 4 * Math.Max(KeptPlaces, _kept.Count))
            {
                _kept.TrimExcess();
            }

            bool isDrained = _toldFull && !MustWait(PauseBytes / 2);
            _toldFull &= !isDrained;
            return isDrained;
        }
    }

    /// <summary>
    /// The newest output's number, whether it is the last, and a task that completes when more has come. Null if
    /// outputs after the given number were dropped, or that number was never given.
    /// </summary>
    public (long Newest, bool Ended, Task Changed)? After(long number)
    {
        lock (_lock)
        {
            return number > _last || number < _last - _kept.Count ? null : (_last, _ended, _changed.Task);
        }
    }

    /// <summary>The output with this number. If it was dropped, the result is only a sign of life.</summary>
    public SessionOutput Read(long number)
    {
        Lazy<byte[]>? frames;
        lock (_lock)
        {
            frames = _kept.GetValueOrDefault(number).Bytes;
        }

        return frames is null ? new(number - 1, []) : new(number, frames.Value);
    }

    private bool MustWait(long most) => _bytes > most || (_bytes >= SessionOutput.ConfirmBytes && all.IsHigh);

    private void Hold(long bytes)
    {
        long counted = bytes + ((long)_kept.Count * OutputBytes);
        all.Change(this, _counted, counted);
        (_bytes, _counted) = (bytes, counted);
    }

    private void Signal()
    {
        _changed.TrySetResult();
        _changed = NewSource();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
