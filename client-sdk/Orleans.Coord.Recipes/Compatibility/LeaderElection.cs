using System.ComponentModel;

namespace Orleans.Coord.Recipes;

/// <summary>The former name of <see cref="CoordElection"/>.</summary>
[Obsolete("Use CoordElection."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaderElection(
    CoordClient client, string path, string candidate, LockLayout layout = LockLayout.Kazoo)
{
    private readonly CoordElection _election = new(client, path, candidate, layout);

    public string Path => _election.Path;

    public Task<CoordHandle> CampaignAsync(TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        _election.CampaignAsync(timeout, cancellation);

    public Task<LockContender?> GetLeaderAsync(CancellationToken cancellation = default) =>
        _election.GetLeaderAsync(cancellation);

    public Task RunAsync(Func<CoordHandle, CancellationToken, Task> lead, CancellationToken cancellation = default) =>
        _election.RunAsync(lead, cancellation);

    public Task<CoordHandle?> TryCampaignAsync(TimeSpan timeout = default, CancellationToken cancellation = default) =>
        _election.TryCampaignAsync(timeout, cancellation);

    public IAsyncEnumerable<LockContender?> WatchLeaderAsync(CancellationToken cancellation = default) =>
        _election.WatchLeaderAsync(cancellation);
}
