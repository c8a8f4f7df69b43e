namespace Orleans.Coord.Replication;

/// <summary>Shortens the subject of a certificate, which is written as in RFC 2253.</summary>
internal static class CertificateNames
{
    /// <summary>
    /// The subject with only the chosen attributes, in its own order: <c>CN=app</c> of <c>CN=app,OU=7,O=Example</c>.
    /// Null if it lacks one of them, because a shorter name might be somebody else's.
    /// </summary>
    public static string? Shorten(string subject, IReadOnlyList<string> attributes)
    {
        List<string> kept = [];
        for (int start = 0, end; start < subject.Length; start = end + 1)
        {
            for (end = start; end < subject.Length && subject[end] is not (',' or '+'); end++)
            {
                end += subject[end] == '\\' && end + 1 < subject.Length ? 1 : 0;
            }

            string pair = subject[start..end];
            if (attributes.Any(attribute => Is(pair, attribute)))
            {
                kept.Add(pair);
            }
        }

        return kept.Count > 0 && attributes.All(attribute => kept.Exists(pair => Is(pair, attribute)))
            ? string.Join(',', kept)
            : null;
    }

    private static bool Is(string pair, string attribute) =>
        pair.StartsWith(attribute + "=", StringComparison.OrdinalIgnoreCase);
}
