using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>The filter of a view's list. The server applies it, so the page gets a screenful of any list.</summary>
/// <param name="Text">What the reader has typed; empty for all.</param>
internal sealed record ListFilter(string Text)
{
    /// <summary>The most cards of one answer.</summary>
    public const int MaxShown = 50;

    /// <summary>Whether a text contains the filter, in any letter case.</summary>
    public bool Matches(string? text) => (text ?? "").Contains(Text, StringComparison.OrdinalIgnoreCase);

    /// <summary>The answer to the page.</summary>
    /// <param name="name">The view's name.</param>
    /// <param name="cards">The first matches.</param>
    /// <param name="matches">How many match.</param>
    /// <param name="total">How many there are.</param>
    /// <param name="notes">Sentences that say what is missing.</param>
    /// <param name="age">When they were counted.</param>
    public static JsonObject Answer(
        string name, IEnumerable<JsonNode> cards, int matches, int total, IEnumerable<string> notes,
        TimeSpan age = default) => new()
        {
            [name] = new JsonArray([.. cards]),
            ["matches"] = matches,
            ["total"] = total,
            ["notes"] = DashboardJson.Texts(notes),
            ["age_ms"] = (long)age.TotalMilliseconds,
            ["error"] = null,
        };
}

/// <summary>Something that the overview reports, and the view and filter that show it.</summary>
internal sealed record Trouble(string Text, string View, string Filter)
{
    /// <summary>The beginning of a time that ends the text, in milliseconds since 1970; null for none.</summary>
    public long? SinceMs { get; init; }

    /// <summary>The sentence in the text that a health check may say too.</summary>
    public string Cause { get; init; } = Text;

    /// <summary>Whether it only says what could not be checked.</summary>
    public bool IsNote { get; init; }

    /// <summary>The form for the page.</summary>
    public JsonNode ToJson() => new JsonObject
    {
        ["text"] = Text, ["view"] = View, ["filter"] = Filter, ["since"] = SinceMs, ["note"] = IsNote,
        ["cause"] = Cause,
    };
}
