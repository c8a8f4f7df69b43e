using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>What a connection reads from and writes to: a plain socket, or TLS on one.</summary>
internal abstract class ClientWire(Socket socket) : IDisposable
{
    /// <summary>What the connection proves about the client.</summary>
    public virtual IReadOnlyList<(string Scheme, string Id)> Identities => [];

    /// <summary>The client's connection.</summary>
    public Socket Socket => socket;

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
    public void Abort() => socket.Close(timeout: 0);

    /// <inheritdoc/>
    public abstract void Dispose();
}

/// <summary>
/// The plain socket. It tries each send without waiting, because .NET keeps hundreds of bytes for a socket that has
/// ever sent asynchronously.
/// </summary>
internal sealed class SocketWire : ClientWire
{
    public SocketWire(Socket socket)
        : base(socket) => socket.Blocking = false;

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> room) => Socket.ReceiveAsync(room, SocketFlags.None);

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

    private static int Checked(int count, SocketError error) =>
        error is SocketError.Success or SocketError.WouldBlock ? count : throw new SocketException((int)error);

    // On a stream socket, a send completes with everything or with an error.
    private async ValueTask SendRestAsync(ReadOnlyMemory<byte> rest) =>
        Invariant.Check(await Socket.SendAsync(rest, SocketFlags.None) == rest.Length);
}
