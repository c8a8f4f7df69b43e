using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Server.Standalone;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server;

/// <summary>
/// A server in this process, for any ZooKeeper client: alone, or one member of an ensemble. It has the same replica,
/// log and gateway as the silo program. Dispose it to end the server. Every acknowledged write is then in its data
/// directory, if it has one.
/// </summary>
public sealed class CoordServer : IAsyncDisposable
{
    private readonly RunningSilo _silo;
    private readonly CoordSettings _settings;
    private readonly QueuedLoggers _loggers;
    private readonly Lazy<Task> _disposal;

    private CoordServer(RunningSilo silo, CoordSettings settings, QueuedLoggers loggers)
    {
        _silo = silo;
        _settings = settings;
        _loggers = loggers;
        _disposal = new(() => silo.DisposeAsync().AsTask());
        Failure = FailAsync();
    }

    /// <summary>Where clients connect.</summary>
    public IPEndPoint EndPoint => _silo.ClientEndPoint;

    /// <summary>The address for clients on this machine, <c>host:port</c>.</summary>
    public string ConnectionString => ListenAddress.ForClients(_settings, EndPoint.Port);

    /// <summary>
    /// Completes with the reason if the server has to stop by itself, for instance because its disk has failed. It then
    /// serves nobody, and you should dispose it. Otherwise it never completes.
    /// </summary>
    public Task<Exception> Failure { get; }

    internal RunningSilo Silo => _silo;

    /// <summary>Starts a server and waits until it serves. A member waits for a quorum.</summary>
    /// <param name="options">Its options; null for a server alone, in memory, on a free port of the loopback.</param>
    /// <param name="cancellationToken">Gives up and ends the server.</param>
    /// <exception cref="CoordServerException">It cannot start, because of a setting, its port or its data.</exception>
    public static Task<CoordServer> StartAsync(
        CoordServerOptions? options = null, CancellationToken cancellationToken = default) =>
        StartAsync(options ?? new(), disk: null, cancellationToken);

    /// <inheritdoc cref="StartAsync(CoordServerOptions, CancellationToken)"/>
    public static Task<CoordServer> StartAsync(CancellationToken cancellationToken) =>
        StartAsync(null, cancellationToken);

    /// <summary>Ends the server. A leader names its successor first.</summary>
    public async ValueTask DisposeAsync()
    {
        await _disposal.Value.ConfigureAwait(false);
        await _loggers.FlushAsync().ConfigureAwait(false);
    }

    internal static async Task<CoordServer> StartAsync(
        CoordServerOptions options, MemoryDisk? disk, CancellationToken cancellationToken)
    {
        var queued = new QueuedLoggers(options.LoggerFactory ?? NullLoggerFactory.Instance);
        CoordServer server;
        try
        {
            CoordSettings settings = options.ToSettings();
            if (Hosts.Choose(settings) != Hosts.Standalone)
            {
                throw new StartupException(
                    "CoordServer has no Orleans host. Set Members to make a group, or call AddCoord on a silo.");
            }

            server = Open(options, settings, disk, queued);
        }
        catch (Exception e) when (e is StartupException or StorageException or FeatureLevelException
            or ArgumentException)
        {
            await queued.FlushAsync().ConfigureAwait(false);
            throw new CoordServerException(e.Message, e);
        }

        try
        {
            await server._silo.ServeAsync(cancellationToken).ConfigureAwait(false);
            // After a failure, clients and members turn to the others at once, instead of waiting for answers.
            _ = server.Failure.ContinueWith(_ => server._disposal.Value, TaskScheduler.Default);
            return server;
        }
        catch (StartupException e)
        {
            await server.DisposeAsync().ConfigureAwait(false);
            throw new CoordServerException(e.Message, e);
        }
        catch
        {
            await server.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    internal static ReplicaStorage StorageOf(string? dataDirectory, MemoryDisk? disk)
    {
        if (dataDirectory is null)
        {
            return new ReplicaStorage(disk ?? new MemoryDisk(), "/coord");
        }

        return new ReplicaStorage(new NativeDisk(), Path.GetFullPath(dataDirectory));
    }

    private static CoordServer Open(
        CoordServerOptions options, CoordSettings settings, MemoryDisk? disk, QueuedLoggers queued)
    {
        if (settings.Members.Length > 0 && options.TimeProvider != TimeProvider.System)
        {
            throw new StartupException(
                "A member of an ensemble uses the system's clock. Do not set TimeProvider, or start a single server.");
        }

        var loggers = new CalmLoggers(queued, TimeProvider.System);
        ILogger log = loggers.CreateLogger("Orleans.Coord.Silo");
        var host = new StandaloneHost(settings, loggers);
        StartWarnings.OfPorts(log, settings, host);
        RunningSilo silo = RunningSilo.Open(
            settings, host, loggers, StorageOf(options.Folder, disk),
            new SiloEnvironment { IsEmbedded = true, Time = options.TimeProvider });
        StartWarnings.OfData(log, settings, silo);
        return new CoordServer(silo, settings, queued);
    }

    private async Task<Exception> FailAsync()
    {
        Exception failure = await _silo.Failure.ConfigureAwait(false);
        SiloLog.Fails(_loggers.CreateLogger("Orleans.Coord.Silo"), failure.Message);
        return failure is StorageException ? new CoordServerException(failure.Message, failure) : failure;
    }
}
