using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary>JSON without reflection, which would slow down each command's start.</summary>
internal static partial class JsonText
{
    /// <summary>One JSON value as text.</summary>
    public static string Compose(Action<Utf8JsonWriter> write, bool indented = false)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(
            buffer, new() { Indented = indented, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            write(json);
        }

        string text = Encoding.UTF8.GetString(buffer.WrittenSpan);
        return text.Contains("\\u", StringComparison.Ordinal)
            ? NeedlessEscape().Replace(text, static one => one.Length == 2 ? one.Value : Regex.Unescape(one.Value))
            : text;
    }

    /// <summary>One JSON value as text.</summary>
    public static string Compose(JsonNode value) => Compose(json => value.WriteTo(json));

    /// <summary>A znode's metadata.</summary>
    public static JsonObject Of(string path, Stat stat) => new JsonObject
    {
        ["path"] = path,
        ["kind"] = Znodes.Kind(stat),
        ["version"] = stat.Version,
        ["dataLength"] = stat.DataLength,
        ["children"] = stat.NumChildren,
        ["childVersion"] = stat.Cversion,
        ["aclVersion"] = stat.Aversion,
        ["createdZxid"] = Units.Hex(stat.Czxid),
        ["modifiedZxid"] = Units.Hex(stat.Mzxid),
        ["childrenZxid"] = Units.Hex(stat.Pzxid),
        ["created"] = DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime),
        ["modified"] = DateTimeOffset.FromUnixTimeMilliseconds(stat.Mtime),
        ["session"] = Znodes.IsEphemeral(stat) ? Units.Hex(stat.EphemeralOwner) : null,
        ["ttlMs"] = (long?)Znodes.TimeToLive(stat)?.TotalMilliseconds,
    }.WithoutNulls();

    /// <summary>An array with a value for each item.</summary>
    public static JsonArray ToJson<T>(this IEnumerable<T> items, Func<T, JsonNode?> value) =>
        new([.. items.Select(value)]);

    /// <summary>An array of strings.</summary>
    public static JsonArray ToJson(this IEnumerable<string> texts) => texts.ToJson(static text => text);

    /// <summary>Removes the properties that are null, except the named ones.</summary>
    public static JsonObject WithoutNulls(this JsonObject json, params ReadOnlySpan<string> except)
    {
        for (int i = json.Count - 1; i >= 0; i--)
        {
            if (json.GetAt(i) is (var name, null) && !except.Contains(name))
            {
                json.RemoveAt(i);
            }
        }

        return json;
    }

    // .NET escapes emoji and no-break spaces with every encoder, and then nobody can read or grep them. An escaped
    // backslash is matched too, so that the text after it is not taken for an escape.
    [GeneratedRegex(@"\\\\|\\u00A0|\\uD[89AB]..\\uD[C-F]..")]
    private static partial Regex NeedlessEscape();
}
