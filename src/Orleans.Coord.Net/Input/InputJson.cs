using System.Text.Json;

namespace Orleans.Coord;

/// <summary>Explains errors in JSON that people have written or edited.</summary>
internal static class InputJson
{
    /// <summary>The column and the cause. The parser's own text counts lines and columns from 0.</summary>
    public static string Explain(JsonException error)
    {
        string cause = error.Message.Split(" LineNumber:")[0].Split(" Change the reader options")[0];
        // For a word without quotes the parser repeats the text that follows, where a password may be.
        return $"this is not valid JSON at column {error.BytePositionInLine + 1}. "
            + (cause.Contains("invalid JSON literal", StringComparison.Ordinal) ? "Text needs double quotes." : cause);
    }
}
