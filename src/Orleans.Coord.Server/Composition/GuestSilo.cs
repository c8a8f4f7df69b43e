using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Grains;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// A silo in an application's process, but in a host of its own. It starts at its first use or with the application,
/// whichever comes first, and stops after the application's services. It never ends the application.
/// </summary>
internal sealed partial class GuestSilo : IHostedLifecycleService, ISessionOwner, IAsyncDisposable, IDisposable
{
    // The web server starts after this service, so its first requests find an owner. If none comes, the host starts
    // all the same, so that its health check can say why.
    private static readonly TimeSpan _longestStart = TimeSpan.FromSeconds(30);

    // Without its database, Orleans would try for minutes to say that it leaves.
    private static readonly TimeSpan _longestStop = TimeSpan.FromSeconds(10);

    private readonly Func<ILoggerFactory, SiloDescription> _describe;
    private readonly QueuedLoggers _queued;
    private readonly GuestLoggers _loggers;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();
    private readonly CarriedSessions _sessions = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Lazy<Task> _end;
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<IPEndPoint?> _serving =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task<SiloComposition>? _start;

    /// <param name="describe">Says what the silo is. It may throw a <see cref="StartupException"/>.</param>
    /// <param name="services">The application's.</param>
    public GuestSilo(Func<ILoggerFactory, SiloDescription> describe, IServiceProvider services)
    {
        _describe = describe;
        _queued = new QueuedLoggers(services.GetRequiredService<ILoggerFactory>());
        _loggers = new GuestLoggers(new CalmLoggers(_queued, TimeProvider.System));
        _logger = _loggers.CreateLogger("Orleans.Coord.Silo");
        _end = new(EndAsync);
        View = new CoordSilo(_serving.Task, _failure.Task);
        IsReplaced = services.GetService<GuestReplacement>() is not null;
        if (IsReplaced)
        {
            _serving.SetResult(null);
        }
    }

    /// <summary>What the application sees of it.</summary>
    public CoordSilo View { get; }

    /// <summary>Whether a test server has taken its place. It never starts then.</summary>
    public bool IsReplaced { get; }

    /// <summary>Its database; null until it has started.</summary>
    public IClusterDatabase? Database => Running?.Description.Database;

    /// <summary>Its part in the log; null while it is not among the other replicas.</summary>
    public OwnerSilo? Owner => Running is { } silo && !_failure.Task.IsCompleted
        && OrleansOf(silo).Started is { IsCompletedSuccessfully: true } joined
            ? joined.Result.GetRequiredService<OwnerSilo>()
            : null;

    /// <summary>Why <see cref="Owner"/> is null.</summary>
    public string WhyAbsent =>
        _failure.Task.IsCompleted ? $"This process has no locks until it is restarted: {_failure.Task.Result.Message}"
        : Running is { } silo ? OrleansOf(silo).Refusal ?? "This process is joining the others again."
        : "This process has not joined the others yet.";

    private SiloComposition? Running =>
        Volatile.Read(ref _start) is { IsCompletedSuccessfully: true } start ? start.Result : null;

    /// <summary>Makes a data source whose sessions run through this silo, and end before it stops.</summary>
    public CoordDataSource NewSource(CoordClientOptions options)
    {
        if (!IsReplaced)
        {
            (options.GrainCallback, options.HasGuestSilo, options.Owner) = (ConnectAsync, true, this);
        }

        var source = new CoordDataSource(options);
        _sessions.Add(source.LeaveAsync);
        return source;
    }

    /// <summary>Reads the database's clock, which all replicas share. A test server has this process's.</summary>
    public async Task<DateTimeOffset> ReadClockAsync(CancellationToken cancelled) => IsReplaced
        ? DateTimeOffset.UtcNow
        : await (await StartedSiloAsync(cancelled)).Description.Database!.ReadClockAsync().WaitAsync(cancelled);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (IsReplaced || HostTool.IsRunning)
        {
            return;
        }

        await StartedSiloAsync(cancellationToken);
        await ((Task)_serving.Task).WaitAsync(_longestStart, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // All services have stopped by now, also those that were added before this one.
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await _sessions.EndAsync(cancellationToken);
        await _end.Value;
    }

    // A host whose start has failed is only disposed. It disposes the data source first, because that is younger.
    public ValueTask DisposeAsync() => new(_end.Value);

    public void Dispose() => _end.Value.GetAwaiter().GetResult();

    void ISessionOwner.Began(Session session)
    {
        Running?.Grains!.Memory.Session = session;
        Database?.NoteSession(session.SessionId);
    }

    private static OwnOrleans OrleansOf(SiloComposition silo) => (OwnOrleans)silo.Grains!;

