using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Rewrites Java's regular expressions for .NET. Some of Java's forms are errors there, such as <c>\Q…\E</c>. Others
/// silently mean something else, such as <c>\w</c> and <c>[a-z&amp;&amp;[^x]]</c>, and would give a principal the
/// wrong identity.
/// </summary>
internal static partial class JavaPattern
{
    private static readonly Dictionary<string, string> _classes = new(StringComparer.Ordinal)
    {
        ["d"] = "[0-9]",
        ["w"] = "[a-zA-Z0-9_]",
        ["s"] = @"[ \t-\r]",
        ["Lower"] = "[a-z]",
        ["Upper"] = "[A-Z]",
        ["Alpha"] = "[a-zA-Z]",
        ["Digit"] = "[0-9]",
        ["Alnum"] = "[a-zA-Z0-9]",
        ["XDigit"] = "[0-9a-fA-F]",
        ["Punct"] = @"[!-/:-@\[-`{-~]",
        ["Graph"] = "[!-~]",
        ["Print"] = "[ -~]",
        ["Blank"] = @"[ \t]",
        ["Space"] = @"[ \t-\r]",
        ["ASCII"] = @"[\x00-\x7F]",
    };

    /// <summary>The same pattern in .NET's syntax. What neither knows stays, so that .NET refuses it.</summary>
    public static string Translate(string pattern)
    {
        string unquoted = Quotation().Replace(pattern, static found => found.Groups["text"] is { Success: true } text
            ? string.Concat(text.Value.Select(Literal))
            : found.Value);
        return Sequence(new Queue<string>(Token().Matches(unquoted).Select(static one => one.Value)), isGroup: false);
    }

    /// <summary>The same replacement in .NET's syntax.</summary>
    /// <exception cref="ArgumentException">It names a group that the pattern lacks.</exception>
    public static string TranslateReplacement(string replacement, Regex pattern) =>
        Reference().Replace(replacement, found =>
        {
            if (found.Value[0] == '\\')
            {
                return found.Value == @"\$" ? "$$" : found.Value[1..];
            }

            // Java takes as many digits as still name a group. The rest is text.
            string name = found.Value[1..].Trim('{', '}');
            int length = name.Length;
            while (length > 1 && found.Value[1] != '{' && pattern.GroupNumberFromName(name[..length]) < 0)
            {
                length--;
            }

            return pattern.GroupNumberFromName(name[..length]) >= 0 && length > 0
                ? $"${{{name[..length]}}}{name[length..]}"
                : throw new ArgumentException($"its pattern has no group {found.Value}");
        });

    private static string Sequence(Queue<string> tokens, bool isGroup)
    {
        var text = new StringBuilder();
        while (!(isGroup && tokens.TryPeek(out string? end) && end == ")") && tokens.TryDequeue(out string? token))
        {
            string atom = token == "[" ? Class(tokens) : token == "(" ? Group(tokens) : Escape(token);
            string quantifier = token == "|" ? "" : Quantifier(tokens);
            // A further plus makes a quantifier possessive.
            text.Append(quantifier.Length > 0 && Skip(tokens, "+") ? $"(?>{atom}{quantifier})" : atom + quantifier);
        }

        return text.ToString();
    }

    private static string Group(Queue<string> tokens)
    {
        string head = Skip(tokens, "?") ? "?" : "";
        string inner = head + Sequence(tokens, isGroup: true);
        if (!Skip(tokens, ")"))
        {
            return "(" + inner;
        }

        // Java numbers named groups in their place, and .NET after all others. So each also gets one without a name.
        return GroupName().IsMatch(inner) ? $"(({inner}))" : $"({inner})";
    }

    private static string Quantifier(Queue<string> tokens)
    {
        string text = tokens.TryPeek(out string? next) && next is "*" or "+" or "?" or "{" ? tokens.Dequeue() : "";
        while (text is ['{', ..] and not [.., '}'] && tokens.TryDequeue(out next))
        {
            text += next;
        }

        return text;
    }

    // A class becomes a choice, because .NET has neither classes within classes nor intersections.
    private static string Class(Queue<string> tokens)
    {
        bool isNegated = Skip(tokens, "^");
        string required = "";
        List<string> choices = [];
        while (choices.Count == 0 || !Skip(tokens, "]"))
        {
            if (!tokens.TryDequeue(out string? token))
            {
                throw new ArgumentException("a [ lacks its ]");
            }

            if (token == "&" && choices.Count > 0 && Skip(tokens, "&"))
            {
                required += $"(?={string.Join('|', choices)})";
                choices.Clear();
            }
            else if (token != "[" && Escape(token) == token && tokens.Take(2).ToArray() is ["-", not ("]" or "[")])
            {
                tokens.Dequeue();
                choices.Add($"[{InClass(token)}-{InClass(tokens.Dequeue())}]");
            }
            else
            {
                choices.Add(token == "[" ? Class(tokens) : Escape(InClass(token)));
            }
        }

        string all = $"(?>{required}(?:{string.Join('|', choices)}))";
        return isNegated ? Not(all) : all;

        static string InClass(string token) => token.Length == 1 ? Literal(token[0]) : token;
    }

    private static string Escape(string token)
    {
        if (token is not ['\\', var letter, ..])
        {
            return token;
        }

        bool isProperty = letter is 'p' or 'P';
        string name = isProperty ? token[2..].Trim('{', '}') : $"{char.ToLowerInvariant(letter)}";
        string? known = isProperty && name.Length == 1 ? $@"\p{{{name}}}" : _classes.GetValueOrDefault(name);
        return known is not null ? (char.IsUpper(letter) ? Not(known) : known)
            : letter == '_' ? "_"
            : token;
    }

    private static string Not(string one) => $@"(?:(?!{one})[\s\S])";

    private static string Literal(char one) => string.Create(CultureInfo.InvariantCulture, $@"\u{(int)one:X4}");

    private static bool Skip(Queue<string> tokens, string token) =>
        tokens.TryPeek(out string? next) && next == token && tokens.TryDequeue(out _);

    [GeneratedRegex(@"\\Q(?<text>.*?)(\\E|\z)|\\.", RegexOptions.Singleline)]
    private static partial Regex Quotation();

    [GeneratedRegex(@"\\[pP](\{\w*\}|\w)|\\u[0-9a-fA-F]{4}|\\x[0-9a-fA-F]{2}|\\?.", RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex(@"\A\?<[a-zA-Z]")]
    private static partial Regex GroupName();

    [GeneratedRegex(@"\\.|\$(\{\w*\}|[0-9]*)")]
    private static partial Regex Reference();
}
