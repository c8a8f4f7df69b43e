using System.Text.Json;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>A znode among the jobs.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Job">The job; null if it cannot be shown.</param>
/// <param name="Error">Why it cannot.</param>
internal sealed record JobReport(string Path, CoordJobStatus? Job, string? Error = null)
{
    /// <summary>Set instead of the job and the error for a job by key, whose keys have the states.</summary>
    public JobKeys? Keys { get; init; }
}

/// <summary>A job by key.</summary>
/// <param name="HostIds">The processes that have it.</param>
/// <param name="Line">How its running keys get on.</param>
internal sealed record JobKeys(IReadOnlyList<string> HostIds, JobLine Line)
{
    /// <summary>How many processes have it.</summary>
    public int Hosts => HostIds.Count;
}

/// <summary>Reads and steers jobs for <c>coord jobs</c> and the dashboard.</summary>
internal sealed class JobBoard(TreeAccess tree)
{
    private const int Batch = 100;

    /// <summary>The parent of the jobs of an application with that root.</summary>
    public static string FolderOf(string root) => Znodes.Under(root, JobState.Parent);

    /// <summary>A job for programs and for the page.</summary>
    public static JsonObject ToJson(string path, CoordJobStatus job) => new()
    {
        ["path"] = path,
        ["name"] = job.Name,
        ["key"] = job.Key,
        ["seen"] = job.State.Seen,
        ["hosts"] = job.Hosts,
        ["outcome"] = job.Runs is [var last, ..] ? last.OutcomeText : null,
        ["paused"] = job.IsPaused,
        ["failed"] = job.HasFailed,
        ["overdue"] = job.IsOverdue,
        ["problem"] = job.Problem,
        ["state"] = JsonSerializer.SerializeToNode(job.State, JobJson.Default.JobState),
    };

    /// <summary>The jobs in a folder, sorted by name.</summary>
    public Task<List<JobReport>> ListAsync(string folder) => ReadChildrenAsync(folder, ReadAsync);

    /// <summary>All keys of a job by key.</summary>
    public async Task<List<JobReport>> ListKeysAsync(string jobPath, JobKeys keys)
    {
        // All keys together say better than the running ones how long a run may take.
        List<JobReport> all =
            await ReadChildrenAsync(Znodes.Join(jobPath, JobState.Keys), path => ReadAsync(path, keys));
        JobLine line = LineOf(all);
        return all.ConvertAll(one => one.Job is { } job
            ? one with { Job = new(job.Name, job.State, job.Hosts, DateTimeOffset.UtcNow, job.Key, line) }
            : one);
    }

    /// <summary>Reads a job or a key; null if there is none.</summary>
    public Task<JobReport?> ReadAsync(string path) => ReadAsync(path, keys: null);

    /// <summary>Gives an order.</summary>
    /// <param name="path">The job or the key.</param>
    /// <param name="action">What to do.</param>
    /// <param name="by">Who wants it.</param>
    /// <param name="seen">The field <c>seen</c> of the job as the operator saw it; null for any state.</param>
    /// <returns>Whether it has changed anything, and a sentence for the operator.</returns>
    /// <exception cref="FormatException">There is no such job.</exception>
    public async Task<(bool IsDone, string Text)> OrderAsync(
        string path, JobAction action, string by, string? seen = null)
    {
        (string jobPath, string? key) = Split(path);
        string name = CoordJobStatus.TitleOf(Znodes.Name(jobPath), key);
        while (true)
        {
            ZnodeData? node = await tree.TryGetAsync(path);
            JobState state = JobState.Parse(node, path) ?? throw new FormatException($"There is no job {path}.");
            try
            {
                if (state.Obey(action, new(by, DateTimeOffset.UtcNow), seen) is not { } next)
                {
                    return (false, WhyNot(name, action, state));
                }

                await tree.ChangeAsync(
                    new(ZnodeAction.Set, path, node!.Stat.Version) { Czxid = node.Stat.Czxid, Data = next.ToBytes() });
                return (true, Done(name, action, next));
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.BadVersion)
            {
                // The job's runner or another operator was faster.
            }
        }
    }

    private static (string JobPath, string? Key) Split(string path) => JobState.IsKeyPath(path)
        ? (Znodes.Parent(Znodes.Parent(path)), WorkKeys.KeyOf(Znodes.Name(path)) ?? Znodes.Name(path))
        : (path, null);

