using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Grains;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Ties a <see cref="SiloComposition"/> to the stages of an application's Orleans. With disks, the replica serves
/// before Orleans starts, and ends after it. A log in a store needs Orleans' providers and grains, so the silo takes
/// part in it while it is active. The silo's start then never waits for an owner.
/// </summary>
internal sealed partial class ApplicationLifecycle : ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    private readonly ApplicationOrleans _orleans;
    private readonly CarriedSessions _sessions;
    private readonly QueuedLoggers _queued;
    private readonly CalmLoggers _loggers;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<IPEndPoint?> _serving =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private SiloComposition? _silo;
    private Task _run = Task.CompletedTask;

    private ApplicationLifecycle(IServiceProvider services, SiloDescription description, LocalReplicas replicas)
    {
        _orleans = new ApplicationOrleans(services, description, replicas);
        _sessions = services.GetRequiredService<CarriedSessions>();
        _queued = new QueuedLoggers(services.GetRequiredService<ILoggerFactory>());
        _loggers = new CalmLoggers(_queued, TimeProvider.System);
        _logger = _loggers.CreateLogger("Orleans.Coord.Silo");
    }

    /// <inheritdoc cref="CoordSilo.Serving"/>
    public Task<IPEndPoint?> Serving => _serving.Task;

    /// <inheritdoc cref="CoordSilo.Failure"/>
    public Task<Exception> Failure => _failure.Task;

    private SiloDescription Description => _orleans.Description;

    /// <summary>Adds a replica to an application's silo, and <see cref="CoordSilo"/> for the application.</summary>
    /// <exception cref="StartupException">The silo has one already.</exception>
    public static void Register(ISiloBuilder silo, SiloDescription description)
    {
        CoordSilo.RequireNone(silo.Services);
        LocalReplicas replicas = SiloOrleans.NewReplicas(description.Settings);
        silo.Services
            .AddSingleton(services => new ApplicationLifecycle(services, description, replicas))
            .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static services => Of(services))
            .AddSingleton<SiloOrleans>(static services => Of(services)._orleans)
            .AddSingleton(static services => new CoordSilo(Of(services).Serving, Of(services).Failure));
        SiloServices.Add(silo, description, replicas, static services => Of(services)._loggers);

        static ApplicationLifecycle Of(IServiceProvider all) => all.GetRequiredService<ApplicationLifecycle>();
    }

    public void Participate(ISiloLifecycle observer)
    {
        // Orleans writes its last word into the table in the stage after RuntimeInitialize.
        bool isFirst = Description.OrleansNeedsTree;
        observer.Subscribe(
            "Orleans.Coord.Replica", ServiceLifecycleStage.RuntimeInitialize - 1,
            cancelled => Task.Run(() => OpenAsync(isFirst, cancelled), cancelled), _ => DisposeAsync().AsTask());
        observer.Subscribe(
            "Orleans.Coord.Serving", ServiceLifecycleStage.Active,
            _ =>
            {
                _run = isFirst ? _run : Task.Run(() => RunAsync(_silo!), CancellationToken.None);
                return Task.CompletedTask;
            });
        // In the stage Active, stream providers release their leases through this silo's sessions. This is the next
        // stage to stop, and the last before Orleans waits for the grains' running calls.
        observer.Subscribe(
            "Orleans.Coord.Sessions", ServiceLifecycleStage.BecomeActive, static _ => Task.CompletedTask,
            outOfTime => isFirst ? _orleans.StopAsync() : LeaveStoreAsync(outOfTime));
    }

    public async ValueTask DisposeAsync()
    {
        // Orleans stops no stage of a silo whose start has failed, so the replica may still be open.
        await CloseAsync();
        await (_silo?.DisposeAsync() ?? default);
        await _queued.FlushAsync();
    }

    private async Task OpenAsync(bool serves, CancellationToken cancelled)
    {
        // The web server starts after the silo, so a pod that waits here is not ready.
        using Timer? advice = serves && Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null
            ? new Timer(_ => WaitsInPod(_logger), null, TimeSpan.FromSeconds(15), TimeSpan.FromMinutes(1))
            : null;
        try
        {
            _silo = await SiloComposition.OpenAsync(Description, _loggers, _orleans, cancelled);
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e.InnerException ?? e);
        }

        if (serves)
        {
            _run = RunAsync(_silo);
            await Serving.WaitAsync(cancelled);
        }
    }

    private async Task RunAsync(SiloComposition silo)
    {
        try
        {
            await TryServeAsync(silo);
            Exception failure = await silo.Failure.WaitAsync(_stop.Token);
            (Description.OrleansNeedsTree ? (Action<ILogger, Exception>)Failed : OwnerLog.Failed)(_logger, failure);
            _failure.SetResult(failure);
            // Clients move to other silos at once, instead of waiting for answers that never come.
            await _orleans.StopAsync();
            await (silo.Gateway?.StopAsync() ?? Task.CompletedTask);
            if (Serving.IsCompletedSuccessfully && _orleans.Replica?.Pump.IsOnlyVoter() == true)
            {
                _orleans.StopApplication();
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            _serving.TrySetCanceled(CancellationToken.None);
        }
    }

    private async Task TryServeAsync(SiloComposition silo)
    {
        try
        {
            if (await silo.ServeAsync(_stop.Token) is var (zxid, znodes))
            {
                Serves(_logger, Description.Settings.ReplicaId, znodes, zxid, silo.Gateway?.EndPoint);
            }

            _serving.TrySetResult(silo.Gateway?.EndPoint);
        }
        catch (StartupException e)
        {
            if (e.InnerException is BindException && !Description.OrleansNeedsTree)
            {
                // The silo still serves grains, and may own the log.
                OwnerLog.NoPort(_logger, e);
            }

            _serving.TrySetException(new CoordServerException(e.Message, e.InnerException ?? e));
        }
    }

    // The sessions' way to the log ends with this silo's part in it.
    private async Task LeaveStoreAsync(CancellationToken outOfTime)
    {
        await _sessions.EndAsync(outOfTime);
        await CloseAsync();
    }

    // Runs while other silos can still be called, so that this one can hand over and clients can move to others.
    private async Task CloseAsync()
    {
        await _stop.CancelAsync();
        await _run;
        await (_silo?.CloseClientsAsync() ?? Task.CompletedTask);
    }

    [LoggerMessage(
        431, LogLevel.Information,
        "Replica {Id} of this silo serves {Znodes} znodes at zxid 0x{Zxid:x}; clients connect to {Clients}")]
    private static partial void Serves(ILogger logger, int id, int znodes, long zxid, IPEndPoint? clients);

    [LoggerMessage(
        433, LogLevel.Critical,
        "The replica of this silo had to stop. The silo continues with the other members, or stops if it was its "
        + "Cluster's only voter. Fix the cause, and restart the silo")]
    private static partial void Failed(ILogger logger, Exception error);

    [LoggerMessage(
        1270, LogLevel.Warning,
        "This pod still waits for a majority of the members, and cannot become ready before that. So its StatefulSet "
        + "needs `podManagementPolicy: Parallel`, and its headless Service `publishNotReadyAddresses: true`. If they "
        + "have both, check the other pods")]
    private static partial void WaitsInPod(ILogger logger);

    private sealed class ApplicationOrleans(
        IServiceProvider services, SiloDescription description, LocalReplicas replicas)
        : SiloOrleans(description, replicas)
    {
        public override Task<IServiceProvider> Started => Task.FromResult(services);

        public override void Start() => WhileJoined(services, CancellationToken.None).Ignore();

        public void StopApplication() => services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
    }
}
