using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Opens, serves and stops a silo, however it was started. A silo has two parts, which its description chooses: the
/// place of its log, and its Orleans. This class calls them in the right order.
/// </summary>
internal sealed class SiloComposition : IAsyncDisposable
{
    private readonly ILogPlace _log;
    private readonly Lazy<Task> _disposal;
    private readonly Task<Exception> _orleansFailure;

    private SiloComposition(SiloDescription description, ILogPlace log, SiloOrleans? orleans)
    {
        (Description, _log, Grains) = (description, log, orleans);
        _orleansFailure = orleans?.Failure ?? new TaskCompletionSource<Exception>().Task;
        _disposal = new(DisposeOnceAsync);
    }

    /// <summary>What the silo is, with its id.</summary>
    public SiloDescription Description { get; }

    /// <summary>The Orleans in which its grains run; null if it has none.</summary>
    public SiloOrleans? Grains { get; }

    /// <inheritdoc cref="ILogPlace.Replica"/>
    public RunningSilo? Replica => _log.Replica;

    /// <summary>The replica of a silo with a disk, which always has one.</summary>
    public RunningSilo Root => Replica ?? throw new InvalidOperationException("Another silo owns the log.");

    /// <inheritdoc cref="ILogPlace.Gateway"/>
    public GatewayServer? Gateway => _log.Gateway;

    /// <summary>Completes with the reason if the log or Orleans has to stop by itself.</summary>
    public Task<Exception> Failure => field ??= Task.WhenAny(_log.Failure, _orleansFailure).Unwrap();

    /// <summary>Completes when Orleans has joined its cluster too. That can be long after the replica serves.</summary>
    public Task Started => Grains?.Started ?? Task.CompletedTask;

    /// <summary>Settles the silo's id, takes ownership of its data, and recovers the replica from them.</summary>
    /// <param name="wanted">What the silo is to be.</param>
    /// <param name="loggers">For all its parts.</param>
    /// <param name="application">The application's Orleans, if the silo is in one.</param>
    /// <param name="cancelled">Ends the waiting for a database or for other silos, now and later.</param>
    /// <exception cref="StartupException">A setting, a port or the data cannot be used.</exception>
    public static async Task<SiloComposition> OpenAsync(
        SiloDescription wanted, ILoggerFactory loggers, SiloOrleans? application = null,
        CancellationToken cancelled = default)
    {
        ILogger logger = loggers.CreateLogger("Orleans.Coord.Silo");
        SiloComposition? silo = null;
        try
        {
            SiloDescription description = await wanted.SettleAsync(logger, cancelled);
            SiloLog.Starts(logger, description.Title, description.PlaceOfData);
            StartWarnings.OfSettings(logger, description);
            (ILogPlace log, SiloOrleans? orleans) = description.NewParts(application, loggers, cancelled);
            silo = new SiloComposition(description, log, orleans);
            orleans?.Prepare(description);
            await log.OpenAsync();
            if (log.Replica is { } root)
            {
                orleans?.Publish(root);
            }

            return silo;
        }
        catch (Exception e)
        {
            await (silo?.DisposeAsync() ?? default);
            if (e is StorageException or FeatureLevelException or ArgumentException)
            {
                // The gateway's options check themselves, and their message begins with the setting.
                throw new StartupException((e is ArgumentException ? "Setting Coord:" : "") + e.Message, e);
            }

            throw;
        }
    }

    /// <summary>Opens the ports, starts Orleans, and returns when clients are served.</summary>
    /// <returns>The newest zxid and the number of znodes, if this silo keeps a tree of its own.</returns>
    /// <exception cref="StartupException">A port is not available, or a part has failed.</exception>
    /// <exception cref="OperationCanceledException">It was stopped before it could serve.</exception>
    public async Task<(long Zxid, int Znodes)?> ServeAsync(CancellationToken cancelled)
    {
        await _log.StartAsync(cancelled);
        Grains?.Start();
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        Task<(long Zxid, int Znodes)?> serving = _log.ServeAsync(attempt.Token);
        if (await Task.WhenAny(serving, _orleansFailure) == serving)
        {
            return await serving;
        }

        await attempt.CancelAsync();
        await ((Task)serving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Exception failure = await _orleansFailure;
        throw new StartupException(failure.Message, failure);
    }

    /// <inheritdoc cref="ILogPlace.CloseClientsAsync"/>
    public Task CloseClientsAsync() => _log.CloseClientsAsync();

    /// <summary>Closes the clients' connections, stops the silo's own Orleans, and releases the data.</summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    private async Task DisposeOnceAsync()
    {
        await _log.CloseClientsAsync();
        // Orleans says in the tree that it leaves, so the replica must still run.
        await (Grains?.StopAsync() ?? Task.CompletedTask);
        await _log.DisposeAsync();
    }
}
