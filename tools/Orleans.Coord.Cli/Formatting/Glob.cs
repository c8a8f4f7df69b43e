using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary>
/// A pattern for names: <c>*</c> is any characters, <c>?</c> one character, <c>[ab]</c> one of these. A pattern with a
/// slash is for whole paths. There <c>*</c> stays within a name, and <c>**</c> does not.
/// </summary>
internal sealed partial class Glob
{
    private readonly Regex _regex;
    private readonly bool _wholePath;

    /// <summary>Reads a pattern.</summary>
    public Glob(string pattern, bool ignoreCase = false)
    {
        _wholePath = pattern.Contains('/', StringComparison.Ordinal);
        RegexOptions options = RegexOptions.CultureInvariant | RegexOptions.NonBacktracking
            | (ignoreCase ? RegexOptions.IgnoreCase : RegexOptions.None);
        _regex = new Regex($"^{Token().Replace(pattern, Translate)}$", options);
    }

    /// <summary>Whether a znode's path, or its last name, matches.</summary>
    public bool Matches(string path) => _regex.IsMatch(_wholePath ? path : Znodes.Name(path));

    private static string Translate(Match token) => token.Value switch
    {
        "**" => ".*",
        "*" => "[^/]*",
        "?" => "[^/]",
        ['[', var first, .. var rest, ']'] =>
            $"[{(first == '!' ? '^' : first)}{rest}]".Replace("\\", "\\\\", StringComparison.Ordinal),
        var letter => Regex.Escape(letter),
    };

    [GeneratedRegex(@"\*\*|\[[^\]]+\]|.", RegexOptions.Singleline)]
    private static partial Regex Token();
}
