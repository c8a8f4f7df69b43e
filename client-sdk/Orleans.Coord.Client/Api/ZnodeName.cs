using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Client;

/// <summary>Makes names of znodes from texts such as ids, which may contain anything.</summary>
public static class ZnodeName
{
    // It leaves room for parents and contenders, also if a path has several such names.
    private const int LongestEscaped = 1024;

    /// <summary>
    /// A valid name for any text, to be used as in <c>$"/locks/orders/{ZnodeName.From(id)}"</c>. Different texts get
    /// different names, and a text gets the same name in every process and release. ASCII letters, digits and
    /// <c>-._~</c> stay, and other characters are escaped as in a URL. If that takes more than 1,024 characters, the
    /// name is <c>#</c> and the text's SHA-256.
    /// </summary>
    /// <param name="text">Any text, also an empty one.</param>
    public static string From(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Escaped(text) is { Length: <= LongestEscaped } escaped ? escaped : Hashed(text);
    }

    // A znode cannot be named only with dots, and a slash would begin another level.
    internal static string Escaped(string text) => text.Length == 0 ? "#"
        : text.AsSpan().ContainsAnyExcept('.') ? Uri.EscapeDataString(text)
        : text.Replace(".", "%2E", StringComparison.Ordinal);

    // No other escaped name has a # before further characters.
    internal static string Hashed(string text) =>
        "#" + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>The error for a path that <see cref="ZnodePath.IsValid"/> has refused.</summary>
    internal static ArgumentException InvalidPath(string path, string? parameter) => new(
        $"'{path}' is not a valid path. " + (path.StartsWith('/')
            ? path[1..].Split('/').Select(FaultOf).FirstOrDefault(static fault => fault is not null)
            : "A path begins with a slash: /locks/report"),
        parameter);

    /// <summary>Why a text cannot name one znode, and the cure; null if it can.</summary>
    internal static string? FaultOf(string name)
    {
        const string Cure = "ZnodeName.From makes a name of any text";
        if (name is "" or "." or "..")
        {
            return $"A name cannot be empty, '.' or '..'. {Cure}";
        }

        foreach (Rune letter in name.EnumerateRunes())
        {
            if (letter.Value == '/' || !ZnodePath.IsValid(Encoding.UTF8.GetBytes($"/a{letter}")))
            {
                return $"A name cannot contain {(letter.Value == '/' ? "a slash" : $"U+{letter.Value:X4}")}. {Cure}";
            }
        }

        return null;
    }
}
