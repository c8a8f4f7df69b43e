using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>What a connection reads from and writes to: a socket, TLS on one, or a stream.</summary>
internal abstract class ClientWire : IDisposable
{
    /// <summary>What the connection proves about the client.</summary>
    public virtual IReadOnlyList<(string Scheme, string Id)> Identities => [];

    /// <summary>Whether the client must not get a disconnect grace.</summary>
    public bool RefusesGrace { get; set; }

    /// <summary>How many bytes the client has taken so far; 0 if that is not known.</summary>
    public abstract long Delivered { get; }

    /// <summary>Whether a read or a send has failed because the client's side has reset the connection.</summary>
    public static bool IsReset(Exception error) => (error.InnerException ?? error) is SocketException
    {
        SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown,
    };

    /// <summary>Keeps short what the system queues for this connection, because no budget counts that.</summary>
    /// <param name="connections">How many share the room for unread requests; 0 leaves that as it is.</param>
    public virtual void LimitQueues(int connections)
    {
    }

    /// <summary>Waits for bytes from the client. It fails as <see cref="SendAsync"/> does.</summary>
    /// <returns>How many have come; 0 if the client has closed its half.</returns>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> room);

    /// <summary>Sends all of the bytes. One caller at a time.</summary>
    /// <exception cref="IOException">The connection is broken.</exception>
    /// <exception cref="SocketException">The connection is broken.</exception>
    /// <exception cref="ObjectDisposedException">The connection is over.</exception>
    public abstract ValueTask SendAsync(ReadOnlyMemory<byte> bytes);

    /// <summary>
    /// Tells the client that nothing more will come. It closes only our half: closing with unread input would reset the
    /// connection and destroy the last replies on their way.
    /// </summary>
    public abstract void EndSending();

    /// <summary>Ends the connection at once.</summary>
    public abstract void Abort();

    /// <inheritdoc/>
    public abstract void Dispose();
}

/// <summary>A wire on a socket that the gateway has accepted.</summary>
internal abstract class NetworkWire(NetworkStream connection) : ClientWire
{
    /// <summary>The client's connection.</summary>
    public Socket Socket => connection.Socket;

    /// <summary>Whether the client comes from an address whose clients need a login.</summary>
    public bool IsStranger { get; set; }

    /// <inheritdoc/>
    public sealed override IReadOnlyList<(string Scheme, string Id)> Identities =>
        IsStranger ? [.. Proved, Replication.Authenticator.Stranger] : Proved;

    /// <inheritdoc/>
    public override long Delivered => KernelQueue.Delivered(Socket);

    /// <summary>What TLS has proved about the client.</summary>
    protected virtual IReadOnlyList<(string Scheme, string Id)> Proved => [];

    /// <summary>The same connection, for reads and writes that may wait.</summary>
    protected NetworkStream Connection => connection;

    /// <summary>Ends a connection at once, with all that waits for it.</summary>
    public static void Abort(NetworkStream connection)
    {
        connection.Socket.Close(timeout: 0);
        connection.Dispose();
    }

    /// <inheritdoc/>
    public override void Abort() => Abort(connection);

    /// <inheritdoc/>
    public override void LimitQueues(int connections)
    {
        KernelQueue.Limit(Socket);
        KernelQueue.LimitInput(Socket, connections);
    }
}

/// <summary>
/// The plain socket. It tries each send without waiting, because .NET keeps hundreds of bytes for a socket that has
/// ever sent asynchronously.
/// </summary>
internal sealed class SocketWire : NetworkWire
{
    public SocketWire(NetworkStream connection)
        : base(connection) => Socket.Blocking = false;

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> room) => Connection.ReadAsync(room);

    /// <summary>Takes the bytes that have arrived, without waiting. Returns their number, which may be 0.</summary>
    /// <exception cref="SocketException">The connection is broken.</exception>
    public int ReceiveArrived(Span<byte> room) =>
        Checked(Socket.Receive(room, SocketFlags.None, out SocketError error), error);

    /// <inheritdoc/>
    public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes)
    {
        int sent = Checked(Socket.Send(bytes.Span, SocketFlags.None, out SocketError error), error);
        return sent == bytes.Length ? ValueTask.CompletedTask : SendRestAsync(bytes[sent..]);
    }

    /// <inheritdoc/>
    public override void EndSending() => Socket.Shutdown(SocketShutdown.Send);

    /// <inheritdoc/>
    public override void Dispose()
    {
        // The handler closes the socket.
    }

    private async ValueTask SendRestAsync(ReadOnlyMemory<byte> rest)
    {
        await Connection.WriteAsync(rest);
        // .NET's socket keeps the buffer of its last asynchronous send, and no limit counts that.
        await Connection.WriteAsync(ReadOnlyMemory<byte>.Empty);
    }

    private static int Checked(int count, SocketError error) =>
        error is SocketError.Success or SocketError.WouldBlock ? count : throw new SocketException((int)error);
}
