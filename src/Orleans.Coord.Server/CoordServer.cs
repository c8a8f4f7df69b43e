using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server;

/// <summary>
/// A server in this process, for any ZooKeeper client: alone, or one member of an ensemble. It has the same replica,
/// log and gateway as the silo program. Dispose it to end the server. Every acknowledged write is then in its data
/// directory, if it has one.
/// </summary>
public sealed class CoordServer : IAsyncDisposable
{
    private readonly SiloComposition _silo;
    private readonly QueuedLoggers _loggers;

    private CoordServer(SiloComposition silo, QueuedLoggers loggers)
    {
        (_silo, _loggers) = (silo, loggers);
        Failure = FailAsync();
    }

    /// <summary>Where clients connect.</summary>
    public IPEndPoint EndPoint => Silo.ClientEndPoint;

    /// <summary>The address for clients on this machine, <c>host:port</c>.</summary>
    public string ConnectionString => ListenAddress.ForClients(_silo.Description.Settings, EndPoint.Port);

    /// <summary>
    /// Completes with the reason if the server has to stop by itself, for instance because its disk has failed. It then
    /// serves nobody, and you should dispose it. Otherwise it never completes.
    /// </summary>
    public Task<Exception> Failure { get; }

    internal RunningSilo Silo => _silo.Root;

    /// <summary>Starts a server and waits until it serves. A member waits for a quorum.</summary>
    /// <param name="options">Its options, with a data directory or <see cref="CoordServerOptions.InMemory"/>.</param>
    /// <param name="cancellationToken">Gives up and ends the server.</param>
    /// <exception cref="CoordServerException">It cannot start, because of a setting, its port or its data.</exception>
    public static Task<CoordServer> StartAsync(
        CoordServerOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return StartAsync(options, disk: null, cancellationToken);
    }

    /// <summary>Ends the server. A leader names its successor first.</summary>
    public async ValueTask DisposeAsync()
    {
        await _silo.DisposeAsync().ConfigureAwait(false);
        await _loggers.FlushAsync().ConfigureAwait(false);
    }

    internal static async Task<CoordServer> StartAsync(
        CoordServerOptions options, MemoryDisk? disk, CancellationToken cancellationToken)
    {
        var queued = new QueuedLoggers(options.LoggerFactory ?? NullLoggerFactory.Instance);
        CoordServer? server = null;
        try
        {
            SiloComposition silo = await SiloComposition.OpenAsync(
                options.Describe(disk), new CalmLoggers(queued, TimeProvider.System), cancelled: cancellationToken)
                .ConfigureAwait(false);
            server = new CoordServer(silo, queued);
            await silo.ServeAsync(cancellationToken).ConfigureAwait(false);
            // After a failure, clients and members turn to the others at once, instead of waiting for answers.
            _ = server.Failure.ContinueWith(_ => silo.DisposeAsync().AsTask(), TaskScheduler.Default);
            return server;
        }
        catch (Exception e)
        {
            await (server?.DisposeAsync().AsTask() ?? queued.FlushAsync()).ConfigureAwait(false);
            if (e is StartupException)
            {
                throw new CoordServerException(e.Message, e.InnerException ?? e);
            }

            throw;
        }
    }

    private async Task<Exception> FailAsync()
    {
        Exception failure = await _silo.Failure.ConfigureAwait(false);
        SiloLog.Fails(_loggers.CreateLogger("Orleans.Coord.Silo"), failure.Message);
        return failure is StorageException ? new CoordServerException(failure.Message, failure) : failure;
    }
}
