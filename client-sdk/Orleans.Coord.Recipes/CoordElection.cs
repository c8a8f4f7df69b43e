using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Elects one leader among the candidates at a path. When the leader leaves, the next in line takes over. An election
/// is a lock at that path, so kazoo's elections and locks can take part.
/// </summary>
public sealed class CoordElection : ICoordElection
{
    private readonly Sessions _sessions;
    private readonly CoordLockOptions _options;
    private volatile Task<CreatedZnode>? _lastPlace;

    /// <summary>Prepares an election. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the candidates; created if it is missing.</param>
    /// <param name="candidate">This candidate's name, which others can read.</param>
    /// <param name="layout">How the election names its znodes.</param>
    public CoordElection(
        ICoordClient client, string path, string candidate, LockLayout layout = LockLayout.Kazoo)
        : this(new Sessions(client), path, candidate, layout)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the candidates; created if it is missing.</param>
    /// <param name="candidate">This candidate's name, which others can read.</param>
    /// <param name="layout">How the election names its znodes.</param>
    public CoordElection(
        CoordDataSource source, string path, string candidate, LockLayout layout = LockLayout.Kazoo)
        : this(new Sessions(source), path, candidate, layout)
    {
    }

    private CoordElection(Sessions sessions, string path, string candidate, LockLayout layout)
    {
        Path = Paths.Checked(path);
        ArgumentNullException.ThrowIfNull(candidate);
        _sessions = sessions;
        _options = CoordLockOptions.ForCandidate(candidate, layout) with
        {
            AsksForPlace = place => _lastPlace = place,
            HasPlace = () => HasPlace?.Invoke(),
            NameNote = Jute.ContenderName.ElectionNote,
        };
    }

    /// <summary>The znode whose children are the candidates.</summary>
    public string Path { get; }

    /// <inheritdoc cref="CoordLockOptions.HasPlace"/>
    internal Action? HasPlace { get; init; }

    /// <summary>Stands for election and waits until elected. Disposing the handle resigns.</summary>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, and withdraws the candidacy.</param>
    /// <exception cref="TimeoutException">This candidate was not elected in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle> CampaignAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryCampaignAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Path);

    /// <inheritdoc cref="CampaignAsync(TimeSpan?, CancellationToken)"/>
    public Task<CoordHandle> CampaignAsync(CancellationToken cancellationToken) =>
        CampaignAsync(null, cancellationToken);

    /// <summary>Stands for election. Returns null if this candidate is not elected in time.</summary>
    /// <param name="timeout">How long to wait; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, and withdraws the candidacy.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle?> TryCampaignAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        WaitingLine.TryHoldAsync(_sessions, Path, _options, LockPart.Leader, timeout, cancellationToken);

    /// <summary>One attempt of <see cref="TryCampaignAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordHandle?> TryCampaignAsync(CancellationToken cancellationToken) =>
        TryCampaignAsync(TimeSpan.Zero, cancellationToken);

    /// <summary>Waits until elected, leads for one term and resigns.</summary>
    /// <param name="lead">
    /// What to do as leader. Its token is cancelled when the leadership is lost or the caller gives up. It runs on the
    /// caller's synchronization context or task scheduler.
    /// </param>
    /// <param name="cancellationToken">Cancels the call, before or during the term.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public async Task RunAsync(
        Func<CoordHandle, CancellationToken, Task> lead, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(lead);
        var leadership = (HeldZnode)await CampaignAsync(null, cancellationToken).ConfigureAwait(true);
        await leadership.ReleaseAfterAsync(leadership.WorkAsync(lead, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Reads the leader's identifier; null if there is no leader.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<LockContender?> GetLeaderAsync(CancellationToken cancellationToken = default) =>
        _sessions.RunAsync(Path, GetLeaderAsync, cancellationToken);

    /// <summary>
    /// Streams the leader (null if there is none): first the current one, then each new one. A slow consumer may miss
    /// leaders in between, but always gets the last one. This watches only the leader's znode, so other candidates that
    /// come and go wake nobody.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public IAsyncEnumerable<LockContender?> WatchLeaderAsync(CancellationToken cancellationToken = default) =>
        _sessions.StreamAsync(client => WatchLeaderAsync(client, cancellationToken), cancellationToken);

    /// <summary>
    /// Like <see cref="RunAsync"/>, for a host that stops. A cancelled candidate leaves in the background, and this
    /// waits for that. If its silo stopped first, its place would block the others until the session's time-out.
    /// </summary>
    internal async Task RunOrWithdrawAsync(
        ICoordClient client, Func<CoordHandle, CancellationToken, Task> lead, CancellationToken cancellationToken)
    {
        bool wasElected = false;
        try
        {
            await RunAsync(LeadAsync, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!wasElected && _lastPlace is { } place)
        {
            await LeaveAsync(place).WaitAsync(_sessions.Options.CloseTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        Task LeadAsync(CoordHandle leadership, CancellationToken lost)
        {
            wasElected = true;
            return lead(leadership, lost);
        }

        async Task LeaveAsync(Task<CreatedZnode> place) => await new WaitingLine(client, Path, _options)
            .LeaveAsync(await place.ConfigureAwait(false)).ConfigureAwait(false);
    }

    private async Task<LockContender?> GetLeaderAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            List<string> names = await new WaitingLine(client, Path, _options)
                .ListNamesAsync(cancellationToken).ConfigureAwait(false);
            if (names.Count == 0)
            {
                return null;
            }

            string first = Paths.Join(Path, names[0]);
            if (await client.ReadAsync(first, cancellationToken).ConfigureAwait(false) is { } node)
            {
                return WaitingLine.Describe(node);
            }
        }
    }

    private async IAsyncEnumerable<LockContender?> WatchLeaderAsync(
        ICoordClient client, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        bool first = true;
        LockContender? last = null;
        while (true)
        {
            (LockContender? leader, Task changed) = await ReadAndWatchAsync(client, cancellationToken)
                .ConfigureAwait(false);
            if (first || leader != last)
            {
                yield return leader;
            }

            first = false;
            last = leader;
            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<(LockContender? Leader, Task Changed)> ReadAndWatchAsync(
        ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            List<string> names = await new WaitingLine(client, Path, _options)
                .ListNamesAsync(cancellationToken).ConfigureAwait(false);
            if (names.Count > 0)
            {
                string path = Paths.Join(Path, names[0]);
                Watched<ZnodeData>? node =
                    await client.ReadAndWatchAsync(path, cancellationToken).ConfigureAwait(false);
                if (node is { } leader)
                {
                    return (WaitingLine.Describe(leader.Value), leader.Changed);
                }

                continue;
            }

            Watched<ZnodeChildren?> children =
                await client.ListAndWatchAsync(Path, cancellationToken).ConfigureAwait(false);
            if (Contender.Order(children.Value?.Names ?? []).Count == 0)
            {
                return (null, children.Changed);
            }
        }
    }
}
