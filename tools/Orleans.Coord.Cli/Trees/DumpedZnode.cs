using System.Text;
using System.Text.Json.Nodes;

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
    // The owner field of a znode has 40 bits for it.
    private const long MaxTtlMs = (1L << 40) - 1;

    private static readonly string[] _keys = ["path", "data", "dataBase64", "kind", "acl", "ttlMs"];
    private static readonly string[] _kinds = ["persistent", "ephemeral", "container", "ttl"];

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
    public string ToLine()
    {
        JsonObject line = new JsonObject
        {
            ["path"] = Below,
            ["kind"] = Kind == "persistent" ? null : Kind,
            ["ttlMs"] = (long?)TimeToLive?.TotalMilliseconds,
            ["acl"] = Acl is null || Acl.SequenceEqual([Coord.Acl.Open]) ? null : Acl.Select(AclText.Format).ToJson(),
        }.WithoutNulls();
        return JsonText.Compose(Data.IsEmpty ? line : line.WithData(Data.Span));
    }

    /// <summary>Reads a line of a dump.</summary>
    /// <exception cref="FormatException">The line cannot be read; the message says why.</exception>
    public static DumpedZnode Parse(string text)
    {
        var line = new DumpLine(text, _keys);
        string path = line.Path("path") ?? throw new FormatException("the key \"path\" is missing.");
        string given = line.Text("kind") ?? _kinds[0];
        string kind = Array.Find(_kinds, one => one.Equals(given.Trim(), StringComparison.OrdinalIgnoreCase))
            ?? throw new FormatException($"\"kind\" is \"{given}\"; it must be one of {string.Join(", ", _kinds)}.");
        TimeSpan? ttl = (kind, line.Number("ttlMs")) switch
        {
            ("ttl", > 0 and <= MaxTtlMs and var ms) => TimeSpan.FromMilliseconds(ms),
            (not "ttl", null) => null,
            _ => throw new FormatException($"the kind ttl needs \"ttlMs\" from 1 to {MaxTtlMs}, and no other has it."),
        };
        return new(path.TrimEnd('/'), kind, DataOf(line), AclOf(line), ttl);
    }

    private static byte[] DataOf(DumpLine line)
    {
        (string? text, string? base64) = (line.Text("data"), line.Text("dataBase64"));
        if (base64 is null)
        {
            return Encoding.UTF8.GetBytes(text ?? "");
        }

        return text is not null ? throw new FormatException("there is both \"data\" and \"dataBase64\". Keep one.")
            : System.Buffers.Text.Base64.IsValid(base64) ? Convert.FromBase64String(base64)
            : throw new FormatException("\"dataBase64\" is not valid base64.");
    }

    private static Acl[]? AclOf(DumpLine line) => line.Texts("acl") switch
    {
        [] => throw new FormatException("\"acl\" is empty. Leave it out for a znode that is open to all."),
        var entries => entries?.Select(AclText.Parse).ToArray(),
    };
}
