using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;
using Orleans.Networking.Shared;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// The Orleans host of the silo program. It builds and starts Orleans itself. A replica with a disk outlives Orleans:
/// it serves ZooKeeper clients before the silo has joined its cluster, and while the silo joins it again.
/// </summary>
internal sealed partial class ProgramSilo : OrleansHost
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly IClusterDatabase? _database;
    private readonly ClusterSeat? _seat;
    private readonly CancellationTokenSource _stop;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LocalReplicas _replicas;

    // The ports for other silos and for Orleans clients. They are chosen when the cluster is joined, unless the
    // settings name them.
    private int _siloPort;
    private int _gatewayPort;
    private int _attempts;
    private Task<IHost>? _built;
    private Task _services = Task.CompletedTask;
    private IHost? _host;
    private Task _staying = Task.CompletedTask;

    // Only for replicas in grain storage. Any silo may run them, so they are reached through their grains.
    private ReplicaStore? _store;
    private GrainPeerTransport? _grainLinks;
    private PeerAdmission? _admission;
    private StandIns? _standIns;

    /// <param name="settings">Checked settings.</param>
    /// <param name="database">The database that the settings name; null if they name none.</param>
    /// <param name="seat">This silo's place in <c>Coord:Cluster</c>, which it has taken; null without one.</param>
    /// <param name="loggers">For links, storage and Orleans.</param>
    /// <param name="cancelled">Ends a start that waits for the database or for other silos.</param>
    /// <exception cref="StartupException">The silos cannot authenticate each other.</exception>
    public ProgramSilo(
        CoordSettings settings, IClusterDatabase? database, ClusterSeat? seat, ILoggerFactory loggers,
        CancellationToken cancelled)
        : base(settings, PeerSecurity.OfSilos(settings, "the ports for other silos"), loggers)
    {
        (_database, _seat) = (database, seat);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        _replicas = NewReplicas(settings, linkPort: 0);
        if (Security.Tls is { } tls)
        {
            tls.Logger = loggers.CreateLogger("Orleans.Coord.Tcp");
        }
    }

    public override string Description =>
        (Settings.IsGrouped || _seat is not null ? $"silo {Settings.ReplicaId} of a group" : "one silo")
        + ", Orleans host"
        + (Settings.IsInGrainStorage ? ", replicas in grain storage" : "");

    public override string? Warning => IsAlone && IsOnLoopback ? null
        : WarningAboutClients is { } clients ? $"{clients} {Security.Warning}".TrimEnd()
        : Security.Warning;

    public override long? GrainLinkDrops => _grainLinks?.Drops;

    public override bool? IsStorageAnswering => _store?.IsAnswering;

    public override bool? IsInCluster => _host is not null;

    public override Task Started => _started.Task;

    /// <summary>Where the port for Orleans clients listens.</summary>
    public IPAddress GrainClientAddress =>
        HasKeyOnNetwork && !Settings.TrustNetwork ? IPAddress.Loopback : IPAddress.Parse(Settings.SiloAddress);

    protected override LocalReplicas Replicas => _replicas;

    protected override (IPAddress Address, int SiloPort, int GatewayPort) Endpoints =>
        (IPAddress.Parse(Settings.SiloAddress), _siloPort, _gatewayPort);

    protected override int ClientPort => Settings.ClientPort;

    // With any of these settings, other silos may join the cluster.
    private bool IsAlone => !Settings.IsGrouped && _seat is null
        && Settings.Database.Length == 0 && string.IsNullOrWhiteSpace(Settings.ClusterDirectory);

    private bool IsOnLoopback => PeerSecurity.IsLoopback(Settings.SiloAddress);

    // Only the Orleans clients of Coord:Cluster have the key. Elsewhere it cannot protect their port.
    private bool HasKeyOnNetwork => Security.Key is not null && !IsOnLoopback && _seat is null;

    private string? WarningAboutClients => !HasKeyOnNetwork ? null
        : Settings.TrustNetwork
            ? "There is no authentication on the port for Orleans clients, because Coord:TrustNetwork is set. The "
                + "ensemble's key protects only the ports for other silos. To protect all ports, set Coord:PeerTls, "
                + "and remove the key."
            : "Orleans clients can connect only at 127.0.0.1, because the ensemble's key does not protect their "
                + "port. To admit others, set Coord:PeerTls instead of the key. ZooKeeper clients are not affected.";

    public override IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (Settings.IsGrouped && Settings.IsInGrainStorage)
        {
            _grainLinks = PeerAdmission.LinksOf(Settings.Replica, beginning.Founders, Loggers);
            _admission = new PeerAdmission(memory, _grainLinks);
            return _grainLinks;
        }

        if (Settings.IsGrouped)
        {
            string table = _database?.Name ?? Settings.ClusterFolder;
            memory.KeepAddresses($"{Settings.SiloAddress} {Settings.ClusterId} {table}");
        }

        IPeerTransport? links = base.OpenLinks(replica, memory, beginning);
        _replicas.LinkPort = LinkPort;
        return links;
    }

    // Most of Orleans' start is the creation of its services. They open no port and join nothing yet.
    public override void Prepare()
    {
        if (_host is null)
        {
            Task<IHost> built = _built = Task.Run(Build);
            _services = Task.Run(async () => (await built).Services.GetServices<IHostedService>());
        }
    }

    public override async Task<ReplicaStorage?> OpenStorageAsync()
    {
        if (_database is { } database)
        {
            await database.UntilItAnswersAsync(
                () => ReplicaClaim.RequireSameStorageAsync(Settings, database).WaitAsync(_stop.Token), _stop.Token);
        }

        if (!Settings.IsInGrainStorage)
        {
            return null;
        }

        await JoinAsync();
        _store = new ReplicaStore(_database!, _host!.Services, Settings, Loggers);
        (_, ReplicaStorage storage) = _store.Of(Settings.Replica);
        return storage;
    }

    public override async Task StartAsync(ReplicaHost replica)
    {
        // Read this first. The log changes once the replica hears from others.
        PeerIdentity identity = PeerAdmission.IdentityOf(replica.Directory);
        Publish(replica, _admission);
        await base.StartAsync(replica);
        WarnIfNobodyIsFound();
        _grainLinks?.Start(_host!.Services, identity, replica.Pump);
        _staying = Task.Run(() => StayAsync(replica));
        if (Settings.IsGrouped && _store is not null)
        {
            _standIns = StandIns.Start(Settings, _host!.Services, _store, replica, Loggers);
        }
    }

    public override async ValueTask StopAsync()
    {
        await EndGrainCallsAsync();
        await _stop.CancelAsync();
        await _staying;
        if (_seat is not null)
        {
            // Orleans says that it leaves in the tree, so the replica must still run.
            await StopOrleansAsync();
        }

        await base.StopAsync();
        await (_standIns?.DisposeAsync() ?? default);
        // Writes are tried no longer than now: a database that does not answer must not keep the process alive.
        _store?.StopWaiting();
    }

    public override async ValueTask DisposeAsync()
    {
        _grainLinks?.Stop();
        await base.DisposeAsync();
        _store?.Dispose();
        await StopOrleansAsync();
        _stop.Dispose();
    }

    private async Task StopOrleansAsync()
    {
        if (Interlocked.Exchange(ref _host, null) is { } host)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    private void WarnIfNobodyIsFound()
    {
        if (Settings.VoterIds.Any(id => id != Settings.Replica) && _database is null
            && string.IsNullOrWhiteSpace(Settings.ClusterDirectory))
        {
            NoSharedTable(Logger, Settings.ClusterFolder);
        }
    }

    // Joins the cluster, and again whenever Orleans drops this silo. The replica serves ZooKeeper clients meanwhile.
    private async Task StayAsync(ReplicaHost replica)
    {
        try
        {
            if (_seat is not null)
            {
                // A replica that its group refuses must not offer grains.
                await replica.Pump.Serving.WaitAsync(_stop.Token);
            }

            try
            {
                await JoinAsync();
            }
            catch (StartupException) when ((_attempts > 1 || _seat is not null) && replica.Pump.Serving.IsCompleted)
            {
                // The start is over. A database that comes back broken would otherwise end all silos at once.
                await RejoinAsync();
            }

            _started.SetResult();
            while (true)
            {
                if (!IsAlone)
                {
                    StartRoster(_host!.Services);
                }

                await _host!.Services.GetRequiredService<OrleansEnd>().Dropped.WaitAsync(_stop.Token);
                await StopRosterAsync();
                using (IHost old = Interlocked.Exchange(ref _host, null))
                {
                    await DiscardAsync(old.StopAsync);
                }

                // The old grains may not have given back their shares of the limits.
                LocalReplica own = _replicas.Own;
                _replicas = NewReplicas(Settings, LinkPort, _replicas.Refusals);
                _replicas.Add(own);
                await RejoinAsync();
            }
        }
#pragma warning disable CA1031 // A defect must end the silo, and not only this loop.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (!_stop.IsCancellationRequested)
            {
                Fail(e);
            }
        }
    }

    private async Task RejoinAsync()
    {
        while (_host is null)
        {
            try
            {
                await JoinAsync();
            }
            catch (StartupException e)
            {
                CannotRejoin(Logger, e.Message);
                await Task.Delay(_patience, _stop.Token);
            }
        }

        Rejoined(Logger);
    }

    private static async Task DiscardAsync(Func<CancellationToken, Task> stop)
    {
        using var patience = new CancellationTokenSource(_patience);
        await stop(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Orleans refuses to stop a silo whose start has failed, and its ports would stay open. So this stops its stages.
    // The host must be disposed before the silo's own last stage, because disposing it later never returns.
    private static async Task StartOrDiscardAsync(IHost host, CancellationToken cancelled)
    {
        bool hasStarted = false;
        var stages = host.Services.GetRequiredService<ISiloLifecycleSubject>();
        stages.Subscribe(
            nameof(ProgramSilo), ServiceLifecycleStage.RuntimeInitialize + 1, static _ => Task.CompletedTask,
            _ => hasStarted ? Task.CompletedTask : Task.Run(host.Dispose, CancellationToken.None));
        try
        {
            await host.StartAsync(cancelled);
            hasStarted = true;
        }
        catch when (stages.HighestCompletedStage > ServiceLifecycleStage.RuntimeInitialize)
        {
            await DiscardAsync(stages.OnStop);
            throw;
        }
    }

    private async Task JoinAsync()
    {
        while (_host is null)
        {
            await (_database?.UntilItAnswersAsync(JoinOnceAsync, _stop.Token) ?? JoinOnceAsync());
        }
    }

    // Leaves _host empty if Orleans drops this silo before it has joined.
    private async Task JoinOnceAsync()
    {
        _attempts++;
        await (_database?.CheckAsync().WaitAsync(_stop.Token) ?? Task.CompletedTask);
        IHost host = Interlocked.Exchange(ref _built, null) is { } built ? await built : Build();

        // If a service cannot be created, the start below fails in the same way, and reports it.
        await _services.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The links need only the others' addresses, so they do not wait until Orleans has joined.
        FollowMembership(host.Services);
        Task dropped = host.Services.GetRequiredService<OrleansEnd>().Dropped;
        using var attempt = new CancellationTokenSource();
        // A cancelled start logs stack traces, so it gets some time to finish.
        using CancellationTokenRegistration stopping = _stop.Token.Register(() => attempt.CancelAfter(_patience));
        // The table in the tree waits for a quorum until the host says that it stops.
        using CancellationTokenRegistration waiting = attempt.Token.Register(
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication);
        try
        {
            if (_database is not null)
            {
                await EndedSilos.DeclareDeadAsync(
                    host.Services.GetRequiredService<PatientMembership>().Stored,
                    IPAddress.Parse(Settings.SiloAddress), _stop.Token);
            }

            if (Settings.IsInGrainStorage)
            {
                await ReplicaClaim.WaitForIdAsync(
                    host.Services.GetRequiredService<PatientMembership>().Stored, Settings.Replica, Logger,
                    _stop.Token);
            }

            // On a busy machine, starting Orleans only to stop it again takes longer than a stop may.
            _stop.Token.ThrowIfCancellationRequested();
            Task started = StartOrDiscardAsync(host, attempt.Token);
            if (await Task.WhenAny(started, dropped) == dropped)
            {
                await attempt.CancelAsync();
            }

            await started;
        }
#pragma warning disable CA1031 // Orleans throws what its parts throw; each ends the start.
        catch (Exception e)
#pragma warning restore CA1031
        {
            host.Dispose();
            _stop.Token.ThrowIfCancellationRequested();
            if (dropped.IsCompleted)
            {
                return;
            }

            throw new StartupException(
                $"The Orleans cluster {Settings.ClusterId} could not be joined: {e.Message}", e);
        }

        _host = host;
        _host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(Stopped);
    }

    // Orleans would log a stack trace without the setting or the port.
    private int PortOf(string setting, int chosen, int last)
    {
        var address = IPAddress.Parse(Settings.SiloAddress);
        int wanted = chosen == 0 ? last : chosen;
        return FreePorts.IsFree(wanted, address) ? wanted
            : chosen == 0 ? FreePorts.Find()
            : throw new StartupException(
                $"Coord:{setting}: {new IPEndPoint(address, chosen)} is in use, or not an address of this machine. "
                + "Choose another port, or 0 for any free one.");
    }

    private IHost Build()
    {
        _siloPort = PortOf(nameof(Settings.SiloPort), Settings.SiloPort, _siloPort);
        _gatewayPort = PortOf(nameof(Settings.GrainClientPort), Settings.GrainClientPort, _gatewayPort);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            // The default is the program's folder. A deployment may remove that before this silo joins again.
            ContentRootPath = Path.GetPathRoot(AppContext.BaseDirectory),
        });
        builder.Services.AddSingleton(Loggers);
        // The silo belongs to this program and ends with it, so Orleans must not handle signals.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var end = new OrleansEnd(Loggers, canRejoin: !Settings.IsInGrainStorage);
        builder.Services.AddSingleton(end).AddSingleton<IFatalErrorHandler>(end);
        ReplicaHomes homes = Settings.IsInGrainStorage ? ReplicaHomes.AnySilo : ReplicaHomes.OwnSilo;
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(options =>
            {
                options.ClusterId = Settings.ClusterId;
                options.ServiceId = Settings.ClusterId;
            })
            .Configure<EndpointOptions>(ConfigureEndpoints)
            // A dead client's connection ends after two minutes.
            .Configure<SocketConnectionOptions>(options =>
                (options.KeepAliveIntervalSeconds, options.KeepAliveRetryCount) = (10, 3))
            // None of our grains is placed by load, so each silo need not tell all others its load every second.
            .Configure<DeploymentLoadPublisherOptions>(options =>
                options.DeploymentLoadPublisherRefreshTime = TimeSpan.FromMinutes(1))
            .UseCoordMembershipTimings(homes)
            .AddCoordGrains(_replicas, homes));
        builder.UseOrleans(UseClustering);
        PatientMembership.Use(builder.Services, Settings.Replica, member => IsLinkedTo(member) == true, Logger);
        AddGrid(builder.Services);
        return builder.Build();
    }

    partial void AddGrid(IServiceCollection services);

    private void ProtectPorts(SiloConnectionOptions connections)
    {
        if (Security.Tls is { } certificates)
        {
            var tls = new OrleansTls(certificates, Settings.ClusterId);
            tls.ProtectSilos(connections);
            tls.ProtectGateway(connections);
        }
        else if (Security.Key is { } key)
        {
            var legacy = new LegacyLinks(key, () => FeatureLevel);
            new OrleansTls(key.Certificates).ProtectSilos(connections, legacy, Logger);
        }
    }

    private void UseClustering(ISiloBuilder silo)
    {
        if (_seat is not null)
        {
            _seat.Clustering.AddMembership(silo);
            return;
        }

        silo.Configure<SiloConnectionOptions>(ProtectPorts);
        if (_database is null)
        {
            silo.UseFileClustering(Settings.ClusterFolder);
        }
        else
        {
            _database.Configure(silo);
        }
    }

    private void ConfigureEndpoints(EndpointOptions options)
    {
        options.AdvertisedIPAddress = IPAddress.Parse(Settings.SiloAddress);
        options.SiloPort = _siloPort;
        options.GatewayPort = _gatewayPort;
        options.GatewayListeningEndpoint = new IPEndPoint(GrainClientAddress, _gatewayPort);
    }

    private void Stopped()
    {
        if (_host is not null)
        {
            Fail(new StorageException("Orleans has stopped this silo; its log says why."));
        }
    }

    [LoggerMessage(
        520, LogLevel.Warning,
        "Coord:Voters names other silos, but neither Coord:Database nor Coord:ClusterDirectory is set. So this silo "
        + "finds only those that use its own folder {Folder}. Give it the others' setting, or use Coord:Cluster")]
    private static partial void NoSharedTable(ILogger logger, string folder);

    [LoggerMessage(460, LogLevel.Information, "This silo has joined the Orleans cluster again")]
    private static partial void Rejoined(ILogger logger);

    [LoggerMessage(
        461, LogLevel.Error,
        "{Reason} This silo keeps trying. Fix the cause before you restart other silos, because they may not find "
        + "this one")]
    private static partial void CannotRejoin(ILogger logger, string reason);

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
