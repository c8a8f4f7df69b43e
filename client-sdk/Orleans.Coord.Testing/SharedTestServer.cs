using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Testing;

/// <summary>
/// A server that runs while any host of a test cluster exists. Orleans' test cluster has no event for its own end. The
/// data stay if all hosts are restarted.
/// </summary>
internal sealed class SharedTestServer
{
    private readonly Lock _gate = new();
    private CoordTestServer? _server;
    private int _users;

    public CoordTestServer Server => _server!;

    /// <summary>Makes the server run until the result is disposed.</summary>
    public IHostedService Use()
    {
        lock (_gate)
        {
            if (_users == 0)
            {
                // Orleans configures its hosts synchronously.
                Task.Run(StartAsync).GetAwaiter().GetResult();
            }

            _users++;
            return new User(this);
        }
    }

    private async Task StartAsync()
    {
        await (_server?.StartAgainAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        _server ??= await CoordTestServer.StartAsync().ConfigureAwait(false);
    }

    private void Release()
    {
        lock (_gate)
        {
            if (--_users == 0)
            {
                Task.Run(Server.StopAsync).GetAwaiter().GetResult();
            }
        }
    }

    private sealed class User(SharedTestServer shared) : IHostedService, IDisposable
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose() => shared.Release();
    }
}
