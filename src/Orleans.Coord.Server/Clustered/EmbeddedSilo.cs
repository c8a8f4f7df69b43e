using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// The replica in an application's own silo. It exists before other silos may call it, and serves once the silo is
/// active and its group has a quorum. The silo's start does not wait for that, because the others may start later.
/// </summary>
internal sealed partial class EmbeddedSilo : ISiloHost, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly IServiceProvider _services;
    private readonly CoordSettings _settings;
    private readonly string? _dataDirectory;
    private readonly bool _hasGateway;
    private readonly QueuedLoggers _queued;
    private readonly CalmLoggers _loggers;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _failed = new();
    private readonly TaskCompletionSource<Exception> _failure =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource<IPEndPoint?> _serving =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly PeerSecurity _security;
    private RunningSilo? _silo;
    private SiloLinks? _links;
    private Roster? _roster;
    private Task _run = Task.CompletedTask;

    public EmbeddedSilo(IServiceProvider services, CoordSettings settings, string? dataDirectory, bool hasGateway)
    {
        (_services, _settings, _dataDirectory, _hasGateway) = (services, settings, dataDirectory, hasGateway);
        _queued = new QueuedLoggers(services.GetRequiredService<ILoggerFactory>());
        _loggers = new CalmLoggers(_queued, TimeProvider.System);
        _logger = _loggers.CreateLogger("Orleans.Coord.Silo");
        _security = settings.IsGrouped
            ? PeerSecurity.OfSilos(settings, "the port for the other replicas")
            : new PeerSecurity(null, null, null);
    }

    public string Description => "a replica in an application's silo";

    public string? Warning => _security.Warning;

    public IReadOnlyList<ReplicaId> Voters =>
        _settings.VoterIds.Contains(_settings.Replica) ? _settings.VoterIds : [];

    public bool AddsMembers => true;

    public PeerCounters? LinkCounters => _links?.Counters;

    public long GrainRefusals => _services.GetRequiredService<LocalReplicas>().Refusals.Count;

    public Task<Exception> Failure => _failure.Task;

    /// <summary>Completes with the client port when the replica serves.</summary>
    public Task<IPEndPoint?> Serving => _serving.Task;

    public bool? IsLinkedTo(ReplicaId member) => _links?.IsLinkedTo(member);

    public void Participate(ISiloLifecycle observer)
    {
        observer.Subscribe(
            "Orleans.Coord.Replica", ServiceLifecycleStage.RuntimeGrainServices, OpenAsync, CloseAsync);
        observer.Subscribe("Orleans.Coord.Serving", ServiceLifecycleStage.Active, ServeAsync, LeaveAsync);
    }

    public IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (!_settings.IsGrouped)
        {
            return null;
        }

        _links = SiloLinks.Listen(_settings, _security, replica, memory, beginning, _loggers);
        return _links;
    }

    public Task StartAsync(ReplicaHost replica)
    {
        _roster ??= Roster.Start(_services, replica, _settings.VoterIds, _settings.LongestAbsence, _loggers);
        return Task.CompletedTask;
    }

    public async ValueTask StopAsync()
    {
        // Orleans waits for running grain calls, and the replica will not answer them any more.
        await _failed.CancelAsync();
        await (_roster?.DisposeAsync() ?? default);
    }

    public async ValueTask DisposeAsync()
    {
        SiloLinks? links = Interlocked.Exchange(ref _links, null);
        await (links?.DisposeAsync() ?? default);
        await _queued.FlushAsync();
        _stop.Dispose();
        _failed.Dispose();
    }

    private Task OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            _silo = RunningSilo.Open(
                _settings, this, _loggers, CoordServer.StorageOf(_dataDirectory, disk: null),
                new SiloEnvironment { IsEmbedded = true, HasGateway = _hasGateway });
        }
        catch (Exception e) when (e is StartupException or StorageException or FeatureLevelException
            or ArgumentException)
        {
            throw new CoordServerException(e.Message, e);
        }

        ReplicaHost replica = _silo.Replica;
        _services.GetRequiredService<LocalReplicas>().Add(
            new LocalReplica(_settings.Replica, replica.Pump, replica.Pump, static (_, _) => false)
            {
                Describe = Describe,
                Founders = Beginning.TextOf(replica.Founders),
                ExpectedFounders = _settings.VoterIds,
                Failed = _failed.Token,
                LargeBuffers = Gateway.LargeBuffers.Shared,
            });
        _links?.Follow(_services.GetRequiredService<ReplicaSilos>());
        StartWarnings.OfPorts(_logger, _settings, this);
        StartWarnings.OfData(_logger, _settings, _silo);
        EndpointOptions own = _services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        IPAddress?[] addresses =
            [own.AdvertisedIPAddress, own.SiloListeningEndpoint?.Address, own.GatewayListeningEndpoint?.Address];
        if (_security.Tls is not null || _security.Key is not null
            || addresses.Any(static one => one is not null && !IPAddress.IsLoopback(one)))
        {
            OwnPorts(_logger, own.SiloPort, own.GatewayPort);
        }

        if (_settings.IsGrouped && _dataDirectory is null)
        {
            OnlyInMemory(_logger);
        }

        return Task.CompletedTask;
    }

    private Task ServeAsync(CancellationToken cancellationToken)
    {
        _run = RunAsync(_silo!);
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
            Serves(_logger, _settings.ReplicaId, znodes, zxid, silo.Gateway?.EndPoint);
            _serving.TrySetResult(silo.Gateway?.EndPoint);
        }
        catch (StartupException e)
        {
            if (!silo.Failure.IsCompleted)
            {
                // The replica still votes, serves grains, and may lead.
                CannotServe(_logger, e);
                await StartAsync(silo.Replica);
            }

            _serving.TrySetException(new CoordServerException(e.Message, e));
        }
    }

    private async Task GiveUpAsync(RunningSilo silo, Exception failure)
    {
        Failed(_logger, failure);
        _failure.TrySetResult(failure);
        // Clients move to other members at once, instead of waiting for answers that never come.
        await _failed.CancelAsync();
        await (silo.Gateway?.StopAsync() ?? Task.CompletedTask);
    }

    // Runs while other silos can still be called, so that a leader can name its successor and clients can move to other
    // members.
    private async Task LeaveAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync();
        await _run;
        await (_silo?.DisposeAsync() ?? default);
        _silo = null;
    }

    private async Task CloseAsync(CancellationToken cancellationToken)
    {
        await (_silo?.DisposeAsync() ?? default);
        await DisposeAsync();
    }

    // Others reach this replica by its id alone, so the silo's port only informs operators.
    private string Describe()
    {
        EndpointOptions silo = _services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        string address = silo.AdvertisedIPAddress?.ToString() ?? "127.0.0.1";
        string host = address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address;
        string clients = _silo?.Gateway?.EndPoint is { Port: > 0 } endPoint ? ";" + endPoint : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"server.{_settings.ReplicaId}={host}:{silo.SiloPort}:{Math.Max(1, silo.GatewayPort)}:observer{clients}");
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
