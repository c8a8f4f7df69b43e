using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// The log in a store: this silo's <see cref="OwnerSilo"/>, and ports that lead to whichever silo owns the log.
/// </summary>
/// <param name="description">What the silo is.</param>
/// <param name="orleans">Has the store, and reaches the other silos.</param>
/// <param name="loggers">For the ports.</param>
internal sealed partial class StoreLog(SiloDescription description, SiloOrleans orleans, ILoggerFactory loggers)
    : ILogPlace, IMovingReplica
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Only the program has one, for its pid and its admin token.
    private readonly string? _folder =
        description.Environment.IsEmbedded ? null : Path.GetFullPath(description.Settings.DataDirectory);

    // The first answer of an owner, to whichever silo of this process it comes.
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private volatile OwnerSilo? _silo;
    private volatile Task _running = Task.CompletedTask;
    private Task? _closing;

    public RunningSilo? Replica => _silo?.Serving;

    public GatewayServer? Gateway { get; private set; }

    public Task<Exception> Failure => _failure.Task;

    GatewayServer? IMovingReplica.Here => Replica?.Gateway;

    string IMovingReplica.Elsewhere =>
        Trouble ?? $"The silo at {_silo!.Route.Owner?.Endpoint.Address} owns the log. Ask at its admin port";

    private string? Trouble => orleans.IsInCluster != false && _silo is { } silo
        ? silo.Trouble
        : "This silo has not joined its Orleans cluster yet.";

    public Task OpenAsync()
    {
        if (_folder is not null)
        {
            StoreMark.Write(_folder);
        }

        orleans.WhileJoined = TakePartAsync;
        Gateway = !description.Environment.HasGateway ? null : SiloGateway.CreateCarrier(
            description.Settings, new OwnerCarrier(() => _silo!), this,
            AdminAuthority.Of(description.Settings, _folder, () => Replica?.Replica), description.Environment, loggers);
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancelled)
    {
        Pid?.Write();
        // An application's silo takes part in the log even if its ports are taken, so they open later.
        return _folder is null ? Task.CompletedTask : SiloGateway.BindAsync(Gateway!.StartAdminAsync(cancelled));
    }

    public async Task<(long Zxid, int Znodes)?> ServeAsync(CancellationToken cancelled)
    {
        await orleans.Started.WaitAsync(cancelled);
        await SiloGateway.BindAsync(Gateway?.StartAsync(cancelled) ?? Task.CompletedTask);
        try
        {
            await await Task.WhenAny(_answered.Task, Failure).WaitAsync(cancelled);
        }
        catch (CoordServerException e)
        {
            throw new StartupException(e.Message, e.InnerException ?? e);
        }

        return Failure.IsCompleted ? throw new StartupException((await Failure).Message, await Failure) : null;
    }

    public Task CloseClientsAsync() => _closing ??= CloseOnceAsync();

    public async ValueTask DisposeAsync()
    {
        await CloseClientsAsync();
        Pid?.Delete();
    }

    // What the probes and the metrics say while another silo owns the log.
    ValueTask<ServerStatistics?> IServerReport.ReadAsync(ReportParts parts, CancellationToken cancellationToken)
    {
        string? trouble = Trouble;
        return new(new ServerStatistics
        {
            Mode = "observer",
            IsServing = trouble is null,
            WhyNotReady = trouble,
            Figures = [.. ReplicaFigures.OfCluster(orleans.IsInCluster)],
        });
    }

    ValueTask<bool> IServerReport.EndSessionAsync(long sessionId, CancellationToken cancellationToken) => new(false);

    private PidFile? Pid => _folder is null ? null : new(_folder);

    private Task TakePartAsync(IServiceProvider services, CancellationToken dropped)
    {
        OwnerSilo silo = _silo = services.GetRequiredService<OwnerSilo>();
        _ = silo.Answered.ContinueWith(
            _answered.TrySetFromTask, CancellationToken.None, TaskContinuationOptions.NotOnCanceled,
            TaskScheduler.Default);
        return _running = RunAsync(silo, services, dropped);
    }

    private async Task RunAsync(OwnerSilo silo, IServiceProvider services, CancellationToken dropped)
    {
        var store = services.GetRequiredService<ApplicationStore>();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, dropped);
        Task running = Task.Run(() => silo.RunAsync(store, end.Token), CancellationToken.None);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running.Exception?.InnerException is not { } failure)
        {
            return;
        }

        if (!description.IsGuest)
        {
            _failure.TrySetResult(failure);
            return;
        }

        // Nobody restarts a healthy web server, so a guest has to begin anew by itself.
        BeginsAnew(loggers.CreateLogger(OwnerLog.Category), failure);
        await Task.Delay(_pause, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!end.IsCancellationRequested)
        {
            services.GetRequiredService<OrleansEnd>().Drop("It could no longer follow the log's owner.");
        }
    }

    private async Task CloseOnceAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _answered.TrySetCanceled(CancellationToken.None);
        await (Gateway?.DisposeAsync() ?? default);
    }

    [LoggerMessage(
        1307, LogLevel.Error,
        "This silo has stopped following the log's owner, and joins the others anew. Please report this with the "
        + "exception")]
    private static partial void BeginsAnew(ILogger logger, Exception error);
}
