using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Accepts connections no faster than the thread pool starts to serve them. Kestrel and Orleans put each connection
/// into the pool's queue, and a limit sees it only when it leaves that queue. So a flood could use up the descriptors.
/// </summary>
internal sealed class PacedListeners(IConnectionListenerFactory sockets) : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken));

    private sealed class Listener(IConnectionListener socket) : IConnectionListener
    {
        public EndPoint EndPoint => socket.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            // Leaves Orleans' scheduler, and then goes to the end of that queue, behind the previous connection.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await Task.Yield();
            return await socket.AcceptAsync(cancellationToken);
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            socket.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => socket.DisposeAsync();
    }
}
