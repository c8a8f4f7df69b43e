using System.Text.RegularExpressions;

namespace Orleans.Coord.Client;

/// <summary>Access control entries as <c>SCHEME:ID:PERMISSIONS</c>, the way ZooKeeper's tools write them.</summary>
internal static partial class AclText
{
    private const string Letters = "rwcda";

    /// <summary>An entry as text.</summary>
    public static string Format(Acl entry) => $"{entry.Scheme}:{entry.Id}:{Format(entry.Permissions)}";

    /// <summary>An entry for a terminal. Any client can choose an id, so control characters are spelled out.</summary>
    public static string Show(Acl entry) => string.Concat(
        Format(entry).Select(static letter => char.IsControl(letter) ? $"\\x{(int)letter:x2}" : letter.ToString()));

    /// <summary>Permissions as letters, in ZooKeeper's order <c>cdrwa</c>.</summary>
    public static string Format(Permissions permissions) => string.Concat("cdrwa".Where(
        letter => permissions.HasFlag(Permission(letter))));

    /// <summary>
    /// Reads an entry. The id may contain colons, as with <c>digest</c>, and is empty for <c>auth</c>.
    /// </summary>
    /// <exception cref="FormatException">It cannot be read.</exception>
    public static Acl Parse(string text)
    {
        text = text.Trim();
        int first = text.IndexOf(':', StringComparison.Ordinal);
        int last = text.LastIndexOf(':');
        string letters = text[(last + 1)..].ToLowerInvariant();
        if (first <= 0 || last == first || letters.Any(letter => !Letters.Contains(letter)))
        {
            throw new FormatException(
                $"'{text}' is not an access control entry. Write SCHEME:ID:PERMISSIONS, for instance world:anyone:r or "
                + "auth::cdrwa; the permissions are c(reate), d(elete), r(ead), w(rite) and a(dmin).");
        }

        return new(
            letters.Aggregate(Permissions.None, (all, letter) => all | Permission(letter)),
            text[..first],
            text[(first + 1)..last]);
    }

    /// <summary>Reads entries, each an argument of its own or separated by commas. An id may contain commas.</summary>
    public static IReadOnlyList<Acl> ParseAll(IEnumerable<string> texts) =>
        [.. texts.SelectMany(text => Separator().Split(text)).Where(static text => text.Length > 0).Select(Parse)];

    // A separator after a whole entry, and not a comma or a blank in a certificate's subject.
    [GeneratedRegex(@"(?<=:.*:[a-z]*)\s*,[,\s]*|(?<=:.*:[cdrwaCDRWA]+)[,;\s]+")]
    private static partial Regex Separator();

    private static Permissions Permission(char letter) => letter switch
    {
        'r' => Permissions.Read,
        'w' => Permissions.Write,
        'c' => Permissions.Create,
        'd' => Permissions.Delete,
        _ => Permissions.Admin,
    };
}
