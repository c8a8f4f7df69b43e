using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The data of a singleton's status znode, as JSON. Only a key that was paused or has failed has one. Where a key runs
/// is not in it, because the key's lock says that without a further write.
/// </summary>
internal sealed record SingletonRecord
{
    /// <summary>The record of a key that has no znode.</summary>
    public static readonly SingletonRecord None = new();

    /// <summary>Who has paused the key; null if it is not paused.</summary>
    public JobOrder? Paused { get; init; }

    /// <summary>The last error that was recorded; null if there was none.</summary>
    public WorkError? Error { get; init; }

    /// <summary>The id of the host of that error.</summary>
    public string? ErrorHost { get; init; }

    /// <summary>Whether no run has lasted or returned since that error.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFailing { get; init; }

    /// <summary>Reads a znode. Data that is no record counts as none, and is overwritten.</summary>
    public static SingletonRecord Parse(ZnodeData? node)
    {
        try
        {
            SingletonRecord? record = node is { Data.IsEmpty: false }
                ? JsonSerializer.Deserialize(node.Data.Span, WorkJson.Default.SingletonRecord)
                : null;
            return record is null or { Error.Text: null } ? None : record;
        }
        catch (JsonException)
        {
            return None;
        }
    }

    /// <summary>The record after a pause, or after its end; null if that changes nothing.</summary>
    /// <param name="order">Who pauses the key; null to resume it.</param>
    public SingletonRecord? WithPause(JobOrder? order) =>
        Paused is null == order is null ? null : this with { Paused = order };

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, WorkJson.Default.SingletonRecord);
}
