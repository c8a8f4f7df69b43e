using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Cli;

/// <summary>One session, as far as the servers report it.</summary>
internal sealed record SessionReport(long Id)
{
    /// <summary>Its client's address; null if it is not connected to any of the servers.</summary>
    public string? From { get; init; }

    /// <summary>The server that it is connected to.</summary>
    public string? Server { get; init; }

    /// <summary>Its time-out in milliseconds.</summary>
    public long? TimeoutMs { get; init; }

    /// <summary>When it connected to that server, in milliseconds since 1970.</summary>
    public long? SinceMs { get; init; }

    /// <summary>The number of requests without an answer yet.</summary>
    public long? Waiting { get; init; }

    /// <summary>Its last operation, as ZooKeeper's four-letter code.</summary>
    public string? LastOperation { get; init; }

    /// <summary>Its ephemeral znodes.</summary>
    public IReadOnlyList<string> Ephemerals { get; init; } = [];

    /// <summary>The paths that it watches; null if no server reports them.</summary>
    public IReadOnlyList<string>? Watches { get; init; }
}

/// <summary>
/// Reads the sessions with the four-letter words <c>cons</c>, <c>dump</c> and <c>wchc</c> from all servers.
/// </summary>
internal static partial class SessionReader
{
    /// <summary>The sessions that the servers report, those with the most ephemeral znodes first.</summary>
    /// <returns>The sessions, and whether a server has left out some of them or of their watches.</returns>
    /// <exception cref="CliException">No server answers, or none allows the words.</exception>
    public static async Task<(List<SessionReport> Found, bool IsCutShort)> ReadAsync(
        ConnectionSettings settings, CancellationToken cancellation)
    {
        Answers[] all = await Task.WhenAll(settings.Servers.Select(server => AskAsync(settings, server, cancellation)));
        Answers[] there = [.. all.Where(static one => one.Problem is null)];
        if (there.Length == 0)
        {
            throw new CliException(
                string.Join("; ", all.Select(static one => $"{one.Server} {one.Problem}")) + ".", ExitCode.Unreachable);
        }

        if (there.All(static one => one.Connections is null && one.Dump is null))
        {
            throw new CliException(
                "No server shows its sessions, because the four-letter words cons and dump are not allowed there. To "
                + "allow all words, set Coord:FourLetterWords=* on a silo, or 4lw.commands.whitelist=* on ZooKeeper.");
        }

        return (
            Merge(there),
            there.Any(static one => FourLetterWords.IsCutShort(one.Dump) || FourLetterWords.IsCutShort(one.Watches)));
    }

    /// <summary>Merges the servers' answers.</summary>
    internal static List<SessionReport> Merge(IReadOnlyList<Answers> answers)
    {
        var found = new Dictionary<long, SessionReport>();
        Dictionary<long, List<string>> watches = [];
        SessionReport Of(long id) => found.GetValueOrDefault(id) ?? new SessionReport(id);
        foreach (Answers one in answers)
        {
            foreach ((long id, List<string> paths) in Grouped(one.Dump ?? "", "Sessions with Ephemerals"))
            {
                found[id] = Of(id) with { Ephemerals = paths };
            }

            foreach (Match known in KnownSession().Matches(one.Dump ?? ""))
            {
                long id = Units.ParseZxid(known.Groups["id"].Value);
                found[id] = Of(id);
            }

            foreach ((long id, List<string> paths) in Grouped(one.Watches ?? "", ""))
            {
                watches[id] = paths;
            }
        }

        foreach (Answers one in answers)
        {
            foreach (Match match in Connection().Matches(one.Connections ?? ""))
            {
                long id = Units.ParseZxid(match.Groups["id"].Value);
                string facts = match.Groups["facts"].Value;
                found[id] = Of(id) with
                {
                    From = DashboardJson.Origin(match.Groups["from"].Value),
                    Server = one.Server,
                    TimeoutMs = Number(facts, "to"),
                    SinceMs = Number(facts, "est"),
                    Waiting = Number(facts, "queued"),
                    LastOperation = Text(facts, "lop"),
                };
            }
        }

        bool told = answers.Any(static one => one.Watches is not null);
        return
        [
            .. found.Values
                .Select(one => one with { Watches = told ? watches.GetValueOrDefault(one.Id) ?? [] : null })
                .OrderByDescending(static one => one.Ephemerals.Count).ThenBy(static one => one.Id),
        ];
    }

    // Reads lines with a session id, each followed by lines with a tab and a path.
    private static Dictionary<long, List<string>> Grouped(string text, string after)
    {
        var groups = new Dictionary<long, List<string>>();
        List<string>? current = null;
        int from = after.Length == 0 ? 0 : text.IndexOf(after, StringComparison.Ordinal);
        foreach (string line in from < 0 ? [] : text[from..].Split('\n'))
        {
            if (line.StartsWith("\t/", StringComparison.Ordinal))
            {
                current?.Add(line[1..].TrimEnd());
            }
            else if (line.StartsWith("0x", StringComparison.Ordinal))
            {
                groups[Units.ParseZxid(line.TrimEnd(':', '\r', ' '))] = current = [];
            }
            else
            {
                current = null;
            }
        }

        return groups;
    }

    private static async Task<Answers> AskAsync(
        ConnectionSettings settings, ServerAddress server, CancellationToken cancellation)
    {
        try
        {
            Task<string?> Ask(string word) => FourLetterWords.AskAsync(settings, server, word, cancellation);
            return new Answers(server.ToString(), await Ask("cons"), await Ask("dump"), await Ask("wchc"), null);
        }
        catch (IOException e)
        {
            return new Answers(server.ToString(), null, null, null, e.Message);
        }
    }

    private static string? Text(string facts, string name) =>
        Regex.Match(facts, $@"(?:^|,){name}=([^,)]*)") is { Success: true } match ? match.Groups[1].Value : null;

    private static long? Number(string facts, string name) =>
        long.TryParse(Text(facts, name), CultureInfo.InvariantCulture, out long value) ? value : null;

    [GeneratedRegex(@"^\s*/(?<from>\S+?)\[\d+\]\((?<facts>.*\bsid=(?<id>0x[0-9a-f]+).*)\)", RegexOptions.Multiline)]
    private static partial Regex Connection();

    // These lines appear in the lists by expiry, and in the lists of followers.
    [GeneratedRegex(@"^\t?(?<id>0x[0-9a-f]+)(?:\t\d+ms)?\r?$", RegexOptions.Multiline)]
    private static partial Regex KnownSession();

    /// <summary>The answers of one server; null for words that it does not allow.</summary>
    internal sealed record Answers(
        string Server, string? Connections, string? Dump = null, string? Watches = null, string? Problem = null);
}
