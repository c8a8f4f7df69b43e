using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The data of a job's or a key's znode, as JSON. Runners and operators all change it by compare-and-set, so no run is
/// claimed after a pause was written.
/// </summary>
/// <param name="Schedule">The cron expression; empty if the job runs only on request.</param>
/// <param name="TimeZone">Its time zone.</param>
/// <param name="After">Every occurrence up to this time was claimed, or left out.</param>
/// <param name="Next">When the next run is due; null while one is under way, or if there will be none.</param>
/// <param name="Last">The newest run; null before the first.</param>
internal sealed record JobState(
    string Schedule, string TimeZone, DateTimeOffset After, DateTimeOffset? Next = null, JobRecord? Last = null)
{
    /// <summary>The parent of all jobs' znodes.</summary>
    public const string Parent = "/scheduled-jobs";

    /// <summary>The name of a job's child that has the election among its hosts.</summary>
    public const string Runners = "runners";

    /// <summary>The name of a job's child whose children are its keys. Only a job by key has it.</summary>
    public const string Keys = "keys";

    /// <summary>The name of a job's child that has a lock for each key that is running.</summary>
    public const string Runs = "runs";

    /// <summary>The name, among the jobs, of the list of their hosts.</summary>
    public const string Hosts = "#hosts";

    public const string HostsPath = $"{Parent}/{Hosts}";

    /// <summary>
    /// The size of a key's state. It is padded to that from the start, and its history is cut to fit. So a key that
    /// found room in the tree needs no more later.
    /// </summary>
    public const int KeyBytes = 1000;

    private const int MaxEarlier = 9;
    private const int KeyErrorLength = 200;

    /// <summary>The runs before <see cref="Last"/>, the newest first.</summary>
    public IReadOnlyList<JobRecord>? Earlier { get; init; }

    /// <summary>Whether the occurrence before that of <see cref="Last"/> has failed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FailedBefore { get; init; }

    /// <summary>Who has paused the job; null if it is not paused.</summary>
    public JobOrder? Paused { get; init; }

    /// <summary>The operator who has asked for a run that has not begun yet.</summary>
    public JobOrder? Requested { get; init; }

    /// <summary>The first of the requests from code that no first attempt has followed yet.</summary>
    public JobOrder? Asked { get; init; }

    /// <summary>Earlier schedules that have occurrences left to run, the oldest first.</summary>
    public IReadOnlyList<FormerSchedule>? Former { get; init; }

    /// <summary>How many runs were asked for.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Requests { get; init; }

    /// <summary>Only read: 0.5.0 has stored a state with an order inside an empty one.</summary>
    public JobState? Steered { get; init; }

    /// <summary>Whether it is the state of a key.</summary>
    [JsonIgnore]
    public bool IsOfKey { get; init; }

    /// <summary>What an order can depend on: the runs that were asked for, and the pause.</summary>
    [JsonIgnore]
    public string Seen => $"{Requests}-{(Requested is null ? "" : "r-")}{Paused?.At.UtcTicks}";

    /// <summary>Whether the newest occurrence that has ended did not succeed.</summary>
    [JsonIgnore]
    public bool HasFailed => Last is { } last && (last.IsOpen ? FailedBefore : last.HasFailed);

    /// <summary>
    /// When the schedule, a retry or a request from code wants the next run, as if it were not paused.
    /// </summary>
    [JsonIgnore]
    public DateTimeOffset? NextOrAsked =>
        Asked is { } asked && Last is not { IsOpen: true } && Later(asked.At, Last?.EndedAt) is var due && !(Next < due)
            ? due
            : Next;

    /// <summary>The latest time that it takes for past. Only a wrong clock puts that into the future.</summary>
    [JsonIgnore]
    public DateTimeOffset Reached => Later(After, Last is { Outcome: JobOutcomes.Retrying } run ? run.EndedAt : null);

    public static DateTimeOffset Later(DateTimeOffset one, DateTimeOffset? other) => other > one ? other.Value : one;

    public static string KeysOf(string job) => $"{Parent}/{job}/{Keys}";

    /// <summary>The path of a key's znode.</summary>
    /// <exception cref="ArgumentException">The key is not valid.</exception>
    public static string PathOf(string jobPath, string key) => $"{jobPath}/{Keys}/{WorkKeys.NameOf(key)}";

    /// <summary>Whether a state's path is that of a key. A job's own znode is in <see cref="Parent"/>.</summary>
    public static bool IsKeyPath(string path) =>
        path.AsSpan(0, Math.Max(path.LastIndexOf('/'), 0)).EndsWith("/" + Keys, StringComparison.Ordinal);

    /// <summary>Reads a znode's data; null if it is empty.</summary>
    /// <exception cref="FormatException">It is something else. Nothing overwrites it.</exception>
    public static JobState? Parse(ZnodeData? node, string path)
    {
        if (node is null || node.Data.IsEmpty)
        {
            return null;
        }

        try
        {
            JobState? stored = JsonSerializer.Deserialize(node.Data.Span, JobJson.Default.JobState);
            JobState? state = stored?.Steered ?? stored;
            return state is { Schedule: not null, TimeZone: not null } && state.After != default
                && (state.Earlier ?? []).All(IsWhole) && (state.Last is null || IsWhole(state.Last))
                && (state.Former ?? []).All(static former => former is { Schedule: not null })
                    ? state with { IsOfKey = IsKeyPath(path) }
                    : throw new JsonException("A field is missing");
        }
        catch (JsonException e)
        {
            throw new FormatException(
                $"{path} does not hold the state of a job. Give the job another name, or empty the znode. {e.Message}",
                e);
        }

        static bool IsWhole(JobRecord? run) => run is { Runner: not null, Outcome: not null };
    }

    public byte[] ToBytes()
    {
        if (!IsOfKey)
        {
            return Serialize();
        }

        int errorLength = KeyErrorLength;
        JobState state = WithErrorsCutTo(errorLength);
        byte[] json;
        while ((json = state.Serialize()).Length > KeyBytes && errorLength > 1)
        {
            state = state.Earlier is [_, _, ..] or [{ HasFailed: false }]
                ? state with { Earlier = WithoutOldest(state.Earlier) }
                : state.WithErrorsCutTo(errorLength = errorLength * 2 / 3);
        }

        byte[] padded = new byte[Math.Max(json.Length, KeyBytes)];
        padded.AsSpan().Fill((byte)' ');
        json.CopyTo(padded, 0);
        return padded;
    }

    /// <summary>Whether one of the runs that are kept has ended with an error on that host.</summary>
    public bool HasErrorOn(string host) =>
        Last?.HasErrorOn(host) == true || Earlier?.Any(run => run.HasErrorOn(host)) == true;

    /// <summary>The state after an operator's order; null if the order changes nothing.</summary>
    /// <param name="action">What to do.</param>
    /// <param name="order">Who wants it, and when.</param>
    /// <param name="seen">The <see cref="Seen"/> of the state that the operator saw; null for any.</param>
    public JobState? Obey(JobAction action, JobOrder order, string? seen) => action switch
    {
        _ when IsOutdated(action, seen) => null,
        JobAction.Pause when Paused is null => this with { Paused = order },
        // What became due during the pause is not overdue.
        JobAction.Resume when Paused is not null => this with
        {
            Paused = null,
            Next = Next < order.At ? order.At : Next,
        },
        JobAction.Run when Requested is null && Last is not { IsUnderWay: true } => this with
        {
            Requested = order,
            Requests = Requests + 1,
        },
        JobAction.Request when Asked is null => this with { Asked = order, Requests = Requests + 1 },
        JobAction.Withdraw when Requested is not null => this with { Requested = null },
        JobAction.Withdraw when Asked is not null => this with { Asked = null },
        // A host finds it due, and computes the true time of the next run.
        JobAction.Rewind when IsAhead(order.At) => this with
        {
            After = After < order.At ? After : order.At,
            Next = Last is { IsUnderWay: true } ? null : order.At,
            Last = Last is { IsOpen: true, EndedAt: not null } ? Last with { EndedAt = order.At } : Last,
            Former = null,
        },
        _ => null,
    };

    /// <summary>Whether a clock that was ahead has written it, so that it would wait for that time.</summary>
    public bool IsAhead(DateTimeOffset now) => Reached - now > JobClock.Tolerance;

    /// <summary>Whether somebody else has given an order of the same kind since the operator looked.</summary>
    public bool IsOutdated(JobAction action, string? seen) => seen is not null && action switch
    {
        // Once the run by hand that was seen has gone, a withdrawal would take a request from code in its place.
        JobAction.Withdraw when seen.Contains('r', StringComparison.Ordinal) && Requested is null => true,
        JobAction.Run or JobAction.Withdraw => seen.Split('-')[0] != Seen.Split('-')[0],
        JobAction.Resume => seen.Split('-')[^1] != Seen.Split('-')[^1],
        _ => false,
    };

    /// <summary>The state when a run has begun.</summary>
    public JobState Begin(JobRecord run)
    {
        IReadOnlyList<JobRecord>? earlier =
            Last is null ? null : [Last with { RetriesUntil = null }, .. Earlier ?? []];
        return this with
        {
            Next = null,
            Last = run,
            Earlier = earlier?.Count > MaxEarlier ? WithoutOldest(earlier) : earlier,
            FailedBefore = HasFailed,
        };
    }

    // The newest failure stays, however many runs have succeeded since.
    private static List<JobRecord>? WithoutOldest(IReadOnlyList<JobRecord> runs)
    {
        List<JobRecord> kept = [.. runs];
        bool isNewestFailure = kept.FindIndex(static run => run.HasFailed) == kept.Count - 1;
        kept.RemoveAt(kept.Count - (isNewestFailure ? 2 : 1));
        return kept.Count == 0 ? null : kept;
    }

    private byte[] Serialize() => JsonSerializer.SerializeToUtf8Bytes(this, JobJson.Default.JobState);

    private JobState WithErrorsCutTo(int length)
    {
        return this with { Last = Last is null ? null : Cut(Last), Earlier = Earlier?.Select(Cut).ToList() };

        // The end names the innermost exception.
        JobRecord Cut(JobRecord run) => run.Error is { } text && text.Length > length
            ? run with { Error = $"{text[..(length / 2)]}…{text[^((length - 1) / 2)..]}" }
            : run;
    }
}

