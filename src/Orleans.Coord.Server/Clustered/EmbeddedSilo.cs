using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Grid;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// The replica in an application's own silo. With <c>AddCoord</c> it exists before other silos may call it, and serves
/// once the silo is active and its group has a quorum. The silo's start does not wait for that, because the others may
/// start later. With <c>UseCoordCluster</c> Orleans needs the tree, so the replica serves before Orleans starts, and
/// ends after it.
/// </summary>
internal sealed partial class EmbeddedSilo : OrleansHost, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly IServiceProvider _services;
    private readonly QueuedLoggers _queued;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<IPEndPoint?> _serving =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private RunningSilo? _silo;
    private Task _run = Task.CompletedTask;
    private Task _refusing = Task.CompletedTask;
    private Task _comparing = Task.CompletedTask;

    private EmbeddedSilo(IServiceProvider services, CoordSettings settings, QueuedLoggers queued)
        : base(settings, SecurityOf(settings), new CalmLoggers(queued, TimeProvider.System)) =>
        (_services, _queued) = (services, queued);

    public override string Description => "a replica in an application's silo";

    /// <summary>Completes with the client port when the replica serves.</summary>
    public Task<IPEndPoint?> Serving => _serving.Task;

    protected override LocalReplicas Replicas => _services.GetRequiredService<LocalReplicas>();

    protected override (IPAddress Address, int SiloPort, int GatewayPort) Endpoints =>
        (OrleansPorts.AdvertisedIPAddress ?? IPAddress.Loopback, OrleansPorts.SiloPort, OrleansPorts.GatewayPort);

    protected override int ClientPort => _silo?.Gateway?.EndPoint.Port ?? 0;

    private EndpointOptions OrleansPorts => _services.GetRequiredService<IOptions<EndpointOptions>>().Value;

    private string? DataDirectory { get; init; }

    private bool HasGateway { get; init; }

    private ClusterSeat? Seat { get; init; }

    /// <summary>Adds the replica to a silo's services, and <see cref="CoordSilo"/> for the application.</summary>
    /// <param name="services">The silo's services.</param>
    /// <param name="settings">Checked settings.</param>
    /// <param name="dataDirectory">Null to keep the data in memory.</param>
    /// <param name="hasGateway">Whether it has a port for ZooKeeper clients.</param>
    /// <param name="seat">Its place in <c>Coord:Cluster</c>; null without one.</param>
    public static void Register(
        IServiceCollection services, CoordSettings settings, string? dataDirectory, bool hasGateway,
        ClusterSeat? seat = null) => services
        .AddSingleton(silo => new EmbeddedSilo(silo, settings, new(silo.GetRequiredService<ILoggerFactory>()))
        {
            DataDirectory = dataDirectory,
            HasGateway = hasGateway,
            Seat = seat,
        })
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static silo => silo.GetRequiredService<EmbeddedSilo>())
        .AddSingleton(static silo => new CoordSilo(silo.GetRequiredService<EmbeddedSilo>()));

    public void Participate(ISiloLifecycle observer)
    {
        if (Seat is not null)
        {
            // Orleans writes its last word into the table in the stage after RuntimeInitialize.
            observer.Subscribe(
                "Orleans.Coord.Replica", ServiceLifecycleStage.RuntimeInitialize - 1,
                cancelled => Task.Run(() => ServeFirstAsync(Seat, cancelled), cancelled), _ => DisposeAsync().AsTask());
            observer.Subscribe(
                "Orleans.Coord.Serving", ServiceLifecycleStage.Active, static _ => Task.CompletedTask,
                _ => EndGrainCallsAsync());
            return;
        }

        observer.Subscribe(
            "Orleans.Coord.Replica", ServiceLifecycleStage.RuntimeGrainServices, OpenAsync,
            _ => DisposeAsync().AsTask());
        observer.Subscribe("Orleans.Coord.Serving", ServiceLifecycleStage.Active, ServeAsync, _ => CloseReplicaAsync());
    }

    public override Task StartAsync(ReplicaHost replica)
    {
        StartRoster(_services);
        return base.StartAsync(replica);
    }

    public override async ValueTask DisposeAsync()
    {
        // Orleans stops no stage of a silo whose start has failed, so the replica may still be open.
        await CloseReplicaAsync();
        await base.DisposeAsync();
        await _queued.FlushAsync();
    }

    private static PeerSecurity SecurityOf(CoordSettings settings) => settings.IsGrouped || settings.HasCluster
        ? PeerSecurity.OfSilos(settings, "the port for the other replicas")
        : new PeerSecurity(null, null, null);

    private async Task ServeFirstAsync(ClusterSeat seat, CancellationToken cancelled)
    {
        string name = SiloLinks.NameOf(Settings.ClusterId);
        try
        {
            await seat.TakeAsync(name, Logger, cancelled);
        }
        catch (Exception e) when (e is StartupException or StorageException)
        {
            throw new CoordServerException(e.Message, e);
        }

        await OpenAsync(cancelled);
        _comparing = seat.CompareListsAsync(name, Logger, _stop.Token);
        await ServeAsync(cancelled);
        await Serving.WaitAsync(cancelled);
    }

    private Task OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            _silo = RunningSilo.Open(
                Settings, this, Loggers, CoordServer.StorageOf(DataDirectory, disk: null),
                new SiloEnvironment { IsEmbedded = true, HasGateway = HasGateway });
        }
        catch (Exception e) when (e is StartupException or StorageException or FeatureLevelException
            or ArgumentException)
        {
            throw new CoordServerException(e.Message, e);
        }

        Publish(_silo.Replica);
        FollowMembership(_services);
        StartWarnings.OfPorts(Logger, Settings, this);
        StartWarnings.OfData(Logger, Settings, _silo);
        EndpointOptions own = OrleansPorts;
        IPAddress?[] addresses =
            [own.AdvertisedIPAddress, own.SiloListeningEndpoint?.Address, own.GatewayListeningEndpoint?.Address];
        if (Seat is null && (Security.Tls is not null || Security.Key is not null
            || addresses.Any(static one => one is not null && !IPAddress.IsLoopback(one))))
        {
            OwnPorts(Logger, own.SiloPort, own.GatewayPort);
        }

        if (Settings.IsGrouped && DataDirectory is null)
        {
            OnlyInMemory(Logger);
        }

        return Task.CompletedTask;
    }

    private Task ServeAsync(CancellationToken cancellationToken)
    {
        _run = RunAsync(_silo!);
        _refusing = GridRefusals.RunAsync(_silo!.Replica, Settings, _stop.Token);
        return Task.CompletedTask;
    }

    private async Task RunAsync(RunningSilo silo)
    {
        try
        {
            await TryServeAsync(silo);
            await GiveUpAsync(silo, await silo.Failure.WaitAsync(_stop.Token));
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            _serving.TrySetCanceled(CancellationToken.None);
        }
    }

    private async Task TryServeAsync(RunningSilo silo)
    {
        try
        {
            (long zxid, int znodes) = await silo.ServeAsync(_stop.Token);
            Serves(Logger, Settings.ReplicaId, znodes, zxid, silo.Gateway?.EndPoint);
            _serving.TrySetResult(silo.Gateway?.EndPoint);
        }
        catch (StartupException e)
        {
            if (!silo.Failure.IsCompleted && Seat is null)
            {
                // The replica still votes, serves grains, and may lead.
                CannotServe(Logger, e);
                await StartAsync(silo.Replica);
            }

            _serving.TrySetException(new CoordServerException(e.Message, e));
        }
    }

    private async Task GiveUpAsync(RunningSilo silo, Exception failure)
    {
        Failed(Logger, failure);
        Fail(failure);
        // Clients move to other members at once, instead of waiting for answers that never come.
        await EndGrainCallsAsync();
        await (silo.Gateway?.StopAsync() ?? Task.CompletedTask);
    }

    // Runs while other silos can still be called, so that a leader can name its successor and clients can move to other
    // members.
    private async Task CloseReplicaAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_comparing, _refusing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _run;
        await (Interlocked.Exchange(ref _silo, null)?.DisposeAsync() ?? default);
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
        "The replica of this silo had to stop, and the silo continues without it. Stop the silo, fix the cause, and "
        + "start it again")]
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
}
