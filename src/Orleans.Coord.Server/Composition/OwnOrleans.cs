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
/// An Orleans that we build and start ourselves, and again whenever the other silos drop it. A replica with a disk
/// outlives it: that replica serves ZooKeeper clients before the silo has joined its cluster, and while it joins again.
/// With a store, the sessions outlive it, because they are in the log.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "StopAsync disposes the source.")]
internal sealed partial class OwnOrleans : SiloOrleans
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly IClusterDatabase? _database;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop;
    private volatile TaskCompletionSource<IServiceProvider> _joined =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private volatile string? _refusal;

    // The ports for other silos and for Orleans clients. They are chosen when the cluster is joined, unless the
    // settings name them.
    private int _siloPort;
    private int _gatewayPort;
    private bool _isSiloPortTaken;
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
        _siloPort = description.UsualSiloPort;
        description.Security.Tls?.Logger = loggers.CreateLogger("Orleans.Coord.Tcp");
    }

    public override bool? IsInCluster => _host is not null;

    public override Task<IServiceProvider> Started => _joined.Task;

    /// <summary>Why the last attempt to join again has failed; null if it has not.</summary>
    public string? Refusal => _refusal;

    private IPAddress ListeningAddress => Description.IsGuest
        ? ListenAddress.ForProtected(IPAddress.Parse(Settings.SiloAddress))
        : ListenAddress.ForSilos(Settings);

    // Most of Orleans' start is the creation of its services. They open no port and join nothing yet.
    public override void Prepare(SiloDescription settled)
    {
        base.Prepare(settled);
        Task<IHost> built = _built = Task.Run(Build);
        _services = Task.Run(async () => { _ = (await built).Services.GetServices<IHostedService>(); });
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

        // The database may have refused this silo before it was needed.
        await _services.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Interlocked.Exchange(ref _built, null) is { IsCompletedSuccessfully: true } unused)
        {
            (await unused).Dispose();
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

            while (true)
            {
                await UntilDroppedAsync(_host!.Services);
                await DiscardAsync(Interlocked.Exchange(ref _host, null));
                ForgetOldSilo();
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

    private async Task UntilDroppedAsync(IServiceProvider services)
    {
        using var dropped = new CancellationTokenSource();
        Task work = WhileJoined(services, dropped.Token);
        _joined.SetResult(services);
        await services.GetRequiredService<OrleansEnd>().Dropped.WaitAsync(_stop.Token);
        _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);

        // An owner stops writing the head first. The others cannot call it, and would not take over while it writes.
        await dropped.CancelAsync();
        await work;
    }

    private void ForgetOldSilo()
    {
        // Other owners may come and go before this process is back. Like a new one, it then cannot vouch for the head.
        Memory.Log = Memory.Log with { ServedEpoch = 0 };
        _isSiloPortTaken = false;

        // The old grains may not have given back their shares of the limits.
        LocalReplicas old = Replicas;
        Replicas = NewReplicas(Settings, old.Refusals);
        if (Replica is not null)
        {
            Replicas.Add(old.Own);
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
            catch (Exception e) when (!_stop.IsCancellationRequested)
            {
                // Whatever the cause is, it may pass, and this process has nothing better to do than to try again.
                _refusal = e.Message;
                CannotRejoin(_logger, e.Message);
                await Task.Delay(_patience, _stop.Token);
            }
        }

        _refusal = null;
        Rejoined(_logger);
    }

    private static async Task DiscardAsync(IHost host)
    {
        await DiscardAsync(host.StopAsync);
        await Task.Run(host.Dispose).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

    // Leaves _host empty if this silo needs another port, or if Orleans drops it before it has joined.
    private async Task JoinOnceAsync()
    {
        await (_database?.PrepareAsync(_stop.Token).WaitAsync(_stop.Token) ?? Task.CompletedTask);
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
            SiloAddress self = host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
            if (_database is not null && !await _database.IsFreeAsync(self, _stop.Token))
            {
                (_isSiloPortTaken, _siloPort) = (true, 0);
                host.Dispose();
                return;
            }

            if (_database is null && PeerSecurity.IsLoopback(Settings.SiloAddress))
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

            string others = Description.IsGuest ? "The other replicas of" : "The Orleans cluster";
            throw new StartupException($"{others} {Settings.ClusterId} could not be joined: {e.Message}", e);
        }

        _host = host;
        _host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(Stopped);
    }

    // Orleans would log a stack trace without the setting or the port.
    private int PortOf(string setting, int chosen, int last)
    {
        IPAddress address = ListeningAddress;
        int wanted = chosen == 0 ? last : chosen;
        return FreePorts.IsFree(wanted, address) ? wanted
            : chosen == 0 ? FreePorts.Find()
            : throw new StartupException(
                $"Coord:{setting}: {new IPEndPoint(address, chosen)} is in use, or not an address of this machine. "
                + "Choose another port, or 0 for any free one.");
    }

    private IHost Build()
    {
        _siloPort = PortOf(nameof(Settings.SiloPort), _isSiloPortTaken ? 0 : Settings.SiloPort, _siloPort);
        if (!Description.IsGuest)
        {
            _gatewayPort = PortOf(nameof(Settings.GrainClientPort), Settings.GrainClientPort, _gatewayPort);
        }

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            // The default is the program's folder. A deployment may remove that before this silo joins again.
            ContentRootPath = Path.GetPathRoot(AppContext.BaseDirectory),
        });
        builder.Services.AddSingleton(_loggers).AddSingleton<SiloOrleans>(this);
        // The silo ends with the program or the application, so Orleans must not handle signals.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var end = new OrleansEnd(_loggers, hasDisk: _database is null);
        builder.Services.AddSingleton(end).AddSingleton<IFatalErrorHandler>(end);
        builder.UseOrleans(silo =>
        {
            silo.Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = Settings.ClusterId)
                .Configure<EndpointOptions>(ConfigureEndpoints);
            if (Description.IsGuest)
            {
                // Orleans also finds the application's grains, which belong to its own Orleans. And the probes keep
                // Orleans' patience, because an application pauses more often than the program does.
                silo.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.RemoveWhere(
                    static type => type.Assembly != typeof(LocalReplicas).Assembly
                        && type.Assembly != typeof(Silo).Assembly));
            }
            else
            {
                silo.UseCoordMembershipTimings();
            }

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
        options.SiloListeningEndpoint = new IPEndPoint(ListeningAddress, _siloPort);
        options.GatewayListeningEndpoint = _gatewayPort == 0 ? null : new(Description.GrainClientAddress, _gatewayPort);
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
