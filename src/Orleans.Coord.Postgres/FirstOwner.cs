using Microsoft.Extensions.Hosting;
using Orleans.Coord.Server;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Holds back the web server and the later services until a replica serves the log. Otherwise the first requests would
/// fail for want of a lock. If none does, the host starts all the same, so that its health check can say why.
/// </summary>
internal sealed class FirstOwner(CoordSilo silo) : IHostedService
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    public async Task StartAsync(CancellationToken cancellationToken) =>
        await ((Task)silo.Serving).WaitAsync(_patience, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
