using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Orleans.Coord.ServiceDiscovery;

/// <summary>The instances of one service, watched from the first request on.</summary>
internal sealed partial class CoordEndpointProvider(CoordServiceDirectory directory, string service, ILogger log)
    : IServiceEndpointProvider
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IReadOnlyList<ServiceInstance> _instances = [];
    private CancellationTokenSource _changed = new();
    private Task? _watch;
    private bool _isRefusalLogged;

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            _watch ??= Background.RunAsync(WatchAsync);
        }

        // Waits only for the first list. Later, while no server is available, the last list is the best one.
        await _first.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        IReadOnlyList<ServiceInstance> instances;
        lock (_gate)
        {
            instances = _instances;
            endpoints.AddChangeToken(new CancellationChangeToken(_changed.Token));
        }

        foreach (ServiceInstance instance in instances)
        {
            EndPoint endPoint = IPAddress.TryParse(instance.Address, out IPAddress? address)
                ? new IPEndPoint(address, instance.Port)
                : new DnsEndPoint(instance.Address, instance.Port);
            var endpoint = ServiceEndpoint.Create(endPoint);
            endpoint.Features.Set(instance);
            endpoints.Endpoints.Add(endpoint);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await (_watch ?? Task.CompletedTask).ConfigureAwait(false);
        _first.TrySetCanceled(CancellationToken.None);
        _changed.Dispose();
        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await FollowAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                // This provider or the data source is disposed, so nobody must wait for a first list any more.
                _first.TrySetCanceled(CancellationToken.None);
                return;
            }
            catch (CoordException e)
            {
                // The caller may not read it now, but that can change.
                LogOnce(e);
            }

            await Task.Delay(_pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task FollowAsync()
    {
        try
        {
            await foreach (IReadOnlyList<ServiceInstance> instances in
                directory.WatchAsync(service, _stop.Token).ConfigureAwait(false))
            {
                _isRefusalLogged = false;
                await PublishAsync(instances).ConfigureAwait(false);
            }
        }
        catch (CoordException e)
        {
            // The server may have no room for the watch, but a plain read needs none.
            LogOnce(e);
            await PublishAsync(await directory.GetInstancesAsync(service, _stop.Token).ConfigureAwait(false))
                .ConfigureAwait(false);
        }
    }

    // Logs the first of several refusals in a row. The client itself logs problems with connections.
    private void LogOnce(CoordException error)
    {
        if (!_isRefusalLogged
            && error is not (CoordTimeoutException or SessionLostException or OutcomeUnknownException))
        {
            _isRefusalLogged = true;
            LogRefused(log, service, error.Message);
        }
    }

    [LoggerMessage(1, LogLevel.Warning,
        "The server refused to watch the service {Service}: {Reason}. The client keeps trying")]
    private static partial void LogRefused(ILogger logger, string service, string reason);

    private async Task PublishAsync(IReadOnlyList<ServiceInstance> instances)
    {
        CancellationTokenSource changed;
        lock (_gate)
        {
            _instances = instances;
            changed = _changed;
            _changed = new CancellationTokenSource();
        }

        _first.TrySetResult();
        // If a listener throws, the other listeners and the next lists must still get their turn.
        await changed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        changed.Dispose();
    }
}
