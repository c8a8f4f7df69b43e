using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Ties all jobs of a host to its life. It checks their names during the start, and runs them once the application has
/// started, because a start that fails must not use up an occurrence.
/// </summary>
[SuppressMessage("Usage", "CA2213", Justification = "The sources have no timer, and runs may outlive this service")]
internal sealed class JobService : BackgroundService, IHostedLifecycleService
{
    // A host must also start while the servers are away.
    private static readonly TimeSpan LongestStart = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _checked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly HostStop _hostStop = new();
    private readonly IHostApplicationLifetime _lifetime;
    private readonly List<WorkPlanner> _planners = [];
    private Task _tooLate = Task.CompletedTask;
    private int _unchecked;

    /// <exception cref="OptionsValidationException">A job is not valid.</exception>
    public JobService(IServiceProvider services)
    {
        _lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        var host = new JobHost(services, _stopping.Token, _stopped.Token);
        foreach (IGrouping<string?, AddedJob> added in
            services.GetServices<AddedJob>().GroupBy(static job => job.Options.ClientKey))
        {
            CoordDataSource source = added.First().SourceIn(services);
            Dictionary<string, HostedJob> jobs = [];
            WorkPlanner planner = host.PlannerOf(source, added.Select(job => new WorkKind(
                job.Name, job.Cron is null ? JobState.KeysOf(job.Name) : null,
                plan => jobs[job.Name].Runner.Follow(plan))));
            foreach (AddedJob job in added)
            {
                if (!jobs.TryAdd(job.Name, new(job, source, planner, host)))
                {
                    throw job.Invalid("Another job of this application has the same name");
                }
            }

            _planners.Add(planner);
            Jobs = [.. Jobs, .. jobs.Values];
        }

        _unchecked = Jobs.Count;
    }

    public IReadOnlyList<HostedJob> Jobs { get; } = [];

    public Task StartingAsync(CancellationToken cancellationToken) => _hostStop.StartingAsync(cancellationToken);

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _tooLate = Task.Delay(LongestStart, cancellationToken);
        return base.StartAsync(cancellationToken);
    }

    // The session may run through a silo that starts after this service, so only now can the start wait for it.
    public async Task StartedAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAny(_checked.Task, _tooLate).ConfigureAwait(false);
        _checked.TrySetResult();
        await _checked.Task.ConfigureAwait(false);
    }

    public Task StoppingAsync(CancellationToken cancellationToken) =>
        _hostStop.StoppingAsync(ExecuteTask, cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using CancellationTokenRegistration started = _lifetime.ApplicationStarted.Register(_started.SetResult);
        using CancellationTokenRegistration stopping = _hostStop.Link(_stopping);

        // The host has stopped waiting, or is disposed. No grace is left.
        using CancellationTokenRegistration stopped =
            stoppingToken.Register(() => _ = TokenThreads.CancelAsync(_stopping, _stopped));
        await Task.WhenAll([
            .. Jobs.Select(job => UntilStopAsync(RunAsync(job))),
            .. Jobs.Select(job => UntilStopAsync(AfterStartAsync(stop => JobTelemetry.ReportAsync(job, stop)))),
            .. _planners.Select(planner => UntilStopAsync(AfterStartAsync(planner.RunAsync))),
        ]).ConfigureAwait(false);
    }

    // An error stops the other jobs too, and then ends this service, which stops the host.
    private async Task UntilStopAsync(Task part)
    {
        try
        {
            await part.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The host stops.
        }
        catch
        {
            _ = TokenThreads.CancelAsync(_stopping);
            throw;
        }
    }

    private async Task RunAsync(HostedJob job)
    {
        try
        {
            await job.ClaimNameAsync().ConfigureAwait(false);
        }
        catch (OptionsValidationException e) when (_checked.TrySetException(e))
        {
            // The host's start fails with it.
            return;
        }

        if (Interlocked.Decrement(ref _unchecked) == 0)
        {
            _checked.TrySetResult();
        }

        await AfterStartAsync(job.Runner.RunAsync).ConfigureAwait(false);
    }

    private async Task AfterStartAsync(Func<CancellationToken, Task> run)
    {
        await _started.Task.WaitAsync(_stopping.Token).ConfigureAwait(false);
        await run(_stopping.Token).ConfigureAwait(false);
    }
}
