using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// What the jobs, singletons and leader services of one host share: its id, its standby, and the record that tells
/// others about it.
/// </summary>
internal sealed partial class WorkHost : BackgroundService, IHostedLifecycleService
{
    /// <summary>The setting that keeps a host from taking work.</summary>
    public const string StandbySetting = "Coord:Standby";

    private static readonly TimeSpan SiloPeriod = TimeSpan.FromSeconds(2);

    private readonly IServiceProvider _services;
    private readonly IConfiguration? _configuration;
    private readonly IDisposable? _reloads;
    private readonly HostStop _hostStop = new();
    private readonly Lock _standbyLock = new();
    private readonly ILogger _log;
    private volatile TaskCompletionSource _changed = new();
    private volatile string? _clockProblem;

    /// <exception cref="InvalidOperationException">The setting is neither true nor false.</exception>
    public WorkHost(IServiceProvider services)
    {
        (_services, _configuration) = (services, services.GetService<IConfiguration>());
        _log = LogOf(typeof(WorkHost));
        Gate.Changed += Publish;
        if (_configuration is not null)
        {
            _reloads = ChangeToken.OnChange(_configuration.GetReloadToken, ReloadStandby);
            ReadStandby();
        }
    }

    /// <summary>
    /// Its name among the hosts. A container that restarts has the same machine and process, and must not wait until
    /// its old session has ended.
    /// </summary>
    public string Id { get; } = RandomNumberGenerator.GetHexString(10, lowercase: true);

    /// <inheritdoc cref="ThisProcess.Name"/>
    public static string ProcessName => ThisProcess.Name;

    /// <summary>Closed during standby.</summary>
    public WorkGate Gate { get; } = new();

    /// <summary>The leader services of this host.</summary>
    public IEnumerable<LeaderRecord> Leaders => _hostStop.Leaders.Select(static leader => leader.Record);

    public IEnumerable<SingletonHost> Singletons =>
        _services.GetServices<ISingletonHosts>().SelectMany(static some => some.Hosts);

    /// <summary>Why this host's clock keeps it from running jobs; null if it does not.</summary>
    public string? ClockProblem
    {
        get => _clockProblem;
        set
        {
            _clockProblem = value;
            Publish();
        }
    }

    /// <summary>Whether it keeps a record even without work, because it may own the log.</summary>
    public bool IsListed { get; set; }

    private bool HasSingletons => Leaders.Any() || Singletons.Any();

    public ILogger LogOf(Type type) =>
        _services.GetService<ILoggerFactory>()?.CreateLogger(type) ?? NullLogger.Instance;

    /// <summary>Has the host's record written again, in the background.</summary>
    public void Publish() => _changed.TrySetResult();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hostStop.Join(cancellationToken, work: this);
        return Task.CompletedTask;
    }

    // Only now are the leader services known. One that fails no longer ends the host, so it must show by default.
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        if (!HostTool.IsRunning && HasSingletons && _services.GetService<SingletonsHealthCheck.Added>() is null)
        {
            _services.GetService<IOptions<HealthCheckServiceOptions>>()?.Value.Registrations.Add(new(
                SingletonsHealthCheck.Name, new SingletonsHealthCheck(this), HealthStatus.Degraded, tags: null));
        }

        return base.StartAsync(cancellationToken);
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) =>
        _hostStop.StoppingAsync(ExecuteTask, cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Dispose()
    {
        _reloads?.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (HostTool.IsRunning || !(IsListed || HasSingletons || _services.GetServices<AddedJob>().Any())
            || _services.GetService<CoordDataSource>() is not { } source)
        {
            return;
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        using CancellationTokenRegistration link = _hostStop.Link(stop);
        try
        {
            await _services.GetRequiredService<IHostApplicationLifetime>().WhenStartedAsync(stop.Token)
                .ConfigureAwait(false);
            await KeepRecordAsync(source.UsingReserve(ReserveLevel.Cluster, ProcessRecord.Parent), stop.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The host stops.
        }
    }

    private async Task KeepRecordAsync(CoordDataSource source, CancellationToken stop)
    {
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var silo = _services.GetService<OwnSilo>();
        byte[] told = await DescribeAsync(silo).ConfigureAwait(false);
        var record = CoordRegistration.Start(source, $"{ProcessRecord.Parent}/{Id}", told);

        // A silo does not report its changes.
        using ITimer? looks = silo is null
            ? null
            : source.Options.TimeProvider.CreateTimer(_ => Publish(), null, SiloPeriod, SiloPeriod);
        try
        {
            while (true)
            {
                await _changed.Task.WaitAsync(stop).ConfigureAwait(false);
                _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
                byte[] next = await DescribeAsync(silo).ConfigureAwait(false);
                if (!next.SequenceEqual(told))
                {
                    // The registration keeps the newest data, and writes it as soon as it can.
                    told = next;
                    await record.SetAsync(next, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        finally
        {
            await record.DisposeAsync().AsTask().WaitAsync(source.Options.CloseTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<byte[]> DescribeAsync(OwnSilo? silo) => new ProcessRecord(
        ThisProcess.Name, !Gate.IsOpen, [.. _services.GetServices<AddedJob>().Select(static job => job.Name)],
        [.. Singletons.SelectMany(static host => host.Classes).Select(static one => one.Name)], [.. Leaders],
        ClockProblem)
    {
        Silo = silo is null ? null : await silo.DescribeAsync().ConfigureAwait(false),
    }.ToBytes();

    private void ReadStandby()
    {
        lock (_standbyLock)
        {
            IConfigurationSection setting = _configuration!.GetSection(StandbySetting);
            bool isOn = !string.IsNullOrEmpty(setting.Value) && CoordClientSettings.Truth(setting);
            if (isOn != Gate.IsOpen)
            {
                return;
            }

            Gate.Set(Closures.Standby, isOn);
            if (isOn)
            {
                LogStandby(_log);
            }
            else
            {
                LogActive(_log);
            }
        }
    }

    private void ReloadStandby()
    {
        try
        {
            ReadStandby();
        }
        catch (InvalidOperationException e)
        {
            LogUnreadable(_log, e);
        }
    }

    [LoggerMessage(652, LogLevel.Information,
        "This host is on standby (Coord:Standby). It takes locks, but runs no job, singleton or leader service")]
    private static partial void LogStandby(ILogger logger);

    [LoggerMessage(653, LogLevel.Information, "This host's standby has ended. It takes its share of the work")]
    private static partial void LogActive(ILogger logger);

    [LoggerMessage(654, LogLevel.Error, "Coord:Standby cannot be read, so this host goes on as it was")]
    private static partial void LogUnreadable(ILogger logger, Exception error);
}
