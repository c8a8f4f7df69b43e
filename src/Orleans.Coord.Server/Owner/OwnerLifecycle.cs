using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Silo;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Ties an <see cref="OwnerSilo"/> and its port to the stages of the application's Orleans. It runs while the silo is
/// active, because the providers start before that. The silo's start never waits for an owner.
/// </summary>
internal sealed class OwnerLifecycle : ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    private readonly IServiceProvider _services;
    private readonly string _name;
    private readonly CoordSettings _settings;
    private readonly bool _hasPort;
    private readonly QueuedLoggers _queued;
    private readonly CalmLoggers _loggers;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<IPEndPoint?> _serving =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ApplicationStore? _store;
    private Task _run = Task.CompletedTask;

    private OwnerLifecycle(IServiceProvider services, string name, CoordSettings settings, bool hasPort)
    {
        (_services, _name, _settings, _hasPort) = (services, name, settings, hasPort);
        _queued = new QueuedLoggers(services.GetRequiredService<ILoggerFactory>());
        _loggers = new CalmLoggers(_queued, TimeProvider.System);
    }

    private ILogger Logger => _loggers.CreateLogger(OwnerLog.Category);

    /// <summary>Adds the log, the grains over it, and a data source to an application's silo.</summary>
    /// <exception cref="StartupException">The silo has a replica already.</exception>
    public static void Register(ISiloBuilder silo, string storageName, CoordSettings settings, bool hasPort)
    {
        CoordSilo.RequireNone(silo);
        silo.AddGrainsOnly(SiloOrleans.NewReplicas(settings), ReplicaHomes.OwnSilo)
            .AddPlacementDirector<PinnedPlacement, OwnerPlacementDirector>()
            .AddPlacementDirector<AddressedPlacement, OwnerPlacementDirector>();
        var start = new ProviderStart();
        start.TakeOver(silo.Services, storageName);
        silo.Services
            .AddSingleton(start)
            .AddSingleton(services => new OwnerLifecycle(services, storageName, settings, hasPort))
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static services => Of(services))
            .AddSingleton(services => new OwnerSilo(settings, services, Of(services)._loggers))
            .AddSingleton<IOwnerSilo>(static services => services.GetRequiredService<OwnerSilo>())
            .AddSingleton(static services => new CoordSilo(Of(services)._serving.Task, Of(services)._failure.Task))
            .AddCoordGrainClient();

        static OwnerLifecycle Of(IServiceProvider all) => all.GetRequiredService<OwnerLifecycle>();
    }

    public void Participate(ISiloLifecycle observer)
    {
        observer.Subscribe("Orleans.Coord.Store", ServiceLifecycleStage.RuntimeInitialize, _ => FindStoreAsync());
        observer.Subscribe(
            "Orleans.Coord.Owner", ServiceLifecycleStage.Active,
            _ =>
            {
                _run = Task.Run(RunAsync, CancellationToken.None);
                return Task.CompletedTask;
            });

        // Streams release their leases when the stage Active stops, and need their sessions for that.
        observer.Subscribe(
            "Orleans.Coord.Release", ServiceLifecycleStage.BecomeActive, static _ => Task.CompletedTask,
            _ => DisposeAsync().AsTask());
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        await _queued.FlushAsync();
    }

    private Task FindStoreAsync()
    {
        IGrainStorage storage = _services.GetKeyedService<IGrainStorage>(_name) ?? throw new CoordServerException(
            $"CoordSiloOptions.GrainStorage is '{_name}', but the silo has no grain storage of that name. Add one, for "
            + $"instance with AddAdoNetGrainStorage(\"{_name}\", ...). The default one is called 'Default'.");
        if (storage is MemoryGrainStorage)
        {
            OwnerLog.OnlyInMemory(Logger, _name);
        }

        string serviceId = _services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        _store = new ApplicationStore(storage, _services.GetRequiredService<ProviderStart>(), _name, serviceId, Logger);

        // From here on, grains find a replica to wait for.
        _services.GetRequiredService<OwnerSilo>();
        return Task.CompletedTask;
    }

    private async Task RunAsync()
    {
        var silo = _services.GetRequiredService<OwnerSilo>();
        Task running = silo.RunAsync(_store!, _stop.Token);
        GatewayServer? port = null;
        try
        {
            port = _hasPort ? SiloGateway.CreateCarrier(_settings, new OwnerCarrier(silo), _loggers) : null;
            await (port?.StartAsync() ?? Task.CompletedTask);
            await await Task.WhenAny(silo.Answered, running);
            _serving.TrySetResult(port?.EndPoint);
        }
        catch (Exception e) when (e is GatewayBindException or StartupException)
        {
            OwnerLog.NoPort(Logger, e);
            _serving.TrySetException(new CoordServerException(e.Message, e));
        }
        catch (OperationCanceledException)
        {
            _serving.TrySetCanceled(CancellationToken.None);
        }
        catch (Exception e)
        {
            // The application gets it.
            _serving.TrySetException(e);
        }

        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running.Exception?.InnerException is { } failure)
        {
            OwnerLog.Failed(Logger, failure);
            _failure.SetResult(failure);
        }

        await (port?.DisposeAsync() ?? default);
    }
}
