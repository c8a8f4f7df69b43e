using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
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

    /// <summary>A znode's metadata as an object's properties.</summary>
    public static void Write(Utf8JsonWriter json, string path, Stat stat)
    {
        json.WriteString("path", path);
        json.WriteString("kind", Znodes.Kind(stat));
        json.WriteNumber("version", stat.Version);
        json.WriteNumber("dataLength", stat.DataLength);
        json.WriteNumber("children", stat.NumChildren);
        json.WriteNumber("childVersion", stat.Cversion);
        json.WriteNumber("aclVersion", stat.Aversion);
        json.WriteString("createdZxid", Units.Hex(stat.Czxid));
        json.WriteString("modifiedZxid", Units.Hex(stat.Mzxid));
        json.WriteString("childrenZxid", Units.Hex(stat.Pzxid));
        json.WriteString("created", DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime));
        json.WriteString("modified", DateTimeOffset.FromUnixTimeMilliseconds(stat.Mtime));
        if (Znodes.IsEphemeral(stat))
        {
            json.WriteString("session", Units.Hex(stat.EphemeralOwner));
        }

        if (Znodes.TimeToLive(stat) is { } ttl)
        {
            json.WriteNumber("ttlMs", (long)ttl.TotalMilliseconds);
        }
    }

    /// <summary>An array of strings.</summary>
    public static void Write(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }

    // .NET escapes emoji and no-break spaces with every encoder, and then nobody can read or grep them. An escaped
    // backslash is matched too, so that the text after it is not taken for an escape.
    [GeneratedRegex(@"\\\\|\\u00A0|\\uD[89AB]..\\uD[C-F]..")]
    private static partial Regex NeedlessEscape();
}
