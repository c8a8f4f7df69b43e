using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// What a process tells about itself and its work, in an ephemeral znode. The znode's name is
/// the one that the process has among the hosts of jobs and of plain singletons. Nothing depends on this record.
/// </summary>
/// <param name="Name">The process's name, as locks and statuses have it.</param>
/// <param name="Standby">Whether it takes no work.</param>
/// <param name="Jobs">The names of its jobs.</param>
/// <param name="Singletons">The names of its singletons.</param>
/// <param name="Leaders">Its leader services.</param>
/// <param name="ClockProblem">Why its clock keeps it from running jobs, in a sentence; null if it does not.</param>
internal sealed record ProcessRecord(
    string Name, bool Standby, IReadOnlyList<string> Jobs, IReadOnlyList<string> Singletons,
    IReadOnlyList<LeaderRecord> Leaders, string? ClockProblem)
{
    /// <summary>The parent of the processes' znodes.</summary>
    public const string Parent = "/coord-processes";

    /// <summary>Its part in a log that is in a store; null if it has none.</summary>
    public SiloRecord? Silo { get; init; }

    /// <summary>Reads a znode's data; null if it is something else.</summary>
    public static ProcessRecord? Parse(ReadOnlySpan<byte> data)
    {
        try
        {
            return JsonSerializer.Deserialize(data, WorkJson.Default.ProcessRecord) is
                { Name: not null, Jobs: not null, Singletons: not null, Leaders: { } leaders } record
                && leaders.All(static leader => leader is { Service: not null, Path: not null })
                    ? record
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, WorkJson.Default.ProcessRecord);
}

/// <summary>The silo of a process whose log is in a store.</summary>
/// <param name="Address">Its address, as Orleans' logs have it.</param>
/// <param name="OwnsLog">Whether it serves the log.</param>
internal sealed record SiloRecord(string Address, bool OwnsLog)
{
    /// <summary>Whether it reaches the owner through the database, because no socket gets through.</summary>
    public bool UsesDatabase { get; init; }

    /// <summary>How full the tree is. Only the owner knows. It is coarse, because each change costs a write.</summary>
    public int? TreePercent { get; init; }

    /// <summary>The memory above which the tree is full. Only the owner knows.</summary>
    public long? MaxTreeBytes { get; init; }
}

/// <summary>Among the services of a process whose log is in a store.</summary>
/// <param name="DescribeAsync">Tells of its silo, or gives null while there is none. It never fails.</param>
internal sealed record OwnSilo(Func<Task<SiloRecord?>> DescribeAsync);

/// <summary>A leader service in one process.</summary>
/// <param name="Service">The name of its class.</param>
/// <param name="Path">Its election.</param>
internal sealed record LeaderRecord(string Service, string Path)
{
    /// <summary>Whether this process leads.</summary>
    public bool Leads { get; init; }

    /// <summary>Its last error in this process; null if it has had none.</summary>
    public WorkError? Error { get; init; }

    /// <summary>Whether no leader has been seen to last since that error.</summary>
    public bool IsFailing { get; init; }

    /// <summary>What is wrong with it, in a sentence; null if nothing is. During standby it is out of date.</summary>
    [JsonIgnore]
    public string? Problem => IsFailing ? $"The leader service {Service} fails: {Error?.Text.TrimEnd('.')}." : null;
}

/// <summary>The exception that has ended a term of a singleton or a leader service.</summary>
/// <param name="Text">The types and messages of the exception and its inner ones.</param>
/// <param name="At">When it was thrown.</param>
/// <param name="Process">Where it was thrown.</param>
/// <param name="After">How long the term had lasted.</param>
internal sealed record WorkError(string Text, DateTimeOffset At, string Process, TimeSpan After)
{
    // A term that has worked for longer than this has not waited for a time-out.
    private static readonly TimeSpan LongestTimeOut = TimeSpan.FromMinutes(2);

    /// <summary>
    /// How long a term must last to show that the failure is over. Work that waits for a time-out before it throws
    /// would otherwise look healthy in each term.
    /// </summary>
    [JsonIgnore]
    public TimeSpan Proof => After > TermPace.Most / 2 && After < LongestTimeOut ? 2 * After : TermPace.Most;
}

/// <summary>Reads and writes the records of processes and singletons without reflection.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ProcessRecord))]
[JsonSerializable(typeof(SingletonRecord))]
internal sealed partial class WorkJson : JsonSerializerContext;
