using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Shows and steers the jobs of all processes that share a tree, asks for runs, and schedules the keys of jobs by key.
/// An application that has a client can inject it. Safe for concurrent use.
/// </summary>
/// <param name="source">Provides the sessions.</param>
public sealed class CoordJobs(CoordDataSource source)
{
    private const int ReadsTogether = 500;

    // The jobs of this application. They can be scheduled and requested before its host has made their znodes.
    private AddedJob[] _ownJobs = [];

    private DateTimeOffset Now => source.TimeProvider.GetUtcNow();

    /// <summary>Reads all jobs without keys, sorted by name.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<CoordJobStatus>> ListAsync(CancellationToken cancellationToken = default)
    {
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        ZnodeChildren? jobs = await client
            .TryGetChildrenAsync(JobState.Parent, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
        return await ReadEachAsync(
            (jobs?.Names ?? []).Where(AddedJob.IsName).Order(StringComparer.Ordinal),
            name => GetAsync(name, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Reads all keys of a job, sorted.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<CoordJobStatus>> ListKeysAsync(
        string name, CancellationToken cancellationToken = default)
    {
        string folder = $"{PathOf(name)}/{JobState.Keys}";
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        IReadOnlyList<string> keys = await WorkKeys.ListAsync(client, folder, cancellationToken).ConfigureAwait(false);
        int hosts = await CountHostsAsync(client, name, cancellationToken).ConfigureAwait(false);
        List<KeyState> states = await ReadKeysAsync(client, name, keys, cancellationToken).ConfigureAwait(false);
        return JobLine.StatusesOf(name, states, hosts, Now);
    }

    /// <summary>Reads a job; null if no host has had it yet.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="FormatException">Its znode holds something else.</exception>
    public Task<CoordJobStatus?> GetAsync(string name, CancellationToken cancellationToken = default) =>
        ReadAsync(name, key: null, PathOf(name), cancellationToken);

    /// <summary>Reads one key of a job; null if it is not scheduled.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="FormatException">Its znode holds something else.</exception>
    public Task<CoordJobStatus?> GetAsync(string name, string key, CancellationToken cancellationToken = default) =>
        ReadAsync(name, key, PathOf(name, key), cancellationToken);

    /// <summary>
    /// Adds a key to a job of <c>AddCoordJobByKey</c>, or changes its schedule. A new schedule counts from now. An
    /// occurrence that was due stays due. The key keeps its history and its pause, and a run that is under way goes on.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">Any text of up to 1,000 bytes in UTF-8, such as a tenant's id.</param>
    /// <param name="schedule">A cron expression, as for <c>AddCoordJob</c>.</param>
    /// <param name="timeZone">The schedule's time zone, such as <c>Europe/Berlin</c>.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if the key had this schedule already. Nothing is written then.</returns>
    /// <exception cref="ArgumentException">The key, the schedule or the time zone is not valid.</exception>
    /// <exception cref="KeyNotFoundException">No host has had such a job by key yet.</exception>
    /// <exception cref="CoordException">The job has 10,000 keys, or the tree is full.</exception>
    public async Task<bool> ScheduleAsync(
        string name, string key, string schedule, string timeZone = "UTC",
        CancellationToken cancellationToken = default)
    {
        string path = PathOf(name, key);
        JobSchedule wanted = Parse(schedule, timeZone, out FormatException? refusal);
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        if (refusal is not null)
        {
            // An application may save all its schedules at each start, also one that an earlier release has accepted.
            ZnodeData? stored = await client.TryGetAsync(path, cancellationToken).ConfigureAwait(false);
            return JobState.Parse(stored, path) is { } same && wanted.IsThatOf(same) ? false : throw Invalid(refusal);
        }

        while (!await TryAddKeyAsync(client, name, key, NewKey(wanted), cancellationToken).ConfigureAwait(false))
        {
            if (await client.TryGetAsync(path, cancellationToken).ConfigureAwait(false) is not { } node)
            {
                continue;
            }

            JobState? old = JobState.Parse(node, path);
            JobState state = old is null ? NewKey(wanted) : wanted.WithSchedule(old, Now);
            if (state == old)
            {
                return false;
            }

            CoordResult<Stat> written = await client.UsingReserve(ReserveLevel.State, path)
                .TrySetUnchangedAsync(path, state.ToBytes(), node.Stat, cancellationToken).ConfigureAwait(false);
            if (written.Succeeded)
            {
                break;
            }
        }

        return true;
    }

    /// <summary>
    /// Asks for a run that begins after this call has, and does not wait for it. Requests share a first attempt that
    /// has not begun. One that comes during a run or its retries causes one more run. A pause holds it back.
    /// </summary>
    /// <param name="name">The job's name. The job may have a schedule too.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it shares the run of an earlier request.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    public Task<bool> RequestAsync(string name, CancellationToken cancellationToken = default) =>
        RequestAsync(name, key: null, PathOf(name), cancellationToken);

    /// <summary>
    /// Like <see cref="RequestAsync(string, CancellationToken)"/>, for one key of a job by key. A new key is added,
    /// without a schedule. It stays until it is removed.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="CoordException">The key is new, and the job has 10,000 keys, or the tree is full.</exception>
    public Task<bool> RequestAsync(string name, string key, CancellationToken cancellationToken = default) =>
        RequestAsync(name, key, PathOf(name, key), cancellationToken);

    /// <summary>
    /// Takes the records that a wrong clock has put into the future back to the present: that of the job, or those of
    /// all its keys. Occurrences that ran early then run again at their time. Call it where the clock is right.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Stops waiting. The writes may still happen.</param>
    /// <returns>How many records it has changed.</returns>
    public async Task<int> RewindAsync(string name, CancellationToken cancellationToken = default)
    {
        IReadOnlyList<CoordJobStatus> all = await GetAsync(name, cancellationToken).ConfigureAwait(false) is { } job
            ? [job]
            : await ListKeysAsync(name, cancellationToken).ConfigureAwait(false);
        int changed = 0;
        foreach (CoordJobStatus[] some in all.Where(static one => one.IsAhead).Chunk(ReadsTogether))
        {
            bool[] done = await Task.WhenAll(some.Select(
                one => OrderAsync(PathOf(one), JobAction.Rewind, seen: null, cancellationToken))).ConfigureAwait(false);
            changed += done.Count(static isDone => isDone);
        }

        return changed;
    }

    /// <summary>
    /// Removes a key with its history and its pause. A run that is under way is cancelled, and its guarded transactions
    /// are refused. If the key is added again, its next run waits for that one, and has a higher fencing token.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was not scheduled.</returns>
    public async Task<bool> RemoveAsync(string name, string key, CancellationToken cancellationToken = default)
    {
        string path = PathOf(name, key);
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        CoordResult deleted =
            await client.TryDeleteAsync(path, cancellationToken: cancellationToken).ConfigureAwait(false);
        return deleted.Code == CoordErrorCode.NotEmpty
            ? throw CoordException.For(deleted.Code, path)
            : deleted.Succeeded;
    }

    /// <summary>
    /// Pauses a job until it is resumed, also across restarts and deployments. A run that is under way goes on. No
    /// further one begins, except by hand.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was paused already.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    public Task<bool> PauseAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name), JobAction.Pause, seen: null, cancellationToken);

    /// <summary>Like <see cref="PauseAsync(string, CancellationToken)"/>, for one key.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> PauseAsync(string name, string key, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name, key), JobAction.Pause, seen: null, cancellationToken);

    /// <summary>
    /// Ends a pause. <see cref="CoordJobOptions.Missed"/> decides about the occurrences that passed meanwhile.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was not paused.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    public Task<bool> ResumeAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name), JobAction.Resume, seen: null, cancellationToken);

    /// <summary>Like <see cref="ResumeAsync(string, CancellationToken)"/>, for one key.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> ResumeAsync(string name, string key, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name, key), JobAction.Resume, seen: null, cancellationToken);

    /// <summary>Ends the pause that a status shows, and no later one. Returns false if that pause has ended.</summary>
    /// <param name="seen">The job or key, as the caller saw it.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> ResumeAsync(CoordJobStatus seen, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(seen), JobAction.Resume, seen.State.Seen, cancellationToken);

    /// <summary>
    /// Asks for one run, also of a paused job, and does not wait for it. The run has the job's retries and time-out,
    /// and leaves the schedule alone. If an occurrence waits for its next attempt, that attempt is the run.
    /// </summary>
    /// <param name="name">The job's name.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if a run is under way, or one that was asked for has not begun. No further run follows.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a job yet.</exception>
    public Task<bool> RunNowAsync(string name, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name), JobAction.Run, seen: null, cancellationToken);

    /// <summary>Like <see cref="RunNowAsync(string, CancellationToken)"/>, for one key.</summary>
    /// <param name="name">The job's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> RunNowAsync(string name, string key, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(name, key), JobAction.Run, seen: null, cancellationToken);

    /// <summary>
    /// Like <see cref="RunNowAsync(string, CancellationToken)"/>, but also returns false if somebody has asked for a
    /// run since the status was read, even if that run has ended. So two who saw the same cause one run.
    /// </summary>
    /// <param name="seen">The job or key, as the caller saw it.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> RunNowAsync(CoordJobStatus seen, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(seen), JobAction.Run, seen.State.Seen, cancellationToken);

    /// <summary>Withdraws the request for a run that a status shows. Returns false if it no longer waits.</summary>
    /// <param name="seen">The job or key, as the caller saw it.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> WithdrawAsync(CoordJobStatus seen, CancellationToken cancellationToken = default) =>
        OrderAsync(PathOf(seen), JobAction.Withdraw, seen.State.Seen, cancellationToken);

    internal static CoordJobs Of(CoordDataSource source, IServiceProvider services, string? clientKey) => new(source)
    {
        _ownJobs = [.. services.GetServices<AddedJob>().Where(job => job.Options.ClientKey == clientKey)],
    };

    // The job that is to be paused may be what fills the tree. Keys are many, so they leave a low disk's reserve alone.
    internal static CoordClient WithReserve(CoordClient client, string path) =>
        client.UsingReserve(JobState.IsKeyPath(path) ? ReserveLevel.State : ReserveLevel.Cluster, path);

    private static string PathOf(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return AddedJob.IsName(name)
            ? $"{JobState.Parent}/{name}"
            : throw new ArgumentException($"'{name}' is not the name of a job", nameof(name));
    }

    private static string PathOf(string name, string key) => JobState.PathOf(PathOf(name), key);

    private static string PathOf(CoordJobStatus seen)
    {
        ArgumentNullException.ThrowIfNull(seen);
        return seen.Key is null ? PathOf(seen.Name) : PathOf(seen.Name, seen.Key);
    }

    // With a refusal, the schedule is one that only a key that has it already may keep.
    private static JobSchedule Parse(string schedule, string timeZone, out FormatException? refusal)
    {
        ArgumentNullException.ThrowIfNull(schedule);
        try
        {
            refusal = null;
            return JobSchedule.Checked(schedule, timeZone, new());
        }
        catch (FormatException e)
        {
            refusal = e;
        }

        try
        {
            JobSchedule old = JobSchedule.Stored(schedule, timeZone, new());
            return JobSchedule.MisreadingOf(old.Text) is null ? throw Invalid(refusal) : old;
        }
        catch (FormatException)
        {
            throw Invalid(refusal);
        }
    }

    private static ArgumentException Invalid(FormatException refusal) =>
        new($"{refusal.Message.TrimEnd('.')}.", refusal);

    private static KeyNotFoundException NoJob(string path) => new(JobState.IsKeyPath(path)
        ? $"There is no such key: {path}"
        : $"There is no job at {path}. If it is a job by key, name a key.");

    // Leaves out znodes that hold something else.
    private static async Task<List<T>> ReadEachAsync<T>(IEnumerable<string> names, Func<string, Task<T?>> read)
        where T : class
    {
        List<T> all = [];
        foreach (string[] some in names.Chunk(ReadsTogether))
        {
            T?[] found = await Task.WhenAll(some.Select(TryReadAsync)).ConfigureAwait(false);
            all.AddRange(found.OfType<T>());
        }

        return all;

        async Task<T?> TryReadAsync(string name)
        {
            try
            {
                return await read(name).ConfigureAwait(false);
            }
            catch (FormatException)
            {
                return null;
            }
        }
    }

    private static Task<List<KeyState>> ReadKeysAsync(
        CoordClient client, string name, IEnumerable<string> keys, CancellationToken cancellationToken) =>
        ReadEachAsync(keys, async key =>
        {
            string path = PathOf(name, key);
            ZnodeData? node = await client.TryGetAsync(path, cancellationToken).ConfigureAwait(false);
            return JobState.Parse(node, path) is { } state ? new KeyState(key, state) : null;
        });

    private static async Task<int> CountHostsAsync(CoordClient client, string name, CancellationToken cancellationToken)
    {
        IReadOnlyList<GroupMember> hosts =
            await new CoordGroup(client, JobState.HostsPath).GetMembersAsync(cancellationToken).ConfigureAwait(false);
        return hosts.Count(host => WorkPlanner.NamesOf(host).Contains(name));
    }

    private JobState NewKey(JobSchedule schedule) => schedule.Adopt(state: null, Now) with { IsOfKey = true };

    // Returns false if the key is there, or if it had to create the job's folder first.
    private Task<bool> TryAddKeyAsync(
        CoordClient client, string name, string key, JobState state, CancellationToken cancellationToken)
    {
        return WorkKeys.AddAsync(client, JobState.KeysOf(name), key, TryCreateAsync, cancellationToken);

        async Task<bool> TryCreateAsync(CoordClient adding, string path)
        {
            CoordResult<CreatedZnode> created = await adding
                .TryCreateAsync(path, state.ToBytes(), cancellationToken: cancellationToken).ConfigureAwait(false);
            if (created.Code == CoordErrorCode.NoNode)
            {
                if (!Array.Exists(_ownJobs, job => job.IsKeyed && job.Name == name))
                {
                    throw new KeyNotFoundException(
                        $"There is no job by key '{name}'. Start a host that adds it with AddCoordJobByKey first.");
                }

                await client.EnsureAsync(JobState.KeysOf(name), cancellationToken).ConfigureAwait(false);
            }

            return created.Succeeded;
        }
    }

    private async Task<bool> RequestAsync(string name, string? key, string path, CancellationToken cancellationToken)
    {
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        while (true)
        {
            ZnodeData? node =
                await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);

            // The first host to have the job gives this state its schedule.
            JobState? old = JobState.Parse(node, path);
            JobState state = old ?? new("", "UTC", Now) { IsOfKey = key is not null };
            if (state.Obey(JobAction.Request, new(ThisProcess.Name, Now), seen: null) is not { } next)
            {
                return false;
            }

            if (old is null && key is null && !await HasFixedJobAsync(client, name, node, cancellationToken)
                .ConfigureAwait(false))
            {
                throw NoJob(path);
            }

            if (node is not null)
            {
                CoordResult<Stat> written = await WithReserve(client, path)
                    .TrySetUnchangedAsync(path, next.ToBytes(), node.Stat, cancellationToken).ConfigureAwait(false);
                if (written.Succeeded)
                {
                    return true;
                }
            }
            else if (key is not null
                && await TryAddKeyAsync(client, name, key, next, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }
    }

    // For a job without a state. It creates the znode of one that this application has.
    private async Task<bool> HasFixedJobAsync(
        CoordClient client, string name, ZnodeData? node, CancellationToken cancellationToken)
    {
        if (Array.Find(_ownJobs, job => job.Name == name) is not { } own)
        {
            return node is not null
                && await client.ExistsAsync(JobState.KeysOf(name), cancellationToken).ConfigureAwait(false) is null;
        }

        await WithReserve(client, PathOf(name)).EnsureAsync(PathOf(name), cancellationToken).ConfigureAwait(false);
        return !own.IsKeyed;
    }

    private async Task<CoordJobStatus?> ReadAsync(
        string name, string? key, string path, CancellationToken cancellationToken)
    {
        CoordClient client = await source.GetAsync(cancellationToken).ConfigureAwait(false);
        ZnodeData? node =
            await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
        if (JobState.Parse(node, path) is not { } state)
        {
            return null;
        }

        if (key is null)
        {
            Stat? runners =
                await client.ExistsAsync($"{path}/{JobState.Runners}", cancellationToken).ConfigureAwait(false);
            return new(name, state, runners?.NumChildren ?? 0, Now);
        }

        int hosts = await CountHostsAsync(client, name, cancellationToken).ConfigureAwait(false);
        var alone = new CoordJobStatus(name, state, hosts, Now, key);
        if (!alone.IsOverdue)
        {
            return alone;
        }

        // It may only be waiting for a place.
        IReadOnlyList<string> running = await WorkKeys
            .ListAsync(client, $"{PathOf(name)}/{JobState.Runs}", cancellationToken).ConfigureAwait(false);
        List<KeyState> others = await ReadKeysAsync(client, name, running, cancellationToken).ConfigureAwait(false);
        return new(name, state, hosts, Now, key, JobLine.Of(others, Now));
    }

    private async Task<bool> OrderAsync(
        string path, JobAction action, string? seen, CancellationToken cancellationToken)
    {
        var order = new JobOrder(ThisProcess.Name, Now);
        CoordClient client = WithReserve(await source.GetAsync(cancellationToken).ConfigureAwait(false), path);
        while (true)
        {
            ZnodeData? node =
                await client.TryGetAsync(path, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
            JobState state = JobState.Parse(node, path) ?? throw NoJob(path);
            if (state.Obey(action, order, seen) is not { } next)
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