    // Once the silo runs, this needs no thread of the pool.
    private async Task<Transport> ConnectAsync(string? name, CancellationToken cancelled)
    {
        OwnOrleans orleans;
        try
        {
            orleans = OrleansOf(await StartedSiloAsync(cancelled));
        }
        catch (CoordServerException e)
        {
            throw new NoSiloException(e.Message, e);
        }

        if (orleans.Refusal is { } refusal)
        {
            throw new IOException(refusal.TrimEnd('.'));
        }

        return await GrainConnection.ConnectAsync(await orleans.Started.WaitAsync(cancelled), name, cancelled);
    }

    // A start that has failed stays until somebody has seen why. The next use then tries again, because the application
    // may have created its database meanwhile.
    private async Task<SiloComposition> StartedSiloAsync(CancellationToken cancelled)
    {
        Task<SiloComposition> start;
        lock (_gate)
        {
            _stop.Token.ThrowIfCancellationRequested();
            start = _start ??= RunApart(OpenAsync);
        }

        try
        {
            return await start.WaitAsync(cancelled);
        }
        catch (CoordServerException)
        {
            _ = Interlocked.CompareExchange(ref _start, null, start);
            throw;
        }
    }

    // The silo outlives its first caller, so it must not inherit that one's trace, log scope or transaction. And a
    // test's or a tool's listener would take the silo's host for the application's.
    private static Task<T> RunApart<T>(Func<Task<T>> work)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(work);
        }
    }

    private async Task<SiloComposition> OpenAsync()
    {
        SiloDescription? description = null;
        SiloComposition? silo = null;
        try
        {
            description = _describe(_loggers);
            silo = await SiloComposition.OpenAsync(description, _loggers, cancelled: _stop.Token);
            Task<IServiceProvider> joined = silo.Grains!.Started;
            Task serving = silo.ServeAsync(_stop.Token);
            await Task.WhenAny(joined, serving);
            if (!joined.IsCompleted)
            {
                await serving;
            }

            SiloAddress self = (await joined).GetRequiredService<ILocalSiloDetails>().SiloAddress;
            Starts(_logger, description.Settings.ClusterId, description.Database!.Name, self.Endpoint);
            WatchAsync(silo, serving).Ignore();
            return silo;
        }
        catch (Exception e)
        {
            await CloseAsync(silo, description);
            _stop.Token.ThrowIfCancellationRequested();
            throw new CoordServerException(e.Message, e is StartupException { InnerException: { } cause } ? cause : e);
        }
    }

    private async Task WatchAsync(SiloComposition silo, Task serving)
    {
        try
        {
            await serving;
            await EndLeftSessionsAsync(silo).WaitAsync(_longestStop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _serving.TrySetResult(silo.Gateway?.EndPoint);
        }
        catch (StartupException e)
        {
            // The silo goes on all the same. It has logged what is wrong with the store.
            if (e.InnerException is BindException)
            {
                OwnerLog.NoPort(_logger, e);
            }

            _serving.TrySetException(new CoordServerException(e.Message, e.InnerException ?? e));
            _serving.Task.Ignore();
        }

        Exception failure = await silo.Failure.WaitAsync(_stop.Token);
        OwnerLog.Failed(_logger, failure);
        _failure.SetResult(failure);
    }

    // A debugger kills its program. The locks of that process would otherwise stay for a whole time-out.
    private static async Task EndLeftSessionsAsync(SiloComposition silo)
    {
        if (silo.Replica?.Replica.Pump is { } owner)
        {
            foreach (long session in silo.Description.Database!.TakeLeftSessions())
            {
                await owner.AskAsync(replica => replica.EndSession(session));
            }
        }
    }

    private async Task EndAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task<SiloComposition>? start;
        lock (_gate)
        {
            start = _start;
        }

        _serving.TrySetCanceled(CancellationToken.None);
        if (start is not null)
        {
            await Task.Run(() => CloseAsync(start)).WaitAsync(_longestStop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _queued.FlushAsync().ConfigureAwait(false);
    }

    // A start that fails has closed its own silo.
    private static async Task CloseAsync(Task<SiloComposition> start)
    {
        SiloComposition silo = await start;
        await CloseAsync(silo, silo.Description);
    }

    private static async Task CloseAsync(SiloComposition? silo, SiloDescription? description)
    {
        using (description?.Database as IDisposable)
        {
            await (silo?.DisposeAsync() ?? default);
        }
    }

    [LoggerMessage(
        1300, LogLevel.Information,
        "The processes of {Name} keep their data in the database {Database}. The others reach this one at {Endpoint}")]
    private static partial void Starts(ILogger logger, string name, string database, IPEndPoint endpoint);
}
