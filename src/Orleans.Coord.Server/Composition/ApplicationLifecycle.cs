using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Server.Figures;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Ties a <see cref="SiloComposition"/> to the stages of an application's Orleans. With <c>AddCoord</c> the replica
/// exists before other silos may call it, and serves once the silo is active and its group has a quorum. The silo's
/// start does not wait for that, because the others may start later. With <c>UseCoordCluster</c> Orleans needs the
/// tree, so the replica serves before Orleans starts, and ends after it.
/// </summary>
internal sealed partial class ApplicationLifecycle : ILifecycleParticipant<ISiloLifecycle>, IAsyncDisposable
{
    private readonly ApplicationOrleans _orleans;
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
        CoordSilo.RequireNone(silo);
        LocalReplicas replicas = SiloOrleans.NewReplicas(description.Settings);
        // Orleans reads the silo's name before the replica listens.
        replicas.LinkPort = description.Settings.LinkPort;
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
            "Orleans.Coord.Replica",
            isFirst ? ServiceLifecycleStage.RuntimeInitialize - 1 : ServiceLifecycleStage.RuntimeGrainServices,
            cancelled => Task.Run(() => OpenAsync(isFirst, cancelled), cancelled), _ => DisposeAsync().AsTask());
        observer.Subscribe(
            "Orleans.Coord.Serving", ServiceLifecycleStage.Active,
            _ =>
            {
                _run = isFirst ? _run : RunAsync(_silo!);
                return Task.CompletedTask;
            });
        // In the stage Active, stream providers release their leases through this silo's sessions. This is the next
        // stage to stop, and the last before Orleans waits for the grains' running calls.
        observer.Subscribe(
            "Orleans.Coord.Sessions", ServiceLifecycleStage.BecomeActive, static _ => Task.CompletedTask,
            _ => isFirst ? _orleans.StopServingAsync() : CloseAsync());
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

        Warn();
        if (serves)
        {
            _run = RunAsync(_silo);
            await Serving.WaitAsync(cancelled);
        }
    }

    private void Warn()
    {
        EndpointOptions own = _orleans.Ports;
        IPAddress?[] addresses =
            [own.AdvertisedIPAddress, own.SiloListeningEndpoint?.Address, own.GatewayListeningEndpoint?.Address];
        if (!Description.OrleansNeedsTree && (Description.Security is not { Tls: null, Key: null }
            || addresses.Any(static one => one is not null && !IPAddress.IsLoopback(one))))
        {
            OwnPorts(_logger, own.SiloPort, own.GatewayPort);
        }

        if (Description.Settings.IsGrouped && Description.IsInMemory)
        {
            OnlyInMemory(_logger);
        }
    }

    private async Task RunAsync(SiloComposition silo)
    {
        try
        {
            await TryServeAsync(silo);
            Exception failure = await silo.Failure.WaitAsync(_stop.Token);
            Failed(_logger, failure);
            _failure.SetResult(failure);
            // Clients move to other members at once, instead of waiting for answers that never come.
            await _orleans.StopServingAsync();
            await (silo.Root.Gateway?.StopAsync() ?? Task.CompletedTask);
            if (Description.OrleansNeedsTree && Serving.IsCompletedSuccessfully && silo.Root.Replica.Pump.IsOnlyVoter())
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
            (long zxid, int znodes) = await silo.ServeAsync(_stop.Token);
            Serves(_logger, Description.Settings.ReplicaId, znodes, zxid, silo.Root.Gateway?.EndPoint);
            _serving.TrySetResult(silo.Root.Gateway?.EndPoint);
        }
        catch (StartupException e)
        {
            if (!silo.Failure.IsCompleted && !Description.OrleansNeedsTree)
            {
                // The replica still votes, serves grains, and may lead.
                CannotServe(_logger, e);
                await silo.StartAsync(silo.Root.Replica);
            }

            _serving.TrySetException(new CoordServerException(e.Message, e));
        }
    }

    // Runs while other silos can still be called, so that a leader can name its successor and clients can move to other
    // members.
    private async Task CloseAsync()
    {
        await _stop.CancelAsync();
        await _run;
        await (_silo?.CloseAsync() ?? Task.CompletedTask);
    }

    [LoggerMessage(
        431, LogLevel.Information,
        "Replica {Id} of this silo serves {Znodes} znodes at zxid 0x{Zxid:x}; clients connect to {Clients}")]
    private static partial void Serves(ILogger logger, int id, int znodes, long zxid, IPEndPoint? clients);

    [LoggerMessage(
        432, LogLevel.Error,
        "The replica of this silo serves no clients, because a port is not available. Choose another one")]
    private static partial void CannotServe(ILogger logger, Exception error);

    [LoggerMessage(
        433, LogLevel.Critical,
        "The replica of this silo had to stop. The silo continues with the other members, or stops if it was its "
        + "Cluster's only voter. Fix the cause, and restart the silo")]
    private static partial void Failed(ILogger logger, Exception error);

    [LoggerMessage(
        434, LogLevel.Warning,
        "Anybody who can connect to Orleans' ports {SiloPort} and {ClientPort} can use the znodes through grains, "
        + "and can end this process. These ports belong to the application. Neither PeerTls nor the ensemble's key "
        + "protects them. Call UseTls on the silo, or use a firewall")]
    private static partial void OwnPorts(ILogger logger, int siloPort, int clientPort);

    [LoggerMessage(
        435, LogLevel.Warning,
        "The replica of this silo keeps its data only in memory. Its group refuses it after a restart, so a rolling "
        + "restart stops the group and loses the tree. Set CoordSiloOptions.DataDirectory, except in tests")]
    private static partial void OnlyInMemory(ILogger logger);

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
        public EndpointOptions Ports => services.GetRequiredService<IOptions<EndpointOptions>>().Value;

        protected override (IPAddress Address, int SiloPort, int GatewayPort) Endpoints =>
            (Ports.AdvertisedIPAddress ?? IPAddress.Loopback, Ports.SiloPort, Ports.GatewayPort);

        public void StopApplication() => services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        public override void Prepare() => Links.Follow(services);

        public override void Start() => Links.Joined(services, Replica!);
    }
}
