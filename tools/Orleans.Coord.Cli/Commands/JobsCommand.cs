using System.CommandLine;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;
using static Orleans.Coord.Cli.WorkText;

namespace Orleans.Coord.Cli;

/// <summary><c>coord jobs</c>.</summary>
internal sealed class JobsCommand() : CliCommand("jobs", "Show scheduled jobs and their runs; pause, resume or run one")
{
    private readonly Argument<string> _path =
        PathArgument("root", "The root of the application's connection string (default /)", optional: true);

    private readonly Option<string?> _history = NameOption("--history", "Show a job's last runs");
    private readonly Option<string?> _pause = NameOption("--pause", "Begin no further run of a job");
    private readonly Option<string?> _resume = NameOption("--resume", "End a job's pause");
    private readonly Option<string?> _run = NameOption("--run", "Run a job once now, even if it is paused");
    private readonly Option<string?> _withdraw = NameOption("--withdraw", "Take back a --run that has not begun");
    private readonly Option<string?> _rewind = NameOption("--rewind", "Undo what a clock that was ahead has recorded");
    private readonly Option<string?> _keys = NameOption("--keys", "Show all keys of a job by key");

    private readonly Option<string?> _key =
        new("--job-key") { Description = "The key that is meant, for a job by key", HelpName = "KEY" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord jobs", "all jobs; the exit code is 1 if one has failed or is overdue"),
        ("coord jobs --history Report", "its last ten runs, with their errors"),
        ("coord jobs --pause Report", "until --resume, also across deployments"),
        ("coord jobs --run Report", "once, on one of its hosts"),
        ("coord jobs --keys Invoice", "each key of a job by key"),
        ("coord jobs --pause Invoice --job-key acme", "one of them"),
        ("coord jobs --json", "with exact times and whole errors"),
    ];

