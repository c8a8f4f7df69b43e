using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Tells all leader services and jobs of a host together that it stops. The host itself tells one service after the
/// other, so one that is slow to end would delay the hand-over of the rest.
/// </summary>
internal sealed class HostStop
{
    // One source for each host. A leader service gives us no access to the host's services, but a host starts all of
    // them with the same token. The token's wait handle stands for it, because a key must be an object.
    private static readonly ConditionalWeakTable<WaitHandle, CancellationTokenSource> Hosts = new();

    private CancellationTokenSource? _all;

    /// <summary>Joins the other services that are started with this token.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _all = cancellationToken.CanBeCanceled ? Hosts.GetOrCreateValue(cancellationToken.WaitHandle) : new();
        return Task.CompletedTask;
    }

    /// <summary>Cancels a service's source at the stop. A callback that blocks there delays no other service.</summary>
    public CancellationTokenRegistration Link(CancellationTokenSource stop) =>
        _all?.Token.Register(() => _ = TokenThreads.CancelAsync(stop)) ?? default;

    /// <summary>Tells all services, and then waits for the work of this one.</summary>
    public async Task StoppingAsync(Task? work, CancellationToken cancellationToken)
    {
        if (_all is { } all)
        {
            await TokenThreads.CancelAsync(all).ConfigureAwait(false);
            await (work ?? Task.CompletedTask).WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
