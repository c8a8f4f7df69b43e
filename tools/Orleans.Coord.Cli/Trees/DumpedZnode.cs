using System.Text.Json;

namespace Orleans.Coord.Cli;

/// <summary>A znode on its way from one place to another.</summary>
/// <param name="Below">Its path below the root of the subtree; empty for the root itself.</param>
/// <param name="Kind">persistent, ephemeral, container or ttl.</param>
/// <param name="Data">Its data.</param>
/// <param name="Acl">Its access control list; null for the default.</param>
/// <param name="TimeToLive">The time to live of the kind ttl; null for other kinds.</param>
internal sealed record DumpedZnode(
    string Below, string Kind, ReadOnlyMemory<byte> Data, IReadOnlyList<Acl>? Acl, TimeSpan? TimeToLive)
{
    /// <summary>Whether it is only a folder of a plain tar. An existing znode then keeps its data.</summary>
    public bool IsMereFolder { get; init; }

    /// <summary>How to create it again. Sessions do not move, so an ephemeral znode becomes persistent.</summary>
    public CreateMode Mode => Kind switch
    {
        "container" => CreateMode.Container,
        "ttl" => CreateMode.PersistentWithTtl,
        _ => CreateMode.Persistent,
    };

    /// <summary>One line of a dump.</summary>
    public string ToLine() => JsonText.Compose(json =>
    {
        json.WriteStartObject();
        json.WriteString("path", Below);
        if (Kind != "persistent")
        {
            json.WriteString("kind", Kind);
        }

        if (TimeToLive is { } ttl)
        {
            json.WriteNumber("ttlMs", (long)ttl.TotalMilliseconds);
        }

        if (Acl is not null && !Acl.SequenceEqual([Coord.Acl.Open]))
        {
            AclText.Write(json, "acl", Acl);
        }

        if (!Data.IsEmpty)
        {
            DataText.Write(json, "data", Data.Span);
        }

        json.WriteEndObject();
    });

    /// <summary>Reads a line of a dump.</summary>
    /// <exception cref="CliException">The line cannot be read.</exception>
    public static DumpedZnode Parse(string line, long number)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(line);
            JsonElement json = document.RootElement;
            string below = json.GetProperty("path").GetString()!;
            if (below.Length > 0 && Znodes.Resolve("/", below) != below)
            {
                throw new FormatException("its path is not valid");
            }

            return new(
                below,
                json.TryGetProperty("kind", out JsonElement kind) ? kind.GetString()! : "persistent",
                ReadData(json),
                json.TryGetProperty("acl", out JsonElement acl)
                    ? [.. acl.EnumerateArray().Select(static entry => AclText.Parse(entry.GetString()!))]
                    : null,
                json.TryGetProperty("ttlMs", out JsonElement ttl) ? TimeSpan.FromMilliseconds(ttl.GetInt64()) : null);
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException
            or KeyNotFoundException or CliException)
        {
            throw new CliException($"Line {number} is not from `coord dump`: {e.Message}");
        }
    }

    private static byte[] ReadData(JsonElement json) =>
        json.TryGetProperty("data", out JsonElement text) ? System.Text.Encoding.UTF8.GetBytes(text.GetString()!)
        : json.TryGetProperty("dataBase64", out JsonElement bytes) ? bytes.GetBytesFromBase64()
        : [];
}
