using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The data of a job's znode, as JSON. <c>coord jobs</c> and the dashboard read it too.</summary>
/// <param name="Schedule">The cron expression.</param>
/// <param name="TimeZone">Its time zone.</param>
/// <param name="After">Every occurrence up to this time was claimed, or left out.</param>
/// <param name="Next">When the next run is due; null while one is under way, or if there will be none.</param>
/// <param name="Last">The newest run; null before the first.</param>
internal sealed record JobState(
    string Schedule, string TimeZone, DateTimeOffset After, DateTimeOffset? Next = null, JobRecord? Last = null)
{
    /// <summary>Reads a znode's data; null if it is empty.</summary>
    /// <exception cref="FormatException">It is something else. Nothing overwrites it.</exception>
    public static JobState? Parse(ZnodeData? node, string path)
    {
        try
        {
            return node is null || node.Data.IsEmpty ? null
                : JsonSerializer.Deserialize(node.Data.Span, JobJson.Default.JobState) is { Schedule: not null } state
                    && state.After != default ? state
                : throw new JsonException("It has no schedule");
        }
        catch (JsonException e)
        {
            throw new FormatException(
                $"{path} does not hold the state of a job. Give the job another name, or empty the znode. {e.Message}",
                e);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JobJson.Default.JobState);
}

/// <summary>One run of an occurrence.</summary>
/// <param name="ScheduledFor">The occurrence.</param>
/// <param name="Attempt">How many runs of it have begun.</param>
/// <param name="Failures">How many of them have ended with an exception, a crash or a lost session.</param>
/// <param name="Runner">The machine and process.</param>
/// <param name="StartedAt">When it began.</param>
/// <param name="Outcome">One of <see cref="JobOutcomes"/>.</param>
/// <param name="EndedAt">When it ended; null if it has not, or nobody knows.</param>
/// <param name="Error">The exception's type and message.</param>
internal sealed record JobRecord(
    DateTimeOffset ScheduledFor, int Attempt, int Failures, string Runner, DateTimeOffset StartedAt, string Outcome,
    DateTimeOffset? EndedAt = null, string? Error = null);

/// <summary>The stored values of <see cref="JobRecord.Outcome"/>.</summary>
internal static class JobOutcomes
{
    /// <summary>
    /// Claimed. If the job's holder finds this, the run was interrupted: by its host's stop if it has an end, or else
    /// by a crash or a lost session.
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