/// <summary>What an operator can do to a job.</summary>
internal enum JobAction
{
    Pause,
    Resume,
    Run,
    Withdraw,

    /// <summary>A request from code.</summary>
    Request,

    /// <summary>Takes a record from the future back to the present.</summary>
    Rewind,
}

/// <summary>What is left to run of an earlier schedule.</summary>
/// <param name="Schedule">The cron expression.</param>
/// <param name="TimeZone">Its time zone.</param>
/// <param name="After">Every occurrence up to this time was claimed, or left out.</param>
/// <param name="Until">No occurrence after this time counts.</param>
internal sealed record FormerSchedule(string Schedule, string TimeZone, DateTimeOffset After, DateTimeOffset Until);

/// <summary>Who has paused a job or asked for a run, and when.</summary>
internal sealed record JobOrder(string By, DateTimeOffset At);

/// <summary>One run of an occurrence.</summary>
/// <param name="ScheduledFor">The occurrence.</param>
/// <param name="Attempt">How many runs of it have begun.</param>
/// <param name="Failures">How many of them have ended with an exception, a crash or a lost session.</param>
/// <param name="Runner">The name of the process.</param>
/// <param name="StartedAt">When it began.</param>
/// <param name="Outcome">One of <see cref="JobOutcomes"/>.</param>
/// <param name="EndedAt">When it ended, or was found interrupted; null if neither has happened.</param>
/// <param name="Error">The types and messages of the exception and its inner ones.</param>
internal sealed record JobRecord(
    DateTimeOffset ScheduledFor, int Attempt, int Failures, string Runner, DateTimeOffset StartedAt, string Outcome,
    DateTimeOffset? EndedAt = null, string? Error = null)
{
    /// <summary>Who asked for it; null if the schedule did.</summary>
    public string? RequestedBy { get; init; }

    /// <summary>
    /// For a run that was asked for, the zxid of the state that its first attempt has claimed. Two requests can have
    /// the same time, and this tells them apart.
    /// </summary>
    public long? Request { get; init; }

    /// <summary>Whether code asked for it. Its retries then obey a pause, unlike those of a run by hand.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsAsked { get; init; }

    /// <summary>How many of the failures were crashes or lost sessions.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Crashes { get; init; }

    /// <summary>Until when an exception is followed by a further retry, with the default options.</summary>
    public DateTimeOffset? RetriesUntil { get; init; }

    /// <summary>The <see cref="WorkHost.Id"/> of its host.</summary>
    public string? Host { get; init; }

    /// <summary>When its time is over; null if it has no limit, or has ended.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>Whether its occurrence has not ended: this run is under way, or another attempt follows.</summary>
    [JsonIgnore]
    public bool IsOpen => Outcome is JobOutcomes.Running or JobOutcomes.Retrying;

    [JsonIgnore]
    public bool IsUnderWay => Outcome == JobOutcomes.Running && EndedAt is null;

    [JsonIgnore]
    public bool HasFailed => Outcome is JobOutcomes.Failed or JobOutcomes.Abandoned;

    /// <inheritdoc cref="CoordJobRun.OccurrenceId"/>
    public static string IdOf(DateTimeOffset scheduledFor, long? request) =>
        request is null ? $"{scheduledFor.UtcDateTime:O}" : $"{scheduledFor.UtcDateTime:O}/{request:x}";

    public bool HasErrorOn(string host) => Error is not null && Host == host;

    /// <summary>Whether this is that claim, without an end. An operator's older tool drops newer fields.</summary>
    public bool IsStill(JobRecord claim) => IsUnderWay && Runner == claim.Runner
        && (ScheduledFor, Attempt, StartedAt) == (claim.ScheduledFor, claim.Attempt, claim.StartedAt)
        && (Request is null || Request == claim.Request);
}

/// <summary>The stored values of <see cref="JobRecord.Outcome"/>.</summary>
internal static class JobOutcomes
{
    /// <summary>
    /// Claimed. With an end, the run was interrupted. If the job's holder finds this without an end, the run's process
    /// has crashed or lost its session, and nobody has counted that yet.
    /// </summary>
    public const string Running = "running";

    public const string Succeeded = "succeeded";

    /// <summary>Ended with an exception, and will be tried again.</summary>
    public const string Retrying = "retrying";

    public const string Failed = "failed";

    /// <summary>Interrupted, and must not be repeated.</summary>
    public const string Abandoned = "abandoned";
}

/// <summary>Reads and writes the state without reflection.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(JobState))]
internal sealed partial class JobJson : JsonSerializerContext;
