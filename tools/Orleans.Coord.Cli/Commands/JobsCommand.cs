using System.CommandLine;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Cli;

/// <summary><c>coord jobs</c>.</summary>
internal sealed class JobsCommand : CliCommand
{
    private const int TextColumns = 60;

    private readonly Argument<string> _path =
        PathArgument("root", "The root of the application's connection string (default /)", optional: true);

    private readonly Option<string?> _history = NameOption("--history", "Show a job's last runs");
    private readonly Option<string?> _pause = NameOption("--pause", "Begin no further run of a job");
    private readonly Option<string?> _resume = NameOption("--resume", "End a job's pause");
    private readonly Option<string?> _run = NameOption("--run", "Run a job once now, even if it is paused");

    /// <inheritdoc/>
    public override string Name => "jobs";

    /// <inheritdoc/>
    public override string Summary => "Show scheduled jobs and their runs; pause, resume or run one";

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord jobs", "all jobs; the exit code is 1 if one has failed or is overdue"),
        ("coord jobs --history Report", "its last ten runs, with their errors"),
        ("coord jobs --pause Report", "until --resume, also across deployments"),
        ("coord jobs --run Report", "once, on one of its hosts"),
        ("coord jobs --json", "with exact times and whole errors"),
    ];

    private Option<string?>[] Choices => [_history, _pause, _resume, _run];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, .. Choices];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var board = new JobBoard(new LinkTree(context));
        string folder = JobBoard.FolderOf(context.Path(_path));
        Option<string?>[] chosen = Array.FindAll(Choices, option => context.Get(option) is not null);
        if (chosen is not [var choice])
        {
            return chosen.Length == 0
                ? Show(context, folder, await board.ListAsync(folder), WriteJobs)
                : throw CliException.Usage("Use only one of --history, --pause, --resume and --run.");
        }

        string name = context.Get(choice)!;
        JobReport report = (JobSchedule.IsName(name) ? await board.ReadAsync(Znodes.Join(folder, name)) : null)
            ?? throw new CliException($"There is no job '{name}' below {folder}. `coord jobs` lists them.");
        if (report.Job is not { } job)
        {
            throw new CliException(report.Error!);
        }

        if (choice == _history)
        {
            return Show(context, folder, [report], WriteRuns);
        }

        JobAction action = choice == _pause ? JobAction.Pause : choice == _resume ? JobAction.Resume : JobAction.Run;
        (bool? isDone, string text) =
            await board.OrderAsync(report.Path, action, $"{Environment.UserName}@{Environment.MachineName}");
        if (isDone is null || (isDone == false && action == JobAction.Run))
        {
            throw new CliException(Plain(text), ExitCode.Conflict);
        }

        context.Report(new JsonObject { ["path"] = report.Path, ["changed"] = isDone }, Plain(text));

        if (job.Hosts == 0 && action != JobAction.Pause)
        {
            context.Warn($"no host has the job {name} at the moment.");
        }

        return ExitCode.Ok;
    }

    private static Option<string?> NameOption(string option, string description) =>
        new(option) { Description = description, HelpName = "JOB" };

    private static int Show(
        CommandContext context, string folder, List<JobReport> found, Action<CommandContext, CoordJobStatus[]> write)
    {
        JobReport[] readable = [.. found.Where(static one => one.Job is not null)];
        if (context.Json)
        {
            context.WriteJson(readable.ToJson(static one => JobBoard.ToJson(one.Path, one.Job!)));
        }
        else if (readable.Length > 0)
        {
            write(context, [.. readable.Select(static one => one.Job!)]);
        }
        else if (found.Count == 0)
        {
            context.Note($"there are no jobs below {folder}");
        }

        foreach (string problem in found.Select(static one => one.Job?.Problem ?? one.Error).OfType<string>())
        {
            context.Note(Plain(problem));
        }

        return readable.Any(static one => one.Job!.Problem is not null) ? ExitCode.Failed : ExitCode.Ok;
    }

    private static void WriteJobs(CommandContext context, CoordJobStatus[] jobs)
    {
        var table = new TextTable("JOB", "SCHEDULE", "LAST RUN", "OUTCOME", "RUNNER", "NEXT RUN", ">HOSTS", "ERROR");
        foreach (CoordJobStatus job in jobs)
        {
            CoordJobRunStatus? last = job.Runs is [var newest, ..] ? newest : null;
            table.Add(
                new(job.Name, context.Paint.Name),
                Short($"{job.Schedule} {job.TimeZone}"),
                Time(last?.StartedAt),
                last is null ? "-" : Outcome(context.Paint, last),
                Short(last?.Runner ?? "-"),
                Next(context.Paint, job),
                new($"{job.Hosts}", job.Hosts == 0 ? context.Paint.Bad : context.Paint.Good),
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
        { RequestedBy: { } by } => new Cell(Short($"now, for {by}"), paint.Warn),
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

    private static string Time(DateTimeOffset? time) =>
        time is { } known ? Units.Time(known.ToUnixTimeMilliseconds()) : "-";

    private static string Short(string text) => Plain(text.Length > TextColumns ? text[..TextColumns] + "…" : text);

    // Anybody may have written it, so it must not reach the terminal with control characters.
    private static string Plain(string text) =>
        string.Concat(text.Select(static letter => char.IsControl(letter) ? ' ' : letter));
}
