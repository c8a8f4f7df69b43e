using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Shows and steers the jobs of all processes that share a tree. An application that has a client or a job can inject
/// it. Safe for concurrent use.
/// </summary>
/// <param name="source">Provides the sessions.</param>
public sealed class CoordJobs(CoordDataSource source)
{
    internal DateTimeOffset Now => source.TimeProvider.GetUtcNow();

    /// <summary>Reads all jobs, sorted by name.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<CoordJobStatus>> ListAsync(CancellationToken cancellationToken = default)
    {
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        ZnodeChildren? jobs = await client
            .TryGetChildrenAsync(JobState.Parent, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
        CoordJobStatus?[] found = await Task.WhenAll(
            (jobs?.Names ?? []).Order(StringComparer.Ordinal).Select(GetIfJobAsync)).ConfigureAwait(false);
        return [.. found.OfType<CoordJobStatus>()];

        async Task<CoordJobStatus?> GetIfJobAsync(string name)
        {
            try
            {
                return await GetAsync(name, cancellationToken).ConfigureAwait(false);
            }
            catch (FormatException)
            {
                return null;
            }
        }
    }

    /// <summary>Reads a job; null if no host has had it yet.</summary>
    /// <param name="name">The name of its class, or its <see cref="CoordJobOptions.Name"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="FormatException">Its znode holds something else.</exception>
    public async Task<CoordJobStatus?> GetAsync(string name, CancellationToken cancellationToken = default)
    {
        string path = PathOf(name);
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        ZnodeData? node =
            await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
        if (JobState.Parse(node, path) is not { } state)
        {
            return null;
        }

        Stat? runners = await client.ExistsAsync($"{path}/{JobState.Runners}", cancellationToken).ConfigureAwait(false);
        return new(name, state, runners?.NumChildren ?? 0, Now);
    }

    /// <summary>
    /// Pauses a job until it is resumed, also across restarts and deployments. A run that is under way goes on. No
    /// further one begins, except by <see cref="RunNowAsync"/>.
    /// </summary>
    /// <param name="name">The name of its class, or its <see cref="CoordJobOptions.Name"/>.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was paused already.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    /// <exception cref="NotSupportedException">It is running on a host of a release that cannot pause.</exception>
    public Task<bool> PauseAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(name, JobAction.Pause, cancellationToken);

    /// <summary>
    /// Ends a pause. <see cref="CoordJobOptions.Missed"/> decides about the occurrences that passed meanwhile.
    /// </summary>
    /// <param name="name">The name of its class, or its <see cref="CoordJobOptions.Name"/>.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was not paused.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    public Task<bool> ResumeAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(name, JobAction.Resume, cancellationToken);

    /// <summary>
    /// Asks for one run, also of a paused job, and does not wait for it. The run has the job's retries and time-out,
    /// and leaves the schedule alone. If an occurrence waits for its next attempt, that attempt is the run.
    /// </summary>
    /// <param name="name">The name of its class, or its <see cref="CoordJobOptions.Name"/>.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if a run is under way, or somebody has asked for one already. No further run follows.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    /// <exception cref="NotSupportedException">The job's runner is of a release that cannot do this.</exception>
    public Task<bool> RunNowAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(name, JobAction.Run, cancellationToken);

    // The job that is to be paused may be what fills the tree.
    internal static CoordClient WithReserve(CoordClient client, string path) =>
        client.UsingReserve(ReserveLevel.Cluster, path);

    private static string PathOf(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return JobSchedule.IsName(name)
            ? $"{JobState.Parent}/{name}"
            : throw new ArgumentException($"'{name}' is not the name of a job", nameof(name));
    }

    private async Task<bool> OrderAsync(string name, JobAction action, CancellationToken cancellationToken)
    {
        string path = PathOf(name);
        var order = new JobOrder(JobRunner.Runner, Now);
        CoordClient client = WithReserve(await source.GetAsync(cancellationToken).ConfigureAwait(false), path);
        while (true)
        {
            ZnodeData? node =
                await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
            JobState state = JobState.Parse(node, path) ?? throw new KeyNotFoundException($"There is no job '{name}'");
            if (state.Obey(action, order) is not { } next)
            {
                return false;
            }

            CoordResult<Stat> written = await client
                .TrySetUnchangedAsync(path, next.ToBytes(), node!.Stat, cancellationToken).ConfigureAwait(false);
            if (written.Succeeded)
            {
                return true;
            }
        }
    }
}