    private static JobLine LineOf(List<JobReport> keys) => JobLine.Of(
        [.. from one in keys where one.Job is not null select new KeyState(one.Job!.Key!, one.Job.State)],
        DateTimeOffset.UtcNow);

    private static string Done(string name, JobAction action, JobState state) => action switch
    {
        JobAction.Pause when state.Last is { IsUnderWay: true } run =>
            $"{name} is paused. Its run on {run.Runner} goes on to its end.",
        JobAction.Pause => $"{name} is paused.",
        JobAction.Resume => $"{name} is resumed.",
        JobAction.Withdraw => $"The request for a run of {name} is withdrawn.",
        JobAction.Rewind => $"{name} is back in the present.",
        _ => $"{name} runs as soon as a host takes it.",
    };

    private static string WhyNot(string name, JobAction action, JobState state) => action switch
    {
        JobAction.Pause => $"{name} is paused already, by {state.Paused!.By}.",
        JobAction.Resume when state.Paused is { } pause => $"{pause.By} has paused {name} since you looked.",
        JobAction.Resume => $"{name} is not paused.",
        JobAction.Rewind => $"The record of {name} is not from the future.",
        JobAction.Request => $"{name} has been requested already.",
        JobAction.Withdraw when (state.Requested ?? state.Asked) is { } other =>
            $"{other.By} has asked for a run of {name} since you looked.",
        JobAction.Withdraw => $"No run of {name} waits. It has begun, or was withdrawn.",
        _ when state.Requested is { } other => $"{other.By} has asked for a run of {name} already.",
        _ when state.Last is { IsUnderWay: true } run =>
            $"{name} is running on {run.Runner}. Ask again when that run has ended.",
        _ => $"{state.Last?.RequestedBy ?? "Somebody"} has asked for a run of {name} since you looked.",
    };

    private async Task<JobReport?> ReadAsync(string path, JobKeys? keys)
    {
        (string jobPath, string? key) = Split(path);
        try
        {
            if (JobState.Parse(await tree.TryGetAsync(path), path) is not { } state)
            {
                return key is null && await ReadKeysAsync(path) is { } found ? new(path, null) { Keys = found } : null;
            }

            keys ??= key is null ? null : await ReadKeysAsync(jobPath);
            int hosts = keys?.Hosts ?? (await tree.ExistsAsync(Znodes.Join(path, JobState.Runners)))?.NumChildren ?? 0;
            return new(path, new(Znodes.Name(jobPath), state, hosts, DateTimeOffset.UtcNow, key, keys?.Line));
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return new(path, null, $"You may not read {path}.");
        }
        catch (FormatException)
        {
            return new(path, null, $"{path} does not hold the state of a job.");
        }
    }

    private async Task<JobKeys?> ReadKeysAsync(string jobPath)
    {
        if (await tree.ExistsAsync(Znodes.Join(jobPath, JobState.Keys)) is null)
        {
            return null;
        }

        var keys = new JobKeys(
            await ReadChildrenAsync(Znodes.Join(Znodes.Parent(jobPath), JobState.Hosts), IdIfHostAsync), LineOf([]));
        List<JobReport> running = await ReadChildrenAsync(
            Znodes.Join(jobPath, JobState.Runs),
            run => ReadAsync($"{jobPath}/{JobState.Keys}/{Znodes.Name(run)}", keys));
        return keys with { Line = LineOf(running) };

        async Task<string?> IdIfHostAsync(string path) => await tree.TryGetAsync(path) is { } host
            && WorkPlanner.NamesOf(new("", host.Data, 0)).Contains(Znodes.Name(jobPath))
                ? Znodes.Name(path)
                : null;
    }

    private async Task<List<T>> ReadChildrenAsync<T>(string parent, Func<string, Task<T?>> read)
        where T : class
    {
        List<T> all = [];
        try
        {
            for (string? after = ""; after is not null;)
            {
                ZnodeChildrenPage page = await tree.ListAsync(parent, after, Batch);
                all.AddRange(
                    (await Task.WhenAll(page.Names.Select(name => read(Znodes.Join(parent, name))))).OfType<T>());
                after = page.HasMore ? page.Names[^1] : null;
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
        {
            // No application has had a job here.
        }

        return all;
    }
}
