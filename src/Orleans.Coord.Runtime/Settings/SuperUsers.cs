using System.Text.RegularExpressions;

namespace Orleans.Coord.Runtime;

/// <summary>Reads the three settings that name super users. Each has a separator that its ids cannot end in.</summary>
internal static partial class SuperUsers
{
    /// <summary>All of them.</summary>
    public static (string Scheme, string Id)[] Of(CoordSettings settings) =>
    [
        .. OfDigest(settings).Select(static id => ("digest", id)),
        .. OfSasl(settings).Select(static id => ("sasl", id)),
        .. Parts(Subject(), settings.ClientTls.SuperUser).Select(static id => ("x509", id)),
    ];

    /// <summary>Those of the scheme digest. A user's name may have commas, but a hash has none.</summary>
    public static IEnumerable<string> OfDigest(CoordSettings settings) => Parts(Digest(), settings.SuperDigest ?? "");

    /// <summary>Those of the scheme sasl. The name of a single user may have commas.</summary>
    public static IEnumerable<string> OfSasl(CoordSettings settings) =>
        settings.Sasl.Users.ContainsKey(settings.Sasl.SuperUser)
            ? [settings.Sasl.SuperUser]
            : Authentication.Split(settings.Sasl.SuperUser);

    private static IEnumerable<string> Parts(Regex part, string list) =>
        part.Matches(list).Select(static match => match.Value);

    [GeneratedRegex(@"[^,\s][^:]*(:[^,\s]*)?")]
    private static partial Regex Digest();

    // A subject has a backslash before its own semicolons, and before a blank at its end.
    [GeneratedRegex(@"(\\.|[^;\\\s])(\s*(\\.|[^;\\\s]))*")]
    private static partial Regex Subject();
}
