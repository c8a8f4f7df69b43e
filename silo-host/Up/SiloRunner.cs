using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using OpenTelemetry.Logs;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Replication;
using Orleans.Coord.SiloHost.Postgres;
using Orleans.Coord.SiloHost.Telemetry;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost;

/// <summary>Runs one silo from start to stop, and keeps the operator informed.</summary>
internal static class SiloRunner
{
    /// <summary>Serves until cancelled (exit code 0) or until the replica has to stop (exit code 1).</summary>
    /// <exception cref="StartupException">The silo cannot start.</exception>
    public static async Task<int> RunAsync(
        CoordSettings settings, IConfiguration configuration, CancellationToken cancelled)
    {
        ProgramFiles.Hold();
        OtlpTarget? collector = OtlpTarget.Of(settings);
        using var loggers = new CalmLoggers(CreateLoggers(configuration, collector), TimeProvider.System);
        ILogger log = loggers.CreateLogger("Orleans.Coord.Silo");
        // A signal limits the time for a stop, but a failure does not. No supervisor restarts a process that hangs.
        await using var lastResort = new Timer(static _ => Environment.Exit(1));
        bool isOrleans = Hosts.Choose(settings) == Hosts.Orleans;
        string name = isOrleans ? SiloLinks.NameOf(settings.ClusterId) : settings.EnsembleName;
        ClusterSeat? seat =
            settings.HasCluster ? new(settings, configuration["Coord:ClientAddress"] is not null) : null;
        if (seat is not null && !await TakeAsync(seat, name, log, cancelled))
        {
            return 0;
        }

        PostgresCluster? database = settings.Database.Length > 0 ? new(settings, loggers) : null;
        // Ends after the replica, which transfers leadership first.
        await using ISiloHost host = isOrleans
            ? new ProgramSilo(settings, database, seat, loggers, cancelled) { OpenBackups = S3Store.Open }
            : new StandaloneHost(settings, loggers);
        SiloLog.Starts(log, host.Description, Path.GetFullPath(settings.DataDirectory));
        StartWarnings.OfPorts(log, settings, host);
        ReplicaStorage? storage;
        try
        {
            storage = await host.OpenStorageAsync();
        }
        catch (OperationCanceledException)
        {
            SiloLog.StoppedEarly(log);
            return 0;
        }

        ReplicaClaim.RememberStorage(settings);
        await using RunningSilo silo = Open(settings, host, loggers, storage);
        _ = Task.WhenAny(silo.Failure, host.Failure).ContinueWith(
            _ => lastResort.Change(Program.StopTime, Timeout.InfiniteTimeSpan), TaskScheduler.Default);
        await using OtlpExport? export = await OtlpExport.StartAsync(collector, silo.Gateway);
        await using var manager = new ServiceManager();
        StartWarnings.OfData(log, settings, silo);
        _ = LogRemovalAsync(silo, log);
        _ = seat?.CompareListsAsync(name, log, cancelled);
        if (!await silo.IsMemberAsync())
        {
            if (host.AddsMembers || seat is not null)
            {
                SiloLog.JoinsByItself(log);
            }
            else
            {
                SiloLog.WaitsToBeAdded(log, settings.ReplicaId);
            }
        }

        long zxid;
        int znodes;
        try
        {
            (zxid, znodes) = await silo.ServeAsync(cancelled);
        }
        catch (OperationCanceledException)
        {
            SiloLog.StoppedEarly(log);
            return 0;
        }

        string address = ListenAddress.ForClients(settings, silo.ClientEndPoint.Port);
        SiloLog.Serves(log, znodes, zxid, silo.ClientEndPoint);
        if (!ServiceManager.IsService)
        {
            LogHowToConnect(settings, log, silo.ClientEndPoint.Port, address);
        }

        LogAdminAddress(settings, log);
        // Not later, because the database that Orleans waits for may itself wait for this service.
        manager.Ready(silo.IsMemberAsync);
        Task<Exception?> end = WaitAsync(silo, host, cancelled);
        if (!host.Started.IsCompleted)
        {
            SiloLog.NotJoined(log);
        }

        if (await Task.WhenAny(host.Started, end) != end)
        {
            Terminal.Print("ready " + address);
        }

        return ReportEnd(await end, log);
    }

    // False if the silo was stopped meanwhile.
    private static async Task<bool> TakeAsync(ClusterSeat seat, string name, ILogger log, CancellationToken cancelled)
    {
        try
        {
            await seat.TakeAsync(name, log, cancelled);
            return true;
        }
        catch (StorageException e)
        {
            throw new StartupException(e.Message, e);
        }
        catch (OperationCanceledException)
        {
            SiloLog.StoppedEarly(log);
            return false;
        }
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

    private static async Task LogRemovalAsync(RunningSilo silo, ILogger log)
    {
        await silo.Removed;
        SiloLog.Removed(log);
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

    private static RunningSilo Open(
        CoordSettings settings, ISiloHost host, ILoggerFactory loggers, ReplicaStorage? storage)
    {
        try
        {
            return RunningSilo.Open(
                settings, host, loggers, storage, new SiloEnvironment { OpenBackups = S3Store.Open });
        }
        catch (Exception e) when (e is StorageException or FeatureLevelException)
        {
            throw new StartupException(e.Message, e);
        }
        catch (ArgumentException e)
        {
            // The gateway's options check themselves, and their message begins with the setting.
            throw new StartupException("Setting Coord:" + e.Message, e);
        }
    }

    private static async Task<Exception?> WaitAsync(
        RunningSilo silo, ISiloHost host, CancellationToken cancelled)
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (cancelled.Register(() => stop.TrySetResult()))
        {
            Task first = await Task.WhenAny(silo.Failure, host.Failure, stop.Task);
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
