using System.Net.Sockets;
using Amazon.Runtime;

namespace Orleans.Coord.Migration.Backup;

/// <summary>
/// HTTP that does its work in the thread pool. A silo handles a socket's event on the thread that polls all sockets,
/// which is quick for clients' requests. But a library's work there would keep all clients waiting.
/// </summary>
internal sealed class OffPollingHttp : HttpClientFactory
{
    /// <inheritdoc/>
    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new SocketsHttpHandler
    {
        ConnectCallback = static async (context, cancellationToken) =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
                await Task.Yield();
                return new Hopping(socket);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
    })
    {
        // The default, 100 s, is too short for a part of a snapshot on a slow link.
        Timeout = TimeSpan.FromMinutes(10),
    };

    // Each operation ends on a thread of the pool.
    private sealed class Hopping(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int read = await base.ReadAsync(buffer, cancellationToken);
            await Task.Yield();
            return read;
        }

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await base.WriteAsync(buffer, cancellationToken);
            await Task.Yield();
        }
    }
}
