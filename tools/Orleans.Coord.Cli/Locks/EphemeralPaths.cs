using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary>
/// Finds ephemeral znodes with the four-letter words <c>dump</c> and <c>cons</c>, so that commands need not read a
/// whole large tree.
/// </summary>
internal static partial class EphemeralPaths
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
            if (await TryAskAsync(settings, server, "dump", cancellation) is { } text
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
            settings.Servers.Select(server => TryAskAsync(settings, server, "cons", cancellation)));
        var origins = new Dictionary<long, string>();
        foreach (Match connection in answers.SelectMany(text => Connection().Matches(text ?? "")))
        {
            origins[Units.ParseZxid(connection.Groups["session"].Value)] =
                DashboardJson.Origin(connection.Groups["from"].Value);
        }

        return origins;
    }

    /// <summary>The paths in an answer to <c>dump</c>: the lines that begin with a tab.</summary>
    internal static IEnumerable<string> Parse(string text) =>
        text.Split('\n').Where(static line => line.StartsWith("\t/", StringComparison.Ordinal))
            .Select(static line => line.Trim());

    private static async Task<string?> TryAskAsync(
        ConnectionSettings settings, ServerAddress server, string word, CancellationToken cancellation)
    {
        try
        {
            return await FourLetterWords.AskAsync(settings, server, word, cancellation);
        }
        catch (IOException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^\s*/(?<from>\S+?)\[\d+\]\(.*\bsid=(?<session>0x[0-9a-f]+)", RegexOptions.Multiline)]
    private static partial Regex Connection();
}
