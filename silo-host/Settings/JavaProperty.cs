using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.SiloHost;

/// <summary>One key and value of a file in the format of Java's <c>Properties</c>, and where they stand.</summary>
internal sealed partial record JavaProperty(string File, long Line, string Key, string Value)
{
    /// <summary>Reads a file. Values lose their outer blanks, as in ZooKeeper.</summary>
    /// <exception cref="InputException">It cannot be read.</exception>
    public static List<JavaProperty> ReadAll(string file)
    {
        List<JavaProperty> all = [];
        using var text = new InputText(InputText.OpenFile(file), file);
        while (text.ReadLine()?.TrimStart() is { } line)
        {
            if (line.Length == 0 || line[0] is '#' or '!')
            {
                continue;
            }

            long number = text.LineNumber;
            // An odd number of backslashes at the end continues the line.
            while ((line.Length - line.TrimEnd('\\').Length) % 2 == 1)
            {
                line = line[..^1] + text.ReadLine()?.TrimStart();
            }

            GroupCollection parts = Pair().Match(line).Groups;
            all.Add(new(file, number, Unescape(parts["key"].Value), Unescape(parts["value"].Value).Trim()));
        }

        return all;
    }

    /// <summary>The value as true or false.</summary>
    /// <exception cref="InputException">It is neither.</exception>
    public bool AsBool() => bool.TryParse(Value, out bool flag) ? flag : throw Invalid("true or false");

    /// <summary>The value as a number, which may be hexadecimal.</summary>
    /// <exception cref="InputException">It is none.</exception>
    public long AsNumber() =>
        (Value.StartsWith("0x", StringComparison.OrdinalIgnoreCase)
            ? long.TryParse(Value.AsSpan(2), NumberStyles.AllowHexSpecifier, null, out long number)
            : long.TryParse(Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number))
        ? number
        : throw Invalid("a whole number");

    /// <summary>The error for a value that cannot be used.</summary>
    public InputException Invalid(string allowed) => new(
        File, Line,
        $"{Key} is '{Value}'; it must be {allowed}."
        + (Value.Contains('#', StringComparison.Ordinal) ? " A comment needs a line of its own." : ""));

    private static string Unescape(string text) => Escape().Replace(text, static escape => escape.Value[1..] switch
    {
        ['u', _, _, _, _] code => ((char)Convert.ToUInt16(code[1..], 16)).ToString(),
        "t" => "\t",
        "n" => "\n",
        "r" => "\r",
        "f" => "\f",
        string itself => itself,
    });

    [GeneratedRegex(@"\A(?<key>(\\.|[^\\=:\s])*)\s*[=:]?(?<value>.*)")]
    private static partial Regex Pair();

    [GeneratedRegex(@"\\(u[0-9a-fA-F]{4}|.)")]
    private static partial Regex Escape();
}
