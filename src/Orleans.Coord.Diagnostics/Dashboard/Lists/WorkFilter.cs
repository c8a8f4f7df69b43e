using System.Text.RegularExpressions;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// The filter of jobs and singletons. Its text is a part of a name, a key, a process or an error, or it is a state.
/// The terms <c>of:CLASS</c>, <c>on:PROCESS</c> and <c>is:STATE</c> must fit exactly, so a count leads to its keys.
/// A value with spaces stands in quotes, in which a quote is doubled.
/// </summary>
internal sealed partial class WorkFilter(ListFilter typed)
{
    private readonly ListFilter _rest = new(Term().Replace(typed.Text, "").Trim());
    private readonly (string Name, string Value)[] _terms = [.. Term().Matches(typed.Text).Select(Parse)];

    /// <summary>The term for the keys of a class.</summary>
    public static string Of(string name) => "of:" + Quoted(name);

    /// <summary>The term for the work of a process.</summary>
    public static string On(string process) => "on:" + Quoted(process);

    /// <summary>Whether the reader has typed the item's key or name in full.</summary>
    public bool Names(WorkItem item) => item.Key == _rest.Text || item.Label == _rest.Text;

    /// <summary>Whether the list shows an item.</summary>
    public bool Matches(WorkItem item) =>
        // A key may look like a term.
        item.Key == typed.Text || (_terms.All(term => Fits(item, term.Name, term.Value)) && HasText(item));

    [GeneratedRegex("(?<![^ ])(of|on|is):(?:\"((?:[^\"]|\"\")*)\"|([^ ]+))")]
    private static partial Regex Term();

    private static string Quoted(string value) =>
        value.ContainsAny(' ', '"') ? $"\"{value.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : value;

    private static (string, string) Parse(Match term) => (
        term.Groups[1].Value,
        term.Groups[2].Success
            ? term.Groups[2].Value.Replace("\"\"", "\"", StringComparison.Ordinal)
            : term.Groups[3].Value);

    private static bool Fits(WorkItem item, string term, string value) => term switch
    {
        "of" => item.Class.Name == value,
        "on" => item.Host == value,
        _ => IsIn(item, value),
    };

    private static bool IsIn(WorkItem item, string state) => state.ToUpperInvariant() switch
    {
        "PAUSED" => item.IsPaused,
        "FAILED" or "FAILING" => item.HasFailed,
        "TROUBLED" => item.Problem is not null,
        _ => false,
    };

    // Messages name a job's key as Job[key].
    private bool HasText(WorkItem item) => _rest.Matches(item.Label) || _rest.Matches(item.Host)
        || _rest.Matches(item.Problem) || _rest.Matches(item.Error) || IsIn(item, _rest.Text)
        || _rest.Matches(CoordJobStatus.TitleOf(item.Class.Name, item.Key));
}
