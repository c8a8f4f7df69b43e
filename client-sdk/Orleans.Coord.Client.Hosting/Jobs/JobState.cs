using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The data of a job's znode, as JSON. The job's runner and its operators all change it by compare-and-set, so no run
/// is claimed after a pause was written.
/// </summary>
/// <param name="Schedule">The cron expression.</param>
/// <param name="TimeZone">Its time zone.</param>
/// <param name="After">Every occurrence up to this time was claimed, or left out.</param>
/// <param name="Next">When the next run is due; null while one is under way, or if there will be none.</param>
/// <param name="Last">The newest run; null before the first.</param>
internal sealed record JobState(
    string Schedule, string TimeZone,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] DateTimeOffset After,
    DateTimeOffset? Next = null, JobRecord? Last = null)
{
    /// <summary>The parent of all jobs' znodes.</summary>
    public const string Parent = "/scheduled-jobs";

    /// <summary>The name of a job's child that has the election among its hosts.</summary>
    public const string Runners = "runners";

    private const int MaxEarlier = 9;

    /// <summary>The runs before <see cref="Last"/>, the newest first.</summary>
    public IReadOnlyList<JobRecord>? Earlier { get; init; }

    /// <summary>Whether the occurrence before that of <see cref="Last"/> has failed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FailedBefore { get; init; }

    /// <summary>
    /// Whether the job's last runner knows orders. One that does not drops this field when it writes. A request for a
    /// run would stop such a runner, as a pause does, so it is refused.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesOrders { get; init; }

    /// <summary>Who has paused the job; null if it is not paused.</summary>
    public JobOrder? Paused { get; init; }

    /// <summary>Who has asked for a run that has not begun yet.</summary>
    public JobOrder? Requested { get; init; }

    /// <summary>
    /// Only in the stored form, which wraps a state with an order. A host that knows no orders would drop them, and run
    /// a paused job. It cannot read this form, so it logs an error, and neither runs the job nor writes its znode.
    /// </summary>
    public JobState? Steered { get; init; }

    /// <summary>Whether the newest occurrence that has ended did not succeed.</summary>
    [JsonIgnore]
    public bool HasFailed => Last is { } last && (last.IsOpen ? FailedBefore : last.HasFailed);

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
                    ? state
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

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(
        (Paused ?? Requested) is null ? this : new(null!, null!, default) { Steered = this }, JobJson.Default.JobState);

    /// <summary>The state after an operator's order; null if the order changes nothing.</summary>
    /// <exception cref="NotSupportedException">The job's runner cannot follow it.</exception>
    public JobState? Obey(JobAction action, JobOrder order) => action switch
    {
        // Such a runner takes any write to the znode for the loss of its run, which would then be repeated.
        JobAction.Pause when Paused is null && !TakesOrders && Last is { IsUnderWay: true } =>
            throw new NotSupportedException(
                "The job is running on a host of an older release. Pause it after this run, or upgrade its hosts."),
        JobAction.Pause when Paused is null => this with { Paused = order },
        // What became due during the pause is not overdue.
        JobAction.Resume when Paused is not null => this with
        {
            Paused = null,
            Next = Next < order.At ? order.At : Next,
        },
        JobAction.Run when !TakesOrders => throw new NotSupportedException(
            "The job's runner is of an older release, which cannot run a job by hand. Upgrade the job's hosts first."),
        JobAction.Run when Requested is null && Last is not { IsUnderWay: true } => this with { Requested = order },
        _ => null,
    };

    /// <summary>The state when a run has begun.</summary>
    public JobState Begin(JobRecord run)
    {
        List<JobRecord> earlier = Last is null ? [] : [Last, .. Earlier ?? []];
        if (earlier.Count > MaxEarlier)
        {
            // The newest failure stays, however many runs have succeeded since.
            bool isKept = earlier.FindIndex(static one => one.HasFailed) == earlier.Count - 1;
            earlier.RemoveAt(earlier.Count - (isKept ? 2 : 1));
        }

        return this with
        {
            Next = null,
            Last = run,
            Earlier = earlier.Count == 0 ? null : earlier,
            FailedBefore = HasFailed,
        };
    }
}

/// <summary>What an operator can do to a job.</summary>
internal enum JobAction
{
    Pause,
    Resume,
    Run,
}

/// <summary>Who has paused a job or asked for a run, and when.</summary>
internal sealed record JobOrder(string By, DateTimeOffset At);

/// <summary>One run of an occurrence.</summary>
/// <param name="ScheduledFor">The occurrence.</param>
/// <param name="Attempt">How many runs of it have begun.</param>
/// <param name="Failures">How many of them have ended with an exception, a crash or a lost session.</param>
/// <param name="Runner">The machine and process.</param>
/// <param name="StartedAt">When it began.</param>
/// <param name="Outcome">One of <see cref="JobOutcomes"/>.</param>
/// <param name="EndedAt">When it ended, or was found interrupted; null if neither has happened.</param>
/// <param name="Error">The exception's type and message.</param>
internal sealed record JobRecord(
    DateTimeOffset ScheduledFor, int Attempt, int Failures, string Runner, DateTimeOffset StartedAt, string Outcome,
    DateTimeOffset? EndedAt = null, string? Error = null)
{
    /// <summary>Who asked for it; null if the schedule did.</summary>
    public string? RequestedBy { get; init; }

    /// <summary>When its time is over; null if it has no limit.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>Whether its occurrence has not ended: this run is under way, or another attempt follows.</summary>
    [JsonIgnore]
    public bool IsOpen => Outcome is JobOutcomes.Running or JobOutcomes.Retrying;

    [JsonIgnore]
    public bool IsUnderWay => Outcome == JobOutcomes.Running && EndedAt is null;

    [JsonIgnore]
    public bool HasFailed => Outcome is JobOutcomes.Failed or JobOutcomes.Abandoned;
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
