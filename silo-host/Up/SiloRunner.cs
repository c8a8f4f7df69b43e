using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using OpenTelemetry.Logs;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Postgres;
using Orleans.Coord.Replication;
using Orleans.Coord.SiloHost.Telemetry;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost;

/// <summary>Runs one silo from start to stop, and keeps the operator informed.</summary>
internal static class SiloRunner
{
    /// <summary>Serves until cancelled (exit code 0) or until the replica has to stop (exit code 1).</summary>
    /// <exception cref="StartupException">The silo cannot start.</exception>
    public static async Task<int> RunAsync(
        CoordSettings given, IConfiguration configuration, CancellationToken cancelled)
    {
        ProgramFiles.Hold();
        OtlpTarget? collector = OtlpTarget.Of(given);
        using var loggers = new CalmLoggers(CreateLoggers(configuration, collector), TimeProvider.System);
        ILogger log = loggers.CreateLogger("Orleans.Coord.Silo");
        // A signal limits the time for a stop, but a failure does not. No supervisor restarts a process that hangs.
        await using var lastResort = new Timer(static _ => Environment.Exit(1));
        using PostgresCluster? database = given.Database.Length > 0 ? PostgresCluster.Of(given, loggers) : null;
        var description = SiloDescription.Of(
            given,
            new SiloEnvironment
            {
                OpenBackups = S3Store.Open,
                HasClientAddress = configuration["Coord:ClientAddress"] is not null,
            },
            database: database);
        try
        {
            await using SiloComposition silo =
                await SiloComposition.OpenAsync(description, loggers, cancelled: cancelled);
            _ = silo.Failure.ContinueWith(
                _ => lastResort.Change(Program.StopTime, Timeout.InfiniteTimeSpan), TaskScheduler.Default);
            await using OtlpExport? export = await OtlpExport.StartAsync(collector, silo.Gateway);
            await using var manager = new ServiceManager();
            return ReportEnd(await ServeAsync(silo, manager, log, cancelled), log);
        }
        catch (OperationCanceledException) when (cancelled.IsCancellationRequested)
        {
            SiloLog.StoppedEarly(log);
            return 0;
        }
    }

    // Returns why the silo has to stop, or null if it was told to.
    private static async Task<Exception?> ServeAsync(
        SiloComposition silo, ServiceManager manager, ILogger log, CancellationToken cancelled)
    {
        CoordSettings settings = silo.Description.Settings;
        if (await silo.ServeAsync(cancelled) is var (zxid, znodes))
        {
            SiloLog.Serves(log, znodes, zxid, silo.Gateway!.EndPoint);
        }

        int port = silo.Gateway!.EndPoint.Port;
        string address = ListenAddress.ForClients(settings, port);
        if (!ServiceManager.IsService)
        {
            LogHowToConnect(settings, log, port, address);
        }

        if (silo.Description.HasTableInTree && PeerSecurity.IsLoopback(settings.SiloAddress)
            && settings.EnsembleKeyFile.Length > 0)
        {
            SiloLog.HowToConnectOrleans(log, settings.Cluster, settings.EnsembleKeyFile);
        }

        LogAdminAddress(settings, log);
        Task<Exception?> end = WaitAsync(silo, cancelled);
        // A rolling restart goes on after this report, so it waits for the namespaces as the readiness probe does.
        if (manager.AwaitsReport && silo.Replica?.Replica.Grid is { } grid)
        {
            await Task.WhenAny(grid.AwaitStartedAsync(cancelled), end);
        }

        manager.Ready(() => silo.Replica?.IsMemberAsync() ?? Task.CompletedTask);
        if (!silo.Started.IsCompleted)
        {
            SiloLog.NotJoined(log);
        }

        if (await Task.WhenAny(silo.Started, end) != end)
        {
            Terminal.Print("ready " + address);
        }

        return await end;
    }

    private static int ReportEnd(Exception? failure, ILogger log)
    {
        if (failure is null)
        {
            SiloLog.Stops(log);
            return 0;
        }

        // Printed too, for people who read no log.
        string reason = Explain(failure);
        SiloLog.Fails(log, reason);
        Terminal.PrintError("coord: the silo has to stop. " + reason);
        return 1;
    }

