using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// The Orleans that the program builds and starts itself. A replica with a disk outlives it: that replica serves
/// ZooKeeper clients before the silo has joined its cluster, and while the silo joins again after it was dropped.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "StopAsync disposes the source.")]
internal sealed partial class OwnOrleans : SiloOrleans
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly IClusterDatabase? _database;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop;
    private readonly TaskCompletionSource<IServiceProvider> _started =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The ports for other silos and for Orleans clients. They are chosen when the cluster is joined, unless the
    // settings name them.
    private int _siloPort;
    private int _gatewayPort;
    private Task<IHost>? _built;
    private Task _services = Task.CompletedTask;
    private IHost? _host;
    private Task _staying = Task.CompletedTask;

    /// <param name="description">What the silo is.</param>
    /// <param name="loggers">For Orleans.</param>
    /// <param name="cancelled">Ends a start that waits for the database or for other silos.</param>
    public OwnOrleans(SiloDescription description, ILoggerFactory loggers, CancellationToken cancelled)
        : base(description, NewReplicas(description.Settings))
    {
        (_database, _loggers, _logger) = (description.Database, loggers, loggers.CreateLogger("Orleans.Coord.Silo"));
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        description.Security.Tls?.Logger = loggers.CreateLogger("Orleans.Coord.Tcp");
    }

    public override bool? IsInCluster => _host is not null;

    public override Task<IServiceProvider> Started => _started.Task;

    // Most of Orleans' start is the creation of its services. They open no port and join nothing yet.
    public override void Prepare(SiloDescription settled)
    {
        base.Prepare(settled);
        Task<IHost> built = _built = Task.Run(Build);
        _services = Task.Run(async () => (await built).Services.GetServices<IHostedService>());
    }

    public override void Start() => _staying = Task.Run(StayAsync);

    public override async Task StopAsync()
    {
        await base.StopAsync();
        await _stop.CancelAsync();
        await _staying;
        if (Interlocked.Exchange(ref _host, null) is { } host)
        {
            // The last member of a cluster that stops has no quorum. Each of its sessions would wait to be closed.
            Task givenUp = host.Services.GetRequiredService<LivenessTable>().GivenUp;
            await await Task.WhenAny(EndAsync(host), givenUp);
        }

        _stop.Dispose();

        static async Task EndAsync(IHost host)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    /// <exception cref="StartupException">The cluster cannot be joined.</exception>
    private async Task JoinAsync()
    {
        while (_host is null)
        {
            await (_database?.UntilItAnswersAsync(JoinOnceAsync, _stop.Token) ?? JoinOnceAsync());
        }
    }

    // Joins the cluster, and again whenever Orleans drops this silo. The replica serves ZooKeeper clients meanwhile.
    private async Task StayAsync()
    {
        try
        {
            // A replica that its group refuses must not offer grains.
            await (Replica?.Pump.Serving.WaitAsync(_stop.Token) ?? Task.CompletedTask);
            try
            {
                await JoinAsync();
            }
            catch (StartupException) when (Replica is not null && !Settings.IsLone)
            {
                // The replica serves without Orleans, and its group may need it for a majority.
                await RejoinAsync();
            }

            _started.SetResult(_host!.Services);
            while (true)
            {
                await _host!.Services.GetRequiredService<OrleansEnd>().Dropped.WaitAsync(_stop.Token);
                using (IHost old = Interlocked.Exchange(ref _host, null))
                {
                    await DiscardAsync(old.StopAsync);
                }

                // The old grains may not have given back their shares of the limits.
                LocalReplica own = Replicas.Own;
                Replicas = NewReplicas(Settings, Replicas.Refusals);
                Replicas.Add(own);
                await RejoinAsync();
            }
        }
        catch (Exception e)
        {
            // A defect must end the silo, and not only this loop.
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
                CannotRejoin(_logger, e.Message);
                await Task.Delay(_patience, _stop.Token);
            }
        }

        Rejoined(_logger);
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
            nameof(OwnOrleans), ServiceLifecycleStage.RuntimeInitialize + 1, static _ => Task.CompletedTask,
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

    // Leaves _host empty if Orleans drops this silo before it has joined.
    private async Task JoinOnceAsync()
    {
        await (_database?.CheckAsync().WaitAsync(_stop.Token) ?? Task.CompletedTask);
        IHost host = Interlocked.Exchange(ref _built, null) is { } built ? await built : Build();

        // If a service cannot be created, the start below fails in the same way, and reports it.
        await _services.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task dropped = host.Services.GetRequiredService<OrleansEnd>().Dropped;
        using var attempt = new CancellationTokenSource();
        // A cancelled start logs stack traces, so it gets some time to finish.
        using CancellationTokenRegistration stopping = _stop.Token.Register(() => attempt.CancelAfter(_patience));
        // The table in the tree waits for a quorum until the host says that it stops.
        using CancellationTokenRegistration waiting = attempt.Token.Register(
            host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication);
        try
        {
            if (_database is not null || PeerSecurity.IsLoopback(Settings.SiloAddress))
            {
                // Such a silo has other ports at each start, so Orleans does not recognise its predecessor.
                await host.Services.GetRequiredService<LivenessTable>().DeclareEndedAsync(_stop.Token);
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
        catch (Exception e)
        {
            // Orleans throws what its parts throw; each ends the start.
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
        IPAddress address = ListenAddress.ForSilos(Settings);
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
        builder.Services.AddSingleton(_loggers).AddSingleton<SiloOrleans>(this);
        // The silo belongs to this program and ends with it, so Orleans must not handle signals.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var end = new OrleansEnd(_loggers, canRejoin: _database is null);
        builder.Services.AddSingleton(end).AddSingleton<IFatalErrorHandler>(end);
        builder.UseOrleans(silo =>
        {
            silo.Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = Settings.ClusterId)
                .Configure<EndpointOptions>(ConfigureEndpoints)
                .UseCoordMembershipTimings();
            OrleansDefaults.AddKeepAlive(silo.Services);
            if (_database is null)
            {
                silo.NameAfter(Replicas);
            }
            else
            {
                ProtectPorts(silo.Services);
                _database.Configure(silo);
                LivenessTable.Use(silo.Services, _ => _loggers);
            }

            SiloServices.Add(silo, Description, Replicas, _ => _loggers);
        });
        return builder.Build();
    }

    private void ProtectPorts(IServiceCollection services)
    {
        if (Description.Security.Tls is { } certificates)
        {
            var tls = new OrleansTls(certificates, Settings.ClusterId);
            tls.ProtectSilos(services);
            tls.ProtectGateway(services);
        }
        else if (Description.Security.Key is { } key)
        {
            new OrleansTls(key.Certificates).ProtectSilos(services);
        }
    }

    private void ConfigureEndpoints(EndpointOptions options)
    {
        options.AdvertisedIPAddress = IPAddress.Parse(Settings.SiloAddress);
        options.SiloPort = _siloPort;
        options.GatewayPort = _gatewayPort;
        options.SiloListeningEndpoint = new IPEndPoint(ListenAddress.ForSilos(Settings), _siloPort);
        options.GatewayListeningEndpoint = new IPEndPoint(Description.GrainClientAddress, _gatewayPort);
    }

    private void Stopped()
    {
        if (_host is not null)
        {
            Fail(new StorageException("Orleans has stopped this silo; its log says why."));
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
