using System.CommandLine;
using System.Text.Json;

namespace Orleans.Coord.Cli;

/// <summary><c>coord jobs</c>.</summary>
internal sealed class JobsCommand : CliCommand
{
    private const int ErrorColumns = 60;

    private readonly Argument<string> _path =
        PathArgument("root", "The root of the application's connection string (default /)", optional: true);

    /// <inheritdoc/>
    public override string Name => "jobs";

    /// <inheritdoc/>
    public override string Summary => "Show scheduled jobs: their last and next run, its runner and its outcome";

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord jobs", "the jobs below /scheduled-jobs"),
        ("coord jobs --json", "with exact times and whole errors"),
    ];

    /// <inheritdoc/>
    public override void Define(Command command) => command.Arguments.Add(_path);

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string parent = Znodes.Join(context.Path(_path), "scheduled-jobs");
        ZnodeChildren? names = await context.AskAsync((client, limit) => client.TryGetChildrenAsync(parent, limit));
        var jobs = new List<JobReport>();
        foreach (string name in (names?.Names ?? []).Order(StringComparer.Ordinal))
        {
            if (await ReadAsync(context, Znodes.Join(parent, name)) is { } job)
            {
                jobs.Add(job);
            }
        }

        if (context.Json)
        {
            context.WriteJson(json => WriteJson(json, jobs));
        }
        else if (jobs.Count == 0)
        {
            context.Note($"there are no jobs below {parent}");
        }
        else
        {
            WriteTable(context, jobs);
        }

        return ExitCode.Ok;
    }

    private static async Task<JobReport?> ReadAsync(CommandContext context, string path)
    {
        try
        {
            ZnodeData? node = await context.AskAsync((client, limit) => client.TryGetAsync(path, limit));
            if (node is null || node.Data.IsEmpty)
            {
                return null;
            }

            Stat? runners = await context.AskAsync((client, limit) => client.ExistsAsync(path + "/runners", limit));
            return JobReport.Parse(path, node.Data, runners?.NumChildren ?? 0);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            context.Note($"you may not read {path}");
        }
        catch (Exception e) when (
            e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            context.Note($"{path} does not hold the state of a job");
        }

        return null;
    }

    private static void WriteTable(CommandContext context, List<JobReport> jobs)
    {
        var table = new TextTable("JOB", "SCHEDULE", "LAST RUN", "OUTCOME", "RUNNER", "NEXT RUN", ">HOSTS", "ERROR");
        foreach (JobReport job in jobs)
        {
            Func<string, string> paint = job.Outcome switch
            {
                "succeeded" or "running" or null => context.Paint.Good,
                "retrying" or "interrupted" => context.Paint.Warn,
                _ => context.Paint.Bad,
            };
            table.Add(
                new(Znodes.Name(job.Path), context.Paint.Name),
                Plain($"{job.Schedule} {job.TimeZone}"),
                Time(job.StartedAt),
                new(Plain(job.Outcome ?? "-") + (job.Attempt > 1 ? $" (attempt {job.Attempt})" : ""), paint),
                Plain(job.Runner ?? "-"),
                Time(job.Next),
                new($"{job.Hosts}", job.Hosts == 0 ? context.Paint.Bad : context.Paint.Good),
                job.Error is null ? "" : Plain(job.Error));
        }

        table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);

        static string Time(DateTimeOffset? time) =>
            time is { } known ? Units.Time(known.ToUnixTimeMilliseconds()) : "-";

        // Anybody may have written it, so it must not reach the terminal with control characters.
        static string Plain(string text) =>
            string.Concat(text.Take(ErrorColumns).Select(static letter => char.IsControl(letter) ? ' ' : letter))
            + (text.Length > ErrorColumns ? "…" : "");
    }

    private static void WriteJson(Utf8JsonWriter json, List<JobReport> jobs)
    {
        json.WriteStartArray();
        foreach (JobReport job in jobs)
        {
            json.WriteStartObject();
            json.WriteString("path", job.Path);
            json.WriteNumber("hosts", job.Hosts);
            json.WriteString("outcome", job.Outcome);
            json.WritePropertyName("state");
            job.State.WriteTo(json);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>
    /// A job's znode, in the form that docs/recipes/jobs.md describes, and how many processes have the job.
    /// </summary>
    private sealed record JobReport(
        string Path, JsonElement State, int Hosts, string? Schedule, string? TimeZone, DateTimeOffset? Next,
        DateTimeOffset? StartedAt, string? Outcome, int Attempt, string? Runner, string? Error)
    {
        public static JobReport Parse(string path, ReadOnlyMemory<byte> data, int hosts)
        {
            using JsonDocument document = JsonDocument.Parse(data);
            JsonElement state = document.RootElement.Clone();
            JsonElement? last = Find(state, "last");
            string? outcome = Find(last, "outcome")?.GetString();
            return new(
                path, state, hosts, state.GetProperty("schedule").GetString(),
                state.GetProperty("timeZone").GetString(),
                Find(state, "next")?.GetDateTimeOffset(), Find(last, "startedAt")?.GetDateTimeOffset(),
                outcome == "running" && hosts == 0 ? "interrupted" : outcome, Find(last, "attempt")?.GetInt32() ?? 0,
                Find(last, "runner")?.GetString(), Find(last, "error")?.GetString());
        }

        private static JsonElement? Find(JsonElement? parent, string name) =>
            parent is { } known && known.TryGetProperty(name, out JsonElement found) ? found : null;
    }
}
