using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Tcp;
using Orleans.Networking.Shared;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>One silo of an Orleans cluster: its replica, its sessions and its znodes are grains.</summary>
internal sealed partial class OrleansHost : ISiloHost
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly CoordSettings _settings;
    private readonly PeerSecurity _security;
    private readonly ILoggerFactory _loggers;
    private readonly CancellationTokenSource _stop;
    private readonly CancellationTokenSource _replicaEnds = new();
    // Replicas that any silo may run are reached through their grains. Replicas with a home of their own use sockets.
    private GrainPeerTransport? _grainLinks;
    private SiloLinks? _siloLinks;
    private readonly TaskCompletionSource<Exception> _failure =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LocalReplicas _replicas;

    // The ports for other silos and for Orleans clients. They are chosen when the cluster is joined, unless the
    // settings name them.
    private int _siloPort;
    private int _clientPort;
    private int _attempts;
    private ReplicaStore? _store;
    private PeerAdmission? _admission;
    private StandIns? _standIns;
    private Roster? _roster;
    private Task<IHost>? _built;
    private Task _services = Task.CompletedTask;
    private IHost? _host;
    private Task _staying = Task.CompletedTask;

    /// <param name="settings">Checked settings.</param>
    /// <param name="loggers">For links, storage and Orleans.</param>
    /// <param name="cancelled">Ends a start that waits for the database or for other silos.</param>
    /// <exception cref="StartupException">The silos cannot authenticate each other.</exception>
    public OrleansHost(CoordSettings settings, ILoggerFactory loggers, CancellationToken cancelled)
    {
        _settings = settings;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        _security = PeerSecurity.OfSilos(settings, "the ports for other silos");
        if (_security.Tls is { } tls)
        {
            tls.Logger = loggers.CreateLogger("Orleans.Coord.Tcp");
        }

        _loggers = loggers;
        _replicas = NewReplicas(new GrainRefusals());
    }

    public string Description =>
        (_settings.IsGrouped
            ? $"silo {_settings.ReplicaId} of a group, Orleans host"
            : "one silo, Orleans host")
        + (_settings.IsInGrainStorage ? ", replicas in grain storage" : "");

    public string? Warning => IsAlone && IsOnLoopback ? null
        : WarningAboutClients is { } clients ? $"{clients} {_security.Warning}".TrimEnd()
        : _security.Warning;

    public bool AddsMembers => true;

    // A silo that is not among them waits until the leader adds it.
    public IReadOnlyList<ReplicaId> Voters =>
        _settings.VoterIds.Contains(_settings.Replica) ? _settings.VoterIds : [];

    /// <summary>Where the port for Orleans clients listens.</summary>
    public IPAddress GrainClientAddress =>
        HasKeyOnNetwork && !_settings.TrustNetwork ? IPAddress.Loopback : IPAddress.Parse(_settings.SiloAddress);

    // With any of these settings, other silos may join the cluster.
    private bool IsAlone =>
        !_settings.IsGrouped && _settings.Database.Length == 0 && string.IsNullOrWhiteSpace(_settings.ClusterDirectory);

    private bool IsOnLoopback => PeerSecurity.IsLoopback(_settings.SiloAddress);

    // Orleans clients do not have the key, so it cannot protect their port.
    private bool HasKeyOnNetwork => _security.Key is not null && !IsOnLoopback;

    private string? WarningAboutClients => !HasKeyOnNetwork ? null
        : _settings.TrustNetwork
            ? "There is no authentication on the port for Orleans clients, because Coord:TrustNetwork is set. The "
                + "ensemble's key protects only the ports for other silos. To protect all ports, set Coord:PeerTls, "
                + "and remove the key."
            : "Orleans clients can connect only at 127.0.0.1, because the ensemble's key does not protect their "
                + "port. To admit others, set Coord:PeerTls instead of the key. ZooKeeper clients are not affected.";

    public IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (!_settings.IsGrouped)
        {
            return null;
        }

        if (_settings.IsInGrainStorage)
        {
            _grainLinks = PeerAdmission.LinksOf(_settings.Replica, beginning.Founders, _loggers);
            _admission = new PeerAdmission(memory, _grainLinks);
            return _grainLinks;
        }

        string table = _settings.Database.Length > 0 ? Database.NameOf(_settings.Database) : _settings.ClusterFolder;
        memory.KeepAddresses($"{_settings.SiloAddress} {_settings.ClusterId} {table}");
        _siloLinks = SiloLinks.Listen(_settings, _security, replica, memory, beginning, _loggers);
        _replicas.LinkPort = _siloLinks.Port;
        return _siloLinks;
    }

    // Most of Orleans' start is the creation of its services. They open no port and join nothing yet.
    public void Prepare()
    {
        if (_host is null)
        {
            Task<IHost> built = _built = Task.Run(Build);
            _services = Task.Run(async () => (await built).Services.GetServices<IHostedService>());
        }
    }

    public PeerCounters? LinkCounters => _siloLinks?.Counters;

    public long? GrainLinkDrops => _grainLinks?.Drops;

    public long GrainRefusals => _replicas.Refusals.Count;

    public bool? IsLinkedTo(ReplicaId member) => _siloLinks?.IsLinkedTo(member);

    public bool? IsStorageAnswering => _store?.IsAnswering;

    public bool? IsInCluster => _host is not null;

    public Task Started => _started.Task;

    public Task<Exception> Failure => _failure.Task;

    public async Task<ReplicaStorage?> OpenStorageAsync()
    {
        if (_settings.Database.Length > 0)
        {
            await DatabaseWait.UntilItAnswersAsync(
                () => ReplicaClaim.RequireSameStorageAsync(_settings).WaitAsync(_stop.Token),
                _loggers.CreateLogger("Orleans.Coord.Storage"), _stop.Token);
        }

        if (!_settings.IsInGrainStorage)
        {
            return null;
        }

        await JoinAsync();
        _store = new ReplicaStore(_host!.Services, _settings, _loggers);
        (_, ReplicaStorage storage) = _store.Of(_settings.Replica);
        return storage;
    }

    public Task StartAsync(ReplicaHost replica)
    {
        // Read this first. The log changes once the replica hears from others.
        PeerIdentity identity = PeerAdmission.IdentityOf(replica.Directory);
        LocalReplica local = _admission?.Guard(_settings.Replica, replica.Pump)
            ?? new LocalReplica(_settings.Replica, replica.Pump, replica.Pump, static (_, _) => false);
        _replicas.Add(local with
        {
            LargeBuffers = LargeBuffers.Shared,
            Describe = Describe,
            Founders = Beginning.TextOf(replica.Founders),
            ExpectedFounders = _settings.VoterIds,
            Failed = _replicaEnds.Token,
        });
        _grainLinks?.Start(_host!.Services, identity, replica.Pump);
        _staying = Task.Run(() => StayAsync(replica));
        if (_settings.IsGrouped && _store is not null)
        {
            _standIns = StandIns.Start(_settings, _host!.Services, _store, replica, _loggers);
        }

        return Task.CompletedTask;
    }

    public async ValueTask StopAsync()
    {
        // Orleans waits for running grain calls, and the replica will not answer them any more.
        await _replicaEnds.CancelAsync();
        await _stop.CancelAsync();
        await _staying;
        await (_roster?.DisposeAsync() ?? default);
        await (_standIns?.DisposeAsync() ?? default);
        // Writes are tried no longer than now: a database that does not answer must not keep the process alive.
        _store?.StopWaiting();
    }

    public async ValueTask DisposeAsync()
    {
        _grainLinks?.Stop();
        await (_siloLinks?.DisposeAsync() ?? default);
        _store?.Dispose();
        if (Interlocked.Exchange(ref _host, null) is { } host)
        {
            await host.StopAsync();
            host.Dispose();
        }

        _stop.Dispose();
        _replicaEnds.Dispose();
    }

    private LocalReplicas NewReplicas(GrainRefusals refusals) => new(_settings.Replica)
    {
        MaxFrameBytes = _settings.MaxFrameBytes,
        MaxUnreadBytes = _settings.MaxUnsentBytes,
        LinkPort = _siloLinks?.Port ?? 0,
        Refusals = refusals,
    };

    // Joins the cluster, and again whenever Orleans drops this silo. The replica serves ZooKeeper clients meanwhile.
    private async Task StayAsync(ReplicaHost replica)
    {
        try
        {
            try
            {
                await JoinAsync();
            }
            catch (StartupException) when (_attempts > 1 && replica.Pump.Serving.IsCompleted)
            {
                // The start is over. A database that comes back broken would otherwise end all silos at once.
                await RejoinAsync();
            }

            _started.SetResult();
            while (true)
            {
                _roster = IsAlone ? null : Roster.Start(
                    _host!.Services, replica, _settings.VoterIds, _settings.LongestAbsence, _loggers);
                await _host!.Services.GetRequiredService<OrleansEnd>().Dropped.WaitAsync(_stop.Token);
                await (Interlocked.Exchange(ref _roster, null)?.DisposeAsync() ?? default);
                using (IHost old = Interlocked.Exchange(ref _host, null))
                {
                    await DiscardAsync(old.StopAsync);
                }

                // The old grains may not have given back their shares of the limits.
                LocalReplica own = _replicas.Own;
                _replicas = NewReplicas(_replicas.Refusals);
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
                _failure.TrySetResult(e);
            }
        }
    }

    private async Task RejoinAsync()
    {
        ILogger logger = _loggers.CreateLogger("Orleans.Coord.Silo");
        while (_host is null)
        {
            try
            {
                await JoinAsync();
            }
            catch (StartupException e)
            {
                CannotRejoin(logger, e.Message);
                await Task.Delay(_patience, _stop.Token);
            }
        }

        Rejoined(logger);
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
            nameof(OrleansHost), ServiceLifecycleStage.RuntimeInitialize + 1, static _ => Task.CompletedTask,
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
            await (_settings.Database.Length == 0 ? JoinOnceAsync() : DatabaseWait.UntilItAnswersAsync(
                JoinOnceAsync, _loggers.CreateLogger("Orleans.Coord.Storage"), _stop.Token));
        }
    }

    // Leaves _host empty if Orleans drops this silo before it has joined.
    private async Task JoinOnceAsync()
    {
        _attempts++;
        if (_settings.Database.Length > 0)
        {
            await Database.CheckAsync(_settings.Database, _settings.IsInGrainStorage).WaitAsync(_stop.Token);
        }

        IHost host = Interlocked.Exchange(ref _built, null) is { } built ? await built : Build();

        // If a service cannot be created, the start below fails in the same way, and reports it.
        await _services.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The links need only the others' addresses, so they do not wait until Orleans has joined.
        _siloLinks?.Follow(host.Services.GetRequiredService<ReplicaSilos>());
        Task dropped = host.Services.GetRequiredService<OrleansEnd>().Dropped;
        using var attempt = new CancellationTokenSource();
        // A cancelled start logs stack traces, so it gets some time to finish.
        using CancellationTokenRegistration stopping = _stop.Token.Register(() => attempt.CancelAfter(_patience));
        try
        {
            if (_settings.Database.Length > 0)
            {
                await EndedSilos.DeclareDeadAsync(
                    host.Services.GetRequiredService<PatientMembership>().Stored,
                    IPAddress.Parse(_settings.SiloAddress), _stop.Token);
            }

            if (_settings.IsInGrainStorage)
            {
                await ReplicaClaim.WaitForIdAsync(
                    host.Services.GetRequiredService<PatientMembership>().Stored, _settings.Replica,
                    _loggers.CreateLogger("Orleans.Coord.Silo"), _stop.Token);
            }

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
                $"The Orleans cluster {_settings.ClusterId} could not be joined: {e.Message}", e);
        }

        _host = host;
        _host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(Stopped);
    }

    // Orleans would log a stack trace without the setting or the port.
    private int PortOf(string setting, int chosen, int last)
    {
        var address = IPAddress.Parse(_settings.SiloAddress);
        int wanted = chosen == 0 ? last : chosen;
        return FreePorts.IsFree(wanted, address) ? wanted
            : chosen == 0 ? FreePorts.Find()
            : throw new StartupException(
                $"Coord:{setting}: {new IPEndPoint(address, chosen)} is in use, or not an address of this machine. "
                + "Choose another port, or 0 for any free one.");
    }

    private IHost Build()
    {
        _siloPort = PortOf(nameof(_settings.SiloPort), _settings.SiloPort, _siloPort);
        _clientPort = PortOf(nameof(_settings.GrainClientPort), _settings.GrainClientPort, _clientPort);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            // The default is the program's folder. A deployment may remove that before this silo joins again.
            ContentRootPath = Path.GetPathRoot(AppContext.BaseDirectory),
        });
        builder.Services.AddSingleton(_loggers);
        // The silo belongs to this program and ends with it, so Orleans must not handle signals.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var end = new OrleansEnd(_loggers, canRejoin: !_settings.IsInGrainStorage);
        builder.Services.AddSingleton(end).AddSingleton<IFatalErrorHandler>(end);
        ReplicaHomes homes = _settings.IsInGrainStorage ? ReplicaHomes.AnySilo : ReplicaHomes.OwnSilo;
        ILogger logger = _loggers.CreateLogger("Orleans.Coord.Silo");
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(options =>
            {
                options.ClusterId = _settings.ClusterId;
                options.ServiceId = _settings.ClusterId;
            })
            .Configure<EndpointOptions>(ConfigureEndpoints)
            // A dead client's connection ends after two minutes.
            .Configure<SocketConnectionOptions>(options =>
                (options.KeepAliveIntervalSeconds, options.KeepAliveRetryCount) = (10, 3))
            // Each znode's grain has one worker, so there are no idle ones to look for twice a second.
            .Configure<StatelessWorkerOptions>(options => options.RemoveIdleWorkers = false)
            .UseCoordMembershipTimings(homes)
            .AddCoordGrains(_replicas, homes));
        builder.UseOrleans(UseClustering);
        PatientMembership.Use(builder.Services, _settings.Replica, member => IsLinkedTo(member) == true, logger);
        ProtectPorts(builder.Services, logger);
        if (_settings.IsInGrainStorage)
        {
            builder.UseOrleans(silo => ReplicaStore.Configure(silo, _settings));
        }

        return builder.Build();
    }

    private void ProtectPorts(IServiceCollection services, ILogger logger)
    {
        if (_security.Tls is { } tls)
        {
            services.Configure<SiloConnectionOptions>(new TlsConnections(tls, _settings.ClusterId).Protect);
        }

        if (_security.Key is { } key)
        {
            services.Configure<SiloConnectionOptions>(new KeyedConnections(key, _replicas.Refusals, logger).Protect);
        }
    }

    private void UseClustering(ISiloBuilder silo)
    {
        if (_settings.Database.Length == 0)
        {
            silo.UseFileClustering(_settings.ClusterFolder);
            return;
        }

        silo.UseAdoNetClustering(options =>
        {
            options.Invariant = Database.Invariant;
            options.ConnectionString = Database.ForClustering(_settings.Database);
        });
    }

    // Others reach this replica by its id alone, so the silo's port only informs operators.
    private string Describe()
    {
        string clients = _settings.ClientAddress switch
        {
            "localhost" => "127.0.0.1",
            "*" => "0.0.0.0",
            string address => address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address,
        };
        string silo = _settings.SiloAddress.Contains(':', StringComparison.Ordinal)
            ? $"[{_settings.SiloAddress}]" : _settings.SiloAddress;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"server.{_settings.ReplicaId}={silo}:{_siloPort}:{_clientPort}:observer;{clients}:{_settings.ClientPort}");
    }

    private void ConfigureEndpoints(EndpointOptions options)
    {
        options.AdvertisedIPAddress = IPAddress.Parse(_settings.SiloAddress);
        options.SiloPort = _siloPort;
        options.GatewayPort = _clientPort;
        options.GatewayListeningEndpoint = new IPEndPoint(GrainClientAddress, _clientPort);
    }

    private void Stopped()
    {
        if (_host is not null)
        {
            _failure.TrySetResult(new StorageException("Orleans has stopped this silo; its log says why."));
        }
    }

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