    private Option<string?>[] Choices => [_history, _pause, _resume, _run, _withdraw, _rewind, _keys];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, .. Choices, _key];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var board = new JobBoard(new LinkTree(context));
        string folder = JobBoard.FolderOf(context.Path(_path));
        Option<string?>[] chosen = Array.FindAll(Choices, option => context.Get(option) is not null);
        string? key = context.Get(_key);
        if (chosen.Length == 0 && key is null)
        {
            return await ShowAllAsync(context, board, folder);
        }

        if (chosen is not [var choice] || (choice == _keys && key is not null))
        {
            throw CliException.Usage(
                "Use one of --history, --pause, --resume, --run, --withdraw and --rewind, with or without --job-key. "
                + "Or use --keys.");
        }

        string name = context.Get(choice)!;
        JobReport report = await FindAsync(board, folder, name, key);
        if (choice == _keys)
        {
            JobKeys keys = report.Keys ?? throw new CliException($"{name} is no job by key.");
            return Show(context, await board.ListKeysAsync(report.Path, keys), WriteJobs);
        }

        if (choice == _rewind)
        {
            return await RewindAsync(context, board, report);
        }

        CoordJobStatus job = report.Job ?? throw new CliException(
            $"{name} is a job by key. Name one with --job-key. `coord jobs --keys {name}` lists them.");
        if (choice == _history)
        {
            return Show(context, [report], WriteRuns);
        }

        JobAction action = Enum.Parse<JobAction>(choice.Name.TrimStart('-'), ignoreCase: true);
        (bool isDone, string text) = await board.OrderAsync(report.Path, action, Operator);
        if (!isDone && action is JobAction.Run or JobAction.Withdraw)
        {
            throw new CliException(Plain(text), ExitCode.Conflict);
        }

        context.Report(new JsonObject { ["path"] = report.Path, ["changed"] = isDone }, Plain(text));

        if (job.Hosts == 0 && action is JobAction.Run or JobAction.Resume)
        {
            context.Warn($"no host has the job {name} at the moment.");
        }

        return ExitCode.Ok;
    }

    private static Option<string?> NameOption(string option, string description) =>
        new(option) { Description = description, HelpName = "JOB" };

    private static async Task<JobReport> FindAsync(JobBoard board, string folder, string name, string? key)
    {
        string path = Znodes.Join(folder, name);
        JobReport report = (AddedJob.IsName(name) ? await board.ReadAsync(path) : null)
            ?? throw new CliException($"There is no job '{name}' below {folder}. `coord jobs` lists them.");
        if (key is not null && report.Error is null)
        {
            try
            {
                report = await board.ReadAsync(JobState.PathOf(path, key))
                    ?? throw new CliException(Plain($"The job {name} has no key '{key}'."));
            }
            catch (ArgumentException e)
            {
                throw CliException.Usage(e.Message);
            }
        }

        return report.Error is null ? report : throw new CliException(report.Error);
    }

    // A wrong clock affects all keys of a job alike.
    private static async Task<int> RewindAsync(CommandContext context, JobBoard board, JobReport job)
    {
        List<JobReport> all = job.Keys is { } keys ? await board.ListKeysAsync(job.Path, keys) : [job];
        int changed = 0;
        foreach (JobReport[] some in all.Where(static one => one.Job is { IsAhead: true }).Chunk(100))
        {
            changed += (await Task.WhenAll(some.Select(one => board.OrderAsync(one.Path, JobAction.Rewind, Operator))))
                .Count(static order => order.IsDone);
        }

        context.Report(
            new JsonObject { ["path"] = job.Path, ["changed"] = changed > 0, ["records"] = changed },
            changed == 0 ? "No record is from the future." : $"Records that are back in the present: {changed}.");
        return ExitCode.Ok;
    }

    // Thousands of keys would hide the other jobs, so a job by key has one row. Programs get all keys.
    private static async Task<int> ShowAllAsync(CommandContext context, JobBoard board, string folder)
    {
        List<JobReport> jobs = await board.ListAsync(folder);
        List<JobReport> found = [.. jobs.Where(static job => job.Keys is null)];
        var byKey = new TextTable("JOB BY KEY", ">KEYS", ">FAILED", ">OVERDUE", ">PAUSED", "NEXT RUN", ">HOSTS");
        foreach (JobReport job in jobs.Where(static job => job.Keys is not null))
        {
            List<JobReport> keys = await board.ListKeysAsync(job.Path, job.Keys!);
            CoordJobStatus[] all = [.. keys.Select(static key => key.Job).OfType<CoordJobStatus>()];
            found.AddRange(keys);
            byKey.Add(
                new(Plain(Znodes.Name(job.Path)), context.Paint.Name),
                $"{keys.Count}",
                $"{all.Count(static key => key.HasFailed)}",
                $"{all.Count(static key => key.IsOverdue)}",
                $"{all.Count(static key => key.IsPaused)}",
                Time(all.Min(static key => key.NextRunAt)),
                Hosts(context.Paint, job.Keys!.Hosts));
        }

        if (jobs.Count == 0 && !context.Json)
        {
            context.Note($"there are no jobs below {folder}");
        }

        return Show(context, found, (_, all) =>
        {
            WriteJobs(context, Array.FindAll(all, static job => job.Key is null));
            if (jobs.Exists(static job => job.Keys is not null))
            {
                byKey.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
            }
        });
    }

    private static int Show(
        CommandContext context, List<JobReport> found, Action<CommandContext, CoordJobStatus[]> write)
    {
        JobReport[] readable = [.. found.Where(static one => one.Job is not null)];
        CoordJobStatus[] jobs = [.. readable.Select(static one => one.Job!)];
        if (context.Json)
        {
            context.WriteJson(readable.ToJson(static one => JobBoard.ToJson(one.Path, one.Job!)));
        }
        else
        {
            write(context, jobs);
        }

        string[] problems =
            [.. jobs.GroupBy(static job => job.Name).Select(CoordJobStatus.ProblemOf).OfType<string>()];
        foreach (string problem in problems.Concat(found.Select(static one => one.Error).OfType<string>()))
        {
            context.Note(Plain(problem));
        }

        return problems.Length > 0 ? ExitCode.Failed : ExitCode.Ok;
    }

    private static void WriteJobs(CommandContext context, CoordJobStatus[] jobs)
    {
        if (jobs.Length == 0)
        {
            return;
        }

        var table = new TextTable(
            jobs[0].Key is null ? "JOB" : "KEY", "SCHEDULE", "LAST RUN", "OUTCOME", "RUNNER", "NEXT RUN", ">HOSTS",
            "ERROR");
        foreach (CoordJobStatus job in jobs)
        {
            CoordJobRunStatus? last = job.Runs is [var newest, ..] ? newest : null;
            table.Add(
                new(Plain(job.Key ?? job.Name), context.Paint.Name),
                job.Schedule is "" ? "on request" : Short($"{job.Schedule} {job.TimeZone}"),
                Time(last?.StartedAt),
                last is null ? "-" : Outcome(context.Paint, last),
                Short(last?.Runner ?? "-"),
                Next(context.Paint, job),
                Hosts(context.Paint, job.Hosts),
                Short(last?.Error ?? ""));
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
    }

    private static void WriteRuns(CommandContext context, CoordJobStatus[] jobs)
    {
        var table = new TextTable("STARTED", ">TOOK", "OUTCOME", "RUNNER", "FOR", "ERROR");
        foreach (CoordJobRunStatus run in jobs[0].Runs)
        {
            table.Add(
                Time(run.StartedAt),
                run.EndedAt is { } end ? Units.Duration(end - run.StartedAt) : "-",
                Outcome(context.Paint, run),
                Short(run.Runner),
                run.RequestedBy is { } by ? Short(by) : Time(run.ScheduledFor),
                Plain(run.Error ?? ""));
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
    }

    private static Cell Next(Paint paint, CoordJobStatus job) => job switch
    {
        { IsOverdue: true } => new Cell("overdue", paint.Bad),
        { RequestedBy: { } by } and ({ IsPaused: false } or { State.Requested: not null }) =>
            new Cell(Short($"now, for {by}"), paint.Warn),
        { PausedBy: { } by } => new Cell(Short($"paused by {by}"), paint.Warn),
        _ => Time(job.NextRunAt),
    };

    private static Cell Outcome(Paint paint, CoordJobRunStatus run) => new(
        Short(run.OutcomeText) + (run.Attempt > 1 ? $" (attempt {run.Attempt})" : ""),
        run.Outcome switch
        {
            CoordJobOutcome.Succeeded or CoordJobOutcome.Running => paint.Good,
            CoordJobOutcome.Retrying or CoordJobOutcome.Interrupted => paint.Warn,
            _ => paint.Bad,
        });
}
