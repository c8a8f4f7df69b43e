using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Tells all leader services, jobs and singletons of a host together that it stops. The host itself tells one service
/// after the other, so one that is slow to end would delay the hand-over of the rest.
/// </summary>
internal sealed class HostStop
{
    // One entry for each host. A leader service gives us no access to the host's services, but a host starts all of
    // them with the same token. The token's wait handle stands for it, because a key must be an object.
    private static readonly ConditionalWeakTable<WaitHandle, Shared> Hosts = new();

    private Shared? _all;

    /// <summary>What the host's work shares; null without a host, or with a data source made by hand.</summary>
    public WorkHost? Work => _all?.Work;

    /// <summary>The host's leader services. All have joined before any service's <c>StartAsync</c>.</summary>
    public IEnumerable<LeaderStatus> Leaders => _all?.Leaders ?? [];

    /// <summary>Joins the other services that are started with this token.</summary>
    public void Join(CancellationToken starting, WorkHost? work = null, LeaderStatus? leader = null)
    {
        _all = starting.CanBeCanceled ? Hosts.GetOrCreateValue(starting.WaitHandle) : new();
        if (work is not null)
        {
            _all.Work = work;
        }

        if (leader is not null)
        {
            _all.Leaders.Enqueue(leader);
        }
    }

    /// <summary>Cancels a service's source at the stop. A callback that blocks there delays no other service.</summary>
    public CancellationTokenRegistration Link(CancellationTokenSource stop) =>
        _all?.Stop.Token.Register(() => _ = TokenThreads.CancelAsync(stop)) ?? default;

    /// <summary>Tells all services, and then waits for the work of this one.</summary>
    public async Task StoppingAsync(Task? work, CancellationToken cancellationToken)
    {
        if (_all is { } all)
        {
            await TokenThreads.CancelAsync(all.Stop).ConfigureAwait(false);
            await (work ?? Task.CompletedTask).WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [SuppressMessage("Design", "CA1001", Justification = "The source has no timer")]
    private sealed class Shared
    {
        public CancellationTokenSource Stop { get; } = new();

        public ConcurrentQueue<LeaderStatus> Leaders { get; } = new();

        public WorkHost? Work { get; set; }
    }
}
