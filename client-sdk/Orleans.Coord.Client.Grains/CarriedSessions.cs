using System.Collections.Concurrent;

namespace Orleans.Coord.Client.Grains;

/// <summary>
/// The sessions that run through one silo or Orleans client. They must be closed before that stops. The host disposes
/// its services only afterwards, so their locks would stay for a whole time-out.
/// </summary>
internal sealed class CarriedSessions : ILifecycleParticipant<IClusterClientLifecycle>
{
    // A link to a frozen silo takes longer, and so does that of a client which the application has made itself.
    private static readonly TimeSpan LongestLinkEnd = TimeSpan.FromSeconds(1);

    private readonly ConcurrentBag<Func<bool, Task>> _leaves = [];
    private readonly ConcurrentDictionary<Task, bool> _links = [];

    /// <summary>Adds the <see cref="CoordDataSource.LeaveAsync"/> of a data source, or of several.</summary>
    public void Add(Func<bool, Task> leave) => _leaves.Add(leave);

    /// <summary>Makes the end wait for a link's last calls. Orleans logs an error for a late one.</summary>
    public void Track(Task link)
    {
        _links[link] = true;
        _ = link.ContinueWith(ended => _links.TryRemove(ended, out _), TaskScheduler.Default);
    }

    /// <summary>Tells the remaining holders, and then closes their sessions.</summary>
    /// <param name="outOfTime">
    /// The token of the host's stop. If it is cancelled, some work has not ended, and the sessions are left to expire.
    /// </param>
    public async Task EndAsync(CancellationToken outOfTime)
    {
        bool hasWorkEnded = !outOfTime.IsCancellationRequested;
        await Task.WhenAll(_leaves.Select(leave => leave(hasWorkEnded))).ConfigureAwait(false);
        await Task.WhenAll(_links.Keys).WaitAsync(LongestLinkEnd, outOfTime)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Ends the sessions after the grains and the application's stages, while calls still work.</summary>
    public void EndWith(ILifecycleObservable lifecycle) => lifecycle.Subscribe(
        nameof(CarriedSessions), ServiceLifecycleStage.AfterRuntimeGrainServices, static _ => Task.CompletedTask,
        EndAsync);

    public void Participate(IClusterClientLifecycle observer) => EndWith(observer);
}
