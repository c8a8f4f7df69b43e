using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Something that runs for as long as the application does.</summary>
/// <param name="RunAsync">Runs until the host stops.</param>
/// <param name="ClaimAsync">Gives its name to this application, or throws; null if it has no name.</param>
internal sealed record WorkPart(Func<Task> RunAsync, Func<Task>? ClaimAsync = null);

/// <summary>
/// Ties jobs or singletons to the life of their host. It checks their names during the start, and runs them once the
/// application has started, because a start that fails must not use up an occurrence.
/// </summary>
[SuppressMessage("Usage", "CA2213", Justification = "The sources have no timer, and runs may outlive this service")]
internal abstract class WorkService(IHostApplicationLifetime lifetime) : BackgroundService, IHostedLifecycleService
{
    /// <summary>How long the start waits for the servers. A host must also start while they are away.</summary>
    public static readonly TimeSpan LongestStart = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _checked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly HostStop _hostStop = new();
    private Task _tooLate = Task.CompletedTask;
    private int _unchecked;

    /// <summary>Cancelled when the host begins to stop.</summary>
    protected CancellationToken Stopping => _stopping.Token;

    /// <summary>Cancelled when the host no longer waits for its work.</summary>
    protected CancellationToken Stopped => _stopped.Token;

    protected List<WorkPart> Parts { get; } = [];

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hostStop.Join(cancellationToken);
        return Task.CompletedTask;
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        if (HostTool.IsRunning)
        {
            return Task.CompletedTask;
        }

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
        using CancellationTokenRegistration stopping = _hostStop.Link(_stopping);

        // The host has stopped waiting, or is disposed. No grace is left.
        using CancellationTokenRegistration stopped =
            stoppingToken.Register(() => _ = TokenThreads.CancelAsync(_stopping, _stopped));
        _unchecked = Parts.Count;
        await Task.WhenAll(Parts.Select(RunAsync)).ConfigureAwait(false);
    }

    private async Task RunAsync(WorkPart part)
    {
        try
        {
            await (part.ClaimAsync?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            if (Interlocked.Decrement(ref _unchecked) == 0)
            {
                _checked.TrySetResult();
            }

            await lifetime.WhenStartedAsync(Stopping).ConfigureAwait(false);
            await part.RunAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The host stops.
        }
        catch (Exception e) when (_checked.TrySetException(e))
        {
            // The host's start fails with it.
        }
        catch
        {
            // The other parts stop too. Then this service ends, which stops the host.
            _ = TokenThreads.CancelAsync(_stopping);
            throw;
        }
    }
}
