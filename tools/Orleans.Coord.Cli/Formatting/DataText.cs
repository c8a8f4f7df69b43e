using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace Orleans.Coord.Cli;

/// <summary>A znode's bytes as people read them.</summary>
internal static class DataText
{
    private const int BytesPerLine = 16;

    /// <summary>The text, or null if the bytes are not text.</summary>
    public static string? AsText(ReadOnlySpan<byte> data)
    {
        foreach (byte b in data)
        {
            if (b == 0x7f || (b < 0x20 && b is not ((byte)'\t' or (byte)'\n' or (byte)'\r')))
            {
                return null;
            }
        }

        // Some terminals obey these control characters too.
        return Utf8.IsValid(data) && Encoding.UTF8.GetString(data) is var text
            && !text.AsSpan().ContainsAnyInRange('\u0080', '\u009f') ? text : null;
    }

    /// <summary>Indented JSON, or null if the data is not a JSON object or array.</summary>
    public static string? AsJson(ReadOnlyMemory<byte> data)
    {
        // The parser would replace bytes that are not UTF-8.
        if (data.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..] || AsText(data.Span) is null)
        {
            return null;
        }

        try
        {
            using JsonDocument document = JsonDocument.Parse(data);
            return JsonText.Compose(document.RootElement.WriteTo, indented: true);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>The whole data as indented JSON, text, or a hex dump.</summary>
    public static string Pretty(ReadOnlyMemory<byte> data) =>
        AsJson(data) ?? AsText(data.Span) ?? HexDump(data.Span);

    /// <summary>The beginning of the data, on one line.</summary>
    public static string Preview(ReadOnlyMemory<byte> data, int columns)
    {
        if (data.IsEmpty)
        {
            return "(empty)";
        }

        // A character takes at most four bytes. If the cut splits the last one, the data must still count as text.
        int end = Math.Min(data.Length, columns * 4);
        while (end < data.Length && end > 0 && (data.Span[end] & 0xC0) == 0x80)
        {
            end--;
        }

        string line = AsText(data.Span[..end]) is { } text
            ? text.Replace("\r", "", StringComparison.Ordinal).Replace('\n', '⏎').Replace('\t', ' ')
            : "0x" + Convert.ToHexStringLower(data.Span[..Math.Min(end, columns / 2)]);
        return line.Length <= columns && end == data.Length ? line : line[..Math.Min(line.Length, columns - 1)] + "…";
    }

    /// <summary>A hex dump with sixteen bytes per line: offset, hex, characters.</summary>
    public static string HexDump(ReadOnlySpan<byte> data)
    {
        var text = new StringBuilder();
        for (int at = 0; at < data.Length; at += BytesPerLine)
        {
            ReadOnlySpan<byte> line = data.Slice(at, Math.Min(BytesPerLine, data.Length - at));
            text.Append($"{at:x8}  ");
            for (int i = 0; i < BytesPerLine; i++)
            {
                text.Append(i < line.Length ? $"{line[i]:x2} " : "   ").Append(i == 7 ? " " : "");
            }

            text.Append('|');
            foreach (byte b in line)
            {
                text.Append(b is >= 0x20 and < 0x7f ? (char)b : '.');
            }

            text.Append("|\n");
        }

        return text.ToString().TrimEnd('\n');
    }

    /// <summary>Adds data to an object: as <c>data</c> when it is text, as <c>dataBase64</c> when it is not.</summary>
    public static JsonObject WithData(this JsonObject json, ReadOnlySpan<byte> data)
    {
        string? text = AsText(data);
        json.Add(text is null ? "dataBase64" : "data", text ?? Convert.ToBase64String(data));
        return json;
    }
}
