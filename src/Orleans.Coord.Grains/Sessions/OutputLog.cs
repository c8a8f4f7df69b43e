using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// The numbered outputs of one connection that its client has not confirmed yet. The replica's turns add to it, and the
/// grain's stream reads from it.
/// </summary>
internal sealed class OutputLog : IOutputSink
{
    private const int KeptPlaces = 128;

    private readonly Lock _lock = new();
    private readonly Dictionary<long, byte[]> _kept = [];
    private TaskCompletionSource _changed = NewSource();
    private long _last;
    private long _bytes;
    private bool _ended;

    public long UnreadBytes => Volatile.Read(ref _bytes);

    public void Add(ReadOnlySpan<byte> frames)
    {
        byte[] copy = frames.ToArray();
        lock (_lock)
        {
            if (!_ended)
            {
                _kept.Add(++_last, copy);
                _bytes += copy.Length;
                Signal();
            }
        }
    }

    public void End()
    {
        lock (_lock)
        {
            _ended = true;
            Signal();
        }
    }

    public void Drop()
    {
        End();
        Forget(long.MaxValue);
    }

    /// <summary>Drops the outputs up to this number, because the client has received them.</summary>
    public void Forget(long upTo)
    {
        lock (_lock)
        {
            for (long next = _last - _kept.Count + 1; next <= upTo && _kept.Remove(next, out byte[]? frames); next++)
            {
                _bytes -= frames.Length;
            }

            // No limit counts unused capacity.
            if (_kept.EnsureCapacity(0) > 4 * Math.Max(KeptPlaces, _kept.Count))
            {
                _kept.TrimExcess();
            }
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
        lock (_lock)
        {
            return _kept.TryGetValue(number, out byte[]? frames) ? new(number, frames) : new(number - 1, []);
        }
    }

    private void Signal()
    {
        _changed.TrySetResult();
        _changed = NewSource();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
