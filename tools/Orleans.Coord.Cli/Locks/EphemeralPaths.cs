namespace Orleans.Coord.Cli;

/// <summary>
/// Finds ephemeral znodes with the four-letter words <c>dump</c> and <c>cons</c>, so that commands need not read a
/// whole large tree.
/// </summary>
internal static class EphemeralPaths
{
    /// <summary>The paths of all ephemeral znodes at and below a root; null if no server reports them.</summary>
    public static async Task<List<string>?> TryReadAsync(
        ConnectionSettings settings, string root, CancellationToken cancellation)
    {
        // The word reports whole paths, without regard to the root in the connection string.
        if (settings.Root.Length > 0)
        {
            return null;
        }

        foreach (ServerAddress server in settings.Servers)
        {
            if (await FourLetterWords.TryAskAsync(settings, server, "dump", cancellation) is { } text
                && text.Contains("Sessions with Ephemerals", StringComparison.Ordinal))
            {
                return FourLetterWords.IsCutShort(text)
                    ? null
                    : [.. Parse(text).Where(path => Znodes.IsWithin(path, root))];
            }
        }

        return null;
    }

    /// <summary>The client addresses of sessions, as far as the servers report them.</summary>
    public static async Task<Dictionary<long, string>> ReadOriginsAsync(
        ConnectionSettings settings, CancellationToken cancellation)
    {
        string?[] answers = await Task.WhenAll(
            settings.Servers.Select(server => FourLetterWords.TryAskAsync(settings, server, "cons", cancellation)));
        return SessionReader.Merge([.. answers.Select(static text => new SessionReader.Answers("", text))])
            .ToDictionary(static session => session.Id, static session => session.From!);
    }

    /// <summary>The paths in an answer to <c>dump</c>: the lines that begin with a tab.</summary>
    internal static IEnumerable<string> Parse(string text) =>
        text.Split('\n').Where(static line => line.StartsWith("\t/", StringComparison.Ordinal))
            .Select(static line => line.Trim());
}
