using System.Net.Sockets;
using System.Threading.Tasks.Sources;

namespace Orleans.Coord.Runtime.Sockets;

/// <summary>
/// A connection that a <see cref="SocketPoller"/> watches. A read or a write that had to wait continues on the
/// poller's thread. It supports one reader and one writer at a time, and only asynchronous calls.
/// </summary>
internal sealed class PolledStream : NetworkStream, IValueTaskSource<int>, IThreadPoolWorkItem
{
    // The states of the input. The thread that ends the state Awaited must continue the read.
    private const int MayHaveBytes = 0;
    private const int Empty = 1;
    private const int Awaited = 2;

    private readonly SocketPoller _poller;
    private readonly int _key;
    private ManualResetValueTaskSourceCore<int> _read;
    private Memory<byte> _room;
    private CancellationToken _cancelled;
    private TaskCompletionSource? _writable;
    private int _input = MayHaveBytes;

    // Whether a short read may leave something behind: the end, or the bytes after urgent data.
    private volatile bool _mayStopShort;

    // The first event may come before the poller knows this stream, and may report the end. So a short read proves
    // nothing until the socket was seen open and empty.
    private bool _wasEmpty;

    public PolledStream(Socket socket, SocketPoller poller, int key)
        : base(socket, ownsSocket: true)
    {
        (_poller, _key) = (poller, key);
        socket.Blocking = false;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _read.Reset();
        (_room, _cancelled) = (buffer, cancellationToken);
        var read = new ValueTask<int>(this, _read.Version);
        ContinueRead(isNew: true);
        return cancellationToken.CanBeCanceled ? UnlessCancelledAsync(read, cancellationToken) : read;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (Task? writable = null; !(buffer = buffer[Send(buffer.Span)..]).IsEmpty;)
        {
            await (writable?.WaitAsync(cancellationToken) ?? Task.CompletedTask);

            // Set before the next attempt, so that no event after that attempt is missed.
            var next = new TaskCompletionSource();
            Interlocked.Exchange(ref _writable, next);
            writable = next.Task;
        }
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Continues what waits for these events. A needless event does no harm.</summary>
    public void Signal(SocketEvents events)
    {
        if ((events & (SocketEvents.Ended | SocketEvents.Urgent)) != 0)
        {
            _mayStopShort = true;
        }

        if (events != SocketEvents.Readable)
        {
            Interlocked.Exchange(ref _writable, null)?.SetResult();
        }

        if (events != SocketEvents.Writable && Interlocked.Exchange(ref _input, MayHaveBytes) == Awaited)
        {
            Resumption.Run(this);
        }
    }

    void IThreadPoolWorkItem.Execute() => ContinueRead(isNew: false);

    int IValueTaskSource<int>.GetResult(short token) => _read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _read.OnCompleted(continuation, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing)
        {
            _poller.Forget(_key, this);
            SignalLater(SocketEvents.Ended);
        }
    }

    private static int Checked(int count, SocketError error)
    {
        if (error is SocketError.Success or SocketError.WouldBlock)
        {
            return count;
        }

        var cause = new SocketException((int)error);
        throw new IOException(cause.Message, cause);
    }

    // The caller may hold a lock, or run a turn.
    private void SignalLater(SocketEvents events) => ThreadPool.UnsafeQueueUserWorkItem(Signal, events, false);

    private async ValueTask<int> UnlessCancelledAsync(ValueTask<int> read, CancellationToken cancellationToken)
    {
        await using (cancellationToken.Register(() => SignalLater(SocketEvents.Readable)))
        {
            return await read;
        }
    }

    private void ContinueRead(bool isNew)
    {
        int count;
        try
        {
            do
            {
                if (isNew && Volatile.Read(ref _input) == Empty && Resumption.TryPutOff(this))
                {
                    return;
                }

                if (Interlocked.CompareExchange(ref _input, Awaited, Empty) == Empty)
                {
                    return;
                }

                Interlocked.Exchange(ref _input, Empty);
                _cancelled.ThrowIfCancellationRequested();
            }
            while (!TryReceive(out count));
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            Volatile.Write(ref _input, MayHaveBytes);
            _room = default;
            _read.SetException(e);
            return;
        }

        // A short read has emptied an open socket, so the next read waits for an event. In all other cases it tries.
        if (count == _room.Length || count == 0 || _mayStopShort || !_wasEmpty)
        {
            Volatile.Write(ref _input, MayHaveBytes);
        }

        _room = default;
        _read.SetResult(count);
    }

    // A read of no bytes waits until there are some, but does not take them.
    private bool TryReceive(out int count)
    {
        count = _room.IsEmpty
            ? Socket.Receive(stackalloc byte[1], SocketFlags.Peek, out SocketError error)
            : Socket.Receive(_room.Span, SocketFlags.None, out error);
        count = Math.Min(Checked(count, error), _room.Length);
        _wasEmpty |= error == SocketError.WouldBlock;
        return error == SocketError.Success;
    }

    private int Send(ReadOnlySpan<byte> bytes) =>
        Checked(Socket.Send(bytes, SocketFlags.None, out SocketError error), error);
}