    private static void LogHowToConnect(CoordSettings settings, ILogger log, int port, string address)
    {
        if (settings.ClientTls.Only)
        {
            SiloLog.HowToConnectWithTls(log, port);
        }
        else
        {
            SiloLog.HowToConnect(log, address);
        }
    }

    private static void LogAdminAddress(CoordSettings settings, ILogger log)
    {
        if (settings.AdminPort == 0)
        {
            return;
        }

        string scheme = settings.AdminTls || settings.ClientTls.Only ? "https" : "http";
        string address = $"{scheme}://{ListenAddress.ForClients(settings, settings.AdminPort)}";
        SiloLog.ForOperators(log, address);
        if (settings.Dashboard)
        {
            SiloLog.HowToSee(log, address, AdminAuthority.TokenFile(settings, settings.DataDirectory));
        }
    }

    private static async Task<Exception?> WaitAsync(SiloComposition silo, CancellationToken cancelled)
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (cancelled.Register(() => stop.TrySetResult()))
        {
            Task first = await Task.WhenAny(silo.Failure, stop.Task);
            return first is Task<Exception> failure ? await failure : null;
        }
    }

    // These messages are for the operator already. Anything else is a defect, and its trace helps us.
    private static string Explain(Exception failure) =>
        failure is StorageException or FeatureLevelException or DivergenceException or StartupException
            ? failure.Message : failure.ToString();

    // Messages of libraries about their own work do not help an operator. Settings may ask for them by the same names,
    // and for another format of the lines: Logging:Console:FormatterName=json.
    internal static ILoggerFactory CreateLoggers(IConfiguration configuration, OtlpTarget? collector = null) =>
        LoggerFactory.Create(logging =>
    {
        logging
            .AddFilter("Microsoft", LogLevel.Warning)
            .AddFilter("Polly", LogLevel.Warning)
            .AddFilter("Orleans", LogLevel.Warning)
            // Routes of Orleans' own clients: a stack trace for each silo that is away. Event 241 reports the same.
            .AddFilter("Orleans.Runtime.GrainDirectory.ClientDirectory", LogLevel.Critical)
            // Stack traces for each slow silo, although Orleans tries again.
            .AddFilter("Orleans.Runtime.GrainDirectory.GrainDirectoryHandoffManager", LogLevel.Error)
            .AddFilter("Orleans.Runtime.Metadata.ClusterManifestProvider", LogLevel.Error)
            .AddFilter("Orleans.Coord", LogLevel.Information)
            // The sessions through which Orleans reads its membership.
            .AddFilter("Orleans.Coord.Client", LogLevel.Warning)
            // Starting a silo without reading its output must not stop it, so lines are dropped instead.
            .AddConsole(console =>
            {
                console.QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite;
                console.FormatterName = ConsoleFormatterNames.Simple;
            })
            .AddSimpleConsole(console =>
            {
                console.SingleLine = true;
                console.TimestampFormat = "yyyy-MM-dd HH:mm:ss.fff ";
                console.ColorBehavior = LoggerColorBehavior.Disabled;
            })
            .AddSystemdConsole()
            .AddJsonConsole(console =>
            {
                console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";
                console.UseUtcTimestamp = true;
            })
            .AddConfiguration(configuration.GetSection("Logging"));
        if (collector is not null)
        {
            SendLog(logging, collector);
        }

        string? formatter = configuration["Logging:Console:FormatterName"];
        logging.Services.Configure<ConsoleLoggerOptions>(console =>
            console.FormatterName = !string.IsNullOrEmpty(formatter) ? formatter
                // The journal has the time itself, and takes each line's level: journalctl -p warning.
                : ServiceManager.IsService ? ConsoleFormatterNames.Systemd
                : ConsoleFormatterNames.Simple);
        // After the defaults above, which would override it otherwise.
        IConfigurationSection form = configuration.GetSection("Logging:Console:FormatterOptions");
        logging.Services.Configure<SimpleConsoleFormatterOptions>(form);
        logging.Services.Configure<JsonConsoleFormatterOptions>(form);
    });

    // In a method of its own, so that a silo without a collector loads nothing of OpenTelemetry.
    private static void SendLog(ILoggingBuilder logging, OtlpTarget collector) => logging.AddOpenTelemetry(options =>
    {
        options.IncludeFormattedMessage = true;
        options.SetResourceBuilder(collector.Resource);
        options.AddOtlpExporter(exporter => collector.Apply(exporter, "logs"));
    });
}
