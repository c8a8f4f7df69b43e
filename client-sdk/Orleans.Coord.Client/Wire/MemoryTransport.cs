namespace Orleans.Coord.Client;

/// <summary>
/// A connection whose other end is in this process: the TLS threads, a loop that calls a grain, or a replica. That end
/// takes from <see cref="Outgoing"/> and adds to <see cref="Incoming"/>.
/// </summary>
internal class MemoryTransport : Transport
{
    private int _timeoutMs = Timeout.Infinite;

    /// <summary>What the client has sent.</summary>
    public ByteQueue Outgoing { get; } = new();

    /// <summary>What the client has not received yet.</summary>
    public ByteQueue Incoming { get; } = new();

    public override void Limit(int timeoutMs) => _timeoutMs = timeoutMs;

    public override void Write(ReadOnlySpan<byte> frames) => Await(Send(frames.ToArray()));

    public override void ReadExactly(Span<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            Await(Incoming.WaitAsync());
            buffer = Receive(buffer) is not Closed and int count ? buffer[count..] : throw new EndOfStreamException();
        }
    }

    public override ValueTask SendAsync(ReadOnlyMemory<byte> frames) => new(Send(frames.ToArray()));

    public override ValueTask<int> WaitAsync() => new(Incoming.WaitAsync());

    public override int Receive(Span<byte> buffer) => Incoming.Take(buffer);

    public override void Dispose()
    {
        Outgoing.End();
        Incoming.End();
    }

    /// <summary>Passes whole frames on. The task completes when more may follow.</summary>
    protected virtual Task Send(byte[] frames) => Outgoing.Add(frames);

    // Unlike WaitAny, this needs no thread of the pool to wake.
    private void Await(Task task)
    {
        if (!task.Wait(_timeoutMs))
        {
            throw new TimeoutException();
        }
    }
}

/// <summary>One direction of a <see cref="MemoryTransport"/>. Any thread may call.</summary>
internal sealed class ByteQueue
{
    // As much as a socket's buffer takes before its sender waits.
    private const int WindowBytes = 256 << 10;

    private static readonly Task<int> Ready = Task.FromResult(0);

    private readonly Lock _gate = new();
    private readonly Queue<byte[]> _pieces = new();
    private TaskCompletionSource<int>? _readable;
    private TaskCompletionSource<int>? _writable;
    private int _takenOfFirst;
    private long _length;
    private bool _hasEnded;

    /// <summary>The bytes that wait.</summary>
    public long Length => Volatile.Read(ref _length);

    /// <summary>Keeps the bytes, unless the queue has ended. The task completes when more may follow.</summary>
    public Task Add(byte[] bytes)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return Ready;
            }

            _pieces.Enqueue(bytes);
            _length += bytes.Length;
            Wake(ref _readable);
            return _length < WindowBytes ? Ready : Sleep(ref _writable);
        }
    }

    /// <summary>Completes when there are bytes, or the queue has ended.</summary>
    public Task<int> WaitAsync()
    {
        lock (_gate)
        {
            return _length > 0 || _hasEnded ? Ready : Sleep(ref _readable);
        }
    }

    /// <summary>Takes what is there and fits. After the last byte, <see cref="Transport.Closed"/>.</summary>
    public int Take(Span<byte> buffer)
    {
        lock (_gate)
        {
            int count = 0;
            while (count < buffer.Length && _pieces.TryPeek(out byte[]? first))
            {
                int part = Math.Min(buffer.Length - count, first.Length - _takenOfFirst);
                first.AsSpan(_takenOfFirst, part).CopyTo(buffer[count..]);
                count += part;
                if ((_takenOfFirst += part) == first.Length)
                {
                    _pieces.Dequeue();
                    _takenOfFirst = 0;
                }
            }

            if ((_length -= count) < WindowBytes)
            {
                Wake(ref _writable);
            }

            return _hasEnded && count == 0 ? Transport.Closed : count;
        }
    }

    /// <summary>Takes all that is there, which is whole pieces. After the last one it returns null.</summary>
    public byte[]? TakeAll()
    {
        lock (_gate)
        {
            byte[] all = new byte[_length];
            return Take(all) == Transport.Closed ? null : all;
        }
    }

    /// <summary>Nothing more is added. What is there can still be taken.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Wake(ref _readable);
            Wake(ref _writable);
        }
    }

    private static Task<int> Sleep(ref TaskCompletionSource<int>? sleeper) =>
        (sleeper ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    private static void Wake(ref TaskCompletionSource<int>? sleeper)
    {
        sleeper?.SetResult(0);
        sleeper = null;
    }
}
