using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <summary>
/// What a session's frames travel on: a socket, or queues in memory (<see cref="MemoryTransport"/>). A handshake uses
/// the blocking calls, and a <see cref="Connection"/> the others. No byte depends on the thread pool to be read or
/// sent, unless the other side is slow to take it.
/// </summary>
internal abstract class Transport : IDisposable
{
    /// <summary>What <see cref="Receive"/> returns when the other side has closed.</summary>
    public const int Closed = -1;

    /// <summary>Sets how long each blocking call may take.</summary>
    public abstract void Limit(int timeoutMs);

    /// <summary>Sends whole frames, and blocks until they are on their way.</summary>
    public abstract void Write(ReadOnlySpan<byte> frames);

    /// <summary>Blocks until the buffer is full.</summary>
    public abstract void ReadExactly(Span<byte> buffer);

    /// <summary>Sends whole frames. It completes at once, unless earlier ones still wait.</summary>
    public abstract ValueTask SendAsync(ReadOnlyMemory<byte> frames);

    /// <summary>Runs a writer of the pool. The other end may use its thread once the writer has returned.</summary>
    public virtual void RunWriter(Action write) => write();

    /// <summary>Completes when there may be something to receive. It takes no bytes.</summary>
    public abstract ValueTask<int> WaitAsync();

    /// <summary>Takes the bytes that have arrived, without waiting: perhaps none, or <see cref="Closed"/>.</summary>
    public abstract int Receive(Span<byte> buffer);

    /// <summary>Ends the connection, and all calls that wait. Any thread may call it, also more than once.</summary>
    public abstract void Dispose();
}

/// <summary>A connected socket, which this object owns.</summary>
internal sealed class SocketTransport(Socket socket) : Transport
{
    // It makes the socket non-blocking, so that synchronous calls bypass the queue of the asynchronous ones.
    private readonly BlockingStream _blocking = new(socket);

    public Socket Socket => socket;

    public override void Limit(int timeoutMs) => socket.ReceiveTimeout = socket.SendTimeout = timeoutMs;

    public override void Write(ReadOnlySpan<byte> frames) => _blocking.Write(frames);

    public override void ReadExactly(Span<byte> buffer) => _blocking.ReadExactly(buffer);

    public override ValueTask SendAsync(ReadOnlyMemory<byte> frames)
    {
        int count = socket.Send(frames.Span, SocketFlags.None, out SocketError error);
        int sent = Checked(count, error);
        return sent == frames.Length ? default : SendRestAsync(frames[sent..]);
    }

    public override ValueTask<int> WaitAsync() => socket.ReceiveAsync(Memory<byte>.Empty, SocketFlags.None);

    public override int Receive(Span<byte> buffer)
    {
        int count = socket.Receive(buffer, SocketFlags.None, out SocketError error);
        return count == 0 && error == SocketError.Success ? Closed : Checked(count, error);
    }

    public override void Dispose()
    {
        _blocking.Dispose();
        socket.Dispose();
    }

    private static int Checked(int count, SocketError error) => error switch
    {
        SocketError.Success => count,
        SocketError.WouldBlock => 0,
        _ => throw new SocketException((int)error),
    };

    private async ValueTask SendRestAsync(ReadOnlyMemory<byte> rest)
    {
        while (rest.Length > 0)
        {
            rest = rest[await socket.SendAsync(rest, SocketFlags.None).ConfigureAwait(false)..];
        }
    }
}
