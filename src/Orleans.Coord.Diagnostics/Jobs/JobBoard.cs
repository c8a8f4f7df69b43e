using System.Text.Json;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>A znode among the jobs.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Job">The job; null if it cannot be shown.</param>
/// <param name="Error">Why it cannot.</param>
internal sealed record JobReport(string Path, CoordJobStatus? Job, string? Error = null);

/// <summary>Reads and steers jobs for <c>coord jobs</c> and the dashboard.</summary>
internal sealed class JobBoard(TreeAccess tree)
{
    private const int Batch = 100;

    /// <summary>The parent of the jobs of an application with that root.</summary>
    public static string FolderOf(string root) => Znodes.Under(root, JobState.Parent);

    /// <summary>The parents of all jobs that have a host, which the hosts' ephemeral znodes give away.</summary>
    public static IEnumerable<string> FoldersOf(IEnumerable<string> ephemerals) => ephemerals
        .Select(Znodes.Parent).Where(static election => Znodes.Name(election) == JobState.Runners)
        .Select(static election => Znodes.Parent(Znodes.Parent(election)))
        .Where(static folder => folder.EndsWith(JobState.Parent, StringComparison.Ordinal));

    /// <summary>A job for programs and for the page.</summary>
    public static JsonObject ToJson(string path, CoordJobStatus job) => new()
    {
        ["path"] = path,
        ["hosts"] = job.Hosts,
        ["outcome"] = job.Runs is [var last, ..] ? last.OutcomeText : null,
        ["paused"] = job.IsPaused,
        ["failed"] = job.HasFailed,
        ["overdue"] = job.IsOverdue,
        ["problem"] = job.Problem,
        ["state"] = JsonSerializer.SerializeToNode(job.State, JobJson.Default.JobState),
    };

    /// <summary>The jobs in a folder, sorted by name.</summary>
    public async Task<List<JobReport>> ListAsync(string folder)
    {
        List<JobReport> all = [];
        try
        {
            for (string? after = ""; after is not null;)
            {
                ZnodeChildrenPage page = await tree.ListAsync(folder, after, Batch);
                all.AddRange((await Task.WhenAll(page.Names.Select(name => ReadAsync(Znodes.Join(folder, name)))))
                    .OfType<JobReport>());
                after = page.HasMore ? page.Names[^1] : null;
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
        {
            // No application has had a job here.
        }

        return all;
    }

    /// <summary>Reads a job; null if no host has had it yet.</summary>
    public async Task<JobReport?> ReadAsync(string path)
    {
        try
        {
            if (JobState.Parse(await tree.TryGetAsync(path), path) is not { } state)
            {
                return null;
            }

            Stat? runners = await tree.ExistsAsync(Znodes.Join(path, JobState.Runners));
            return new(path, new(Znodes.Name(path), state, runners?.NumChildren ?? 0, DateTimeOffset.UtcNow));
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

    /// <summary>Gives an order.</summary>
    /// <returns>Whether it has changed anything, or null if it was refused; and a sentence for the operator.</returns>
    /// <exception cref="FormatException">There is no such job.</exception>
    public async Task<(bool? IsDone, string Text)> OrderAsync(string path, JobAction action, string by)
    {
        string name = Znodes.Name(path);
        while (true)
        {
            ZnodeData? node = await tree.TryGetAsync(path);
            JobState state = JobState.Parse(node, path) ?? throw new FormatException($"There is no job {path}.");
            try
            {
                if (state.Obey(action, new(by, DateTimeOffset.UtcNow)) is not { } next)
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
            catch (NotSupportedException e)
            {
                return (null, e.Message);
            }
        }
    }

    private static string Done(string name, JobAction action, JobState state) => action switch
    {
        JobAction.Pause when state.Last is { IsUnderWay: true } run =>
            $"{name} is paused. Its run on {run.Runner} goes on to its end.",
        JobAction.Pause => $"{name} is paused.",
        JobAction.Resume => $"{name} is resumed.",
        _ => $"{name} runs as soon as a host takes it.",
    };

    private static string WhyNot(string name, JobAction action, JobState state) => action switch
    {
        JobAction.Pause => $"{name} is paused already, by {state.Paused!.By}.",
        JobAction.Resume => $"{name} is not paused.",
        _ when state.Requested is { } other => $"{other.By} has asked for a run of {name} already.",
        _ => $"{name} is running on {state.Last!.Runner}. Ask again when that run has ended.",
    };
}
