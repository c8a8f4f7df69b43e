using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Gateway;

/// <summary>TLS on a client's socket.</summary>
internal sealed class TlsWire(
    NetworkStream connection, TransportStream transport, SslStream stream,
    IReadOnlyList<(string Scheme, string Id)> identities)
    : NetworkWire(connection)
{
    /// <summary>What is spoken over TLS, as a stream.</summary>
    public SslStream Stream => stream;

    /// <inheritdoc/>
    protected override IReadOnlyList<(string Scheme, string Id)> Proved => identities;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReceiveAsync(Memory<byte> room)
    {
        transport.BeginDecrypting();
        try
        {
            // While it waits for no bytes, TLS keeps no buffer.
            _ = await stream.ReadAsync(Memory<byte>.Empty);
            return await stream.ReadAsync(room);
        }
        finally
        {
            transport.EndDecrypting();
        }
    }

    /// <inheritdoc/>
    public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes) => stream.WriteAsync(bytes);

    /// <inheritdoc/>
    /// <remarks>.NET guards OpenSSL against a write during a read, but not against a shutdown.</remarks>
    public override void EndSending() => transport.BetweenReads(() => _ = EndSendingAsync());

    /// <inheritdoc/>
    public override void Dispose() => stream.Dispose();

    private async Task EndSendingAsync()
    {
        try
        {
            await stream.ShutdownAsync();
            Socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception exception) when (exception is IOException or SocketException or ObjectDisposedException
            or InvalidOperationException)
        {
            // The client has already closed the connection.
        }
    }
}
