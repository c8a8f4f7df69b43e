using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Diagnostics;

/// <summary>The view of the jobs.</summary>
internal sealed class JobList(Surveys surveys, Func<TreeAccess> open, bool isApplication)
    : WorkList("jobs", surveys, open, isApplication)
{
    protected override async Task FindAsync(TreeAccess tree, string root, Found found)
    {
        Dictionary<string, string> processes =
            (await ProcessList.ReadAsync(tree, root)).ToDictionary(static one => one.Id, static one => one.Record.Name);
        foreach (JobReport report in await new JobBoard(tree).ListAsync(root + JobState.Parent))
        {
            // Its state, and its hosts.
            tree.Cost += 2;
            string name = $"{root}/{Znodes.Name(report.Path)}"[1..];
            int hosts = report.Keys?.Hosts ?? report.Job?.Hosts ?? 0;
            var of = new WorkClass(report.Path, name, hosts, IsKeyed: report.Keys is not null);
            IReadOnlyList<string> names = of.IsKeyed ? await tree.NamesAsync(Znodes.Join(of.Path, JobState.Keys)) : [];
            string[] keys = [.. names.Select(WorkKeys.KeyOf).OfType<string>()];

            // A key has no lock between its runs. So this computes whose it is, as the hosts do.
            Dictionary<string, string[]> plan = Assignment.Of(keys, report.Keys?.HostIds ?? []);
            await foreach (JobReport one in ReadAsync(tree, report, keys))
            {
                if (one.Job is { } job)
                {
                    string? host = job.Key is null ? job.State.Last?.Runner
                        : plan.GetValueOrDefault(job.Key) is [var id, ..] ? processes.GetValueOrDefault(id, id)
                        : null;
                    found.Items.Add(new(of, job.Key, host, ProblemOf(of, job), job.IsPaused)
                    {
                        HasFailed = job.HasFailed, Error = job.State.Last?.Error,
                    });
                }
                else
                {
                    found.Unread.Add(one.Error!);
                }
            }
        }
    }

    protected override async Task<IEnumerable<JsonNode>> DescribeAsync(TreeAccess tree, WorkItem[] items)
    {
        var cards = new JsonNode?[items.Length];
        await Task.WhenAll(items.GroupBy(static item => item.Class).Select(async shown =>
        {
            if (await new JobBoard(tree).ReadAsync(shown.Key.Path) is not { } report)
            {
                return;
            }

            await foreach (JobReport one in ReadAsync(tree, report, shown.Select(static of => of.Key).OfType<string>()))
            {
                int place = Array.FindIndex(items, item => item.Class == shown.Key && item.Key == one.Job?.Key);
                if (place >= 0 && one.Job is { } job)
                {
                    cards[place] = CardOf(items[place], one.Path, job);
                }
            }
        }));
        return cards.OfType<JsonNode>();
    }

    // A job without keys stands for itself.
    private static async IAsyncEnumerable<JobReport> ReadAsync(TreeAccess tree, JobReport job, IEnumerable<string> keys)
    {
        if (job.Keys is not { } all)
        {
            yield return job;
            yield break;
        }

        await foreach (ReadResult read in tree.ReadManyAsync(keys.Select(key => JobState.PathOf(job.Path, key))))
        {
            if (ReportOf(read, Znodes.Name(job.Path), all) is { } report)
            {
                yield return report;
            }
        }
    }

    private static JobReport? ReportOf(ReadResult read, string name, JobKeys all)
    {
        try
        {
            string? key = WorkKeys.KeyOf(Znodes.Name(read.Path));
            return JobState.Parse((read as DataResult)?.Node, read.Path) is { } state
                ? new(read.Path, new(name, state, all.Hosts, DateTimeOffset.UtcNow, key, all.Line))
                : read is FailedRead { Code: CoordErrorCode.NoAuth }
                    ? new(read.Path, null, $"You may not read {read.Path}.")
                    : null;
        }
        catch (FormatException)
        {
            return new(read.Path, null, $"{read.Path} does not hold the state of a job.");
        }
    }

    private static JsonObject CardOf(WorkItem item, string path, CoordJobStatus job)
    {
        JsonObject card = JobBoard.ToJson(path, job);
        (card["label"], card["problem"]) = (item.Label, ProblemOf(item.Class, job));
        card["host"] = job.Key is null ? null : item.Host;
        // A key has a lock only during a run.
        card["lock"] = job.Key is null ? Znodes.Join(path, JobState.Runners)
            : job.State.Last is { IsUnderWay: true } ? $"{item.Class.Path}/{JobState.Runs}/{Znodes.Name(path)}"
            : null;
        return card;
    }

    // The health check waits until a run is late. People want to know before the night in which it is missed.
    private static string? ProblemOf(WorkClass of, CoordJobStatus job) => job.Problem
        ?? (job is { Hosts: 0, IsPaused: false } ? $"The job {of.Name} has no host, so it does not run." : null);
}
