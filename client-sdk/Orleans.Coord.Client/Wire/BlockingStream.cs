using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <summary>
/// Blocking reads and writes that need no thread of the pool, within the socket's time-outs. A
/// <see cref="NetworkStream"/> cannot promise that. On Unix, .NET only imitates blocking on a socket that was ever
/// non-blocking or asynchronous. If data arrives just as such a call begins to wait, the pool has to wake the caller.
/// </summary>
internal sealed class BlockingStream : SequentialStream
{
    // Closing a socket waits for a poll on it, and not every system interrupts the poll.
    private const int LongestPollMs = 1_000;

    private readonly Socket _socket;
    private readonly bool _ownsSocket;

    /// <param name="socket">Connected. It is non-blocking from here on.</param>
    /// <param name="ownsSocket">Whether disposing the stream closes the socket.</param>
    public BlockingStream(Socket socket, bool ownsSocket = false)
    {
        _socket = socket;
        _ownsSocket = ownsSocket;
        socket.Blocking = false;
    }

    public override int Read(Span<byte> buffer)
    {
        long began = HeartbeatThread.NowMs;
        while (true)
        {
            int count = _socket.Receive(buffer, SocketFlags.None, out SocketError error);
            if (!WouldBlock(error))
            {
                return count;
            }

            Poll(SelectMode.SelectRead, _socket.ReceiveTimeout, began);
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        long began = HeartbeatThread.NowMs;
        while (!buffer.IsEmpty)
        {
            int count = _socket.Send(buffer, SocketFlags.None, out SocketError error);
            if (WouldBlock(error))
            {
                Poll(SelectMode.SelectWrite, _socket.SendTimeout, began);
            }
            else
            {
                buffer = buffer[count..];
            }
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    protected override void Dispose(bool disposing)
    {
        if (disposing && _ownsSocket)
        {
            try
            {
                // Wakes the thread that waits in the other direction.
                _socket.Shutdown(SocketShutdown.Both);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The connection is gone already.
            }

            _socket.Dispose();
        }

        base.Dispose(disposing);
    }

    private static bool WouldBlock(SocketError error) => error switch
    {
        SocketError.Success => false,
        SocketError.WouldBlock => true,
        _ => throw Failure(error),
    };

    private static IOException Failure(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new(cause.Message, cause);
    }

    // The caller tries again after any poll, because the try also reports what went wrong with the socket.
    private void Poll(SelectMode mode, int timeoutMs, long began)
    {
        // To a socket, a time-out of 0 means no limit.
        long leftMs = timeoutMs > 0 ? began + timeoutMs - HeartbeatThread.NowMs : LongestPollMs;
        if (leftMs < 0)
        {
            throw Failure(SocketError.TimedOut);
        }

        _socket.Poll(TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 1, LongestPollMs)), mode);
    }
}
