using System.Diagnostics;
using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>The state of one server, as it reports it. Unknown values are null.</summary>
internal sealed record ServerStatus(ServerAddress Server)
{
    private static readonly Dictionary<string, string> _none = [];

    /// <summary>Why it does not answer; null if it does.</summary>
    public string? Problem { get; init; }

    /// <summary>What to do about the problem.</summary>
    public string Remedy { get; init; } = "Check whether that silo runs, and whether its port is reachable from here.";

    /// <summary>Its own judgement of its health; null if it gives none, like ZooKeeper.</summary>
    public HealthReport? Report { get; init; }

    /// <summary>Whether it answers none of the words.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Whether it reports that it serves no requests, or only reads.</summary>
    public bool LacksQuorum { get; init; }

    /// <summary>leader, follower, observer, standalone or read-only.</summary>
    public string? Role { get; init; }

    /// <summary>Its newest zxid.</summary>
    public long? Zxid { get; init; }

    /// <summary>Its version.</summary>
    public string? Version { get; init; }

    /// <summary>The time to connect and get an answer.</summary>
    public TimeSpan RoundTrip { get; init; }

    /// <summary>The time of the request, as a stopwatch time stamp.</summary>
    public long AskedAt { get; init; }

    /// <summary>The average and maximum latency of its requests, in milliseconds.</summary>
    public (double Average, double Max)? LatencyMs { get; init; }

    /// <summary>All figures of mntr, by name without <c>zk_</c>.</summary>
    public IReadOnlyDictionary<string, string> Figures { get; init; } = _none;

    /// <summary>The number of connected clients.</summary>
    public long? Connections { get; init; }

    /// <summary>The number of waiting requests.</summary>
    public long? Outstanding { get; init; }

    /// <summary>The number of znodes in its tree.</summary>
    public long? Znodes { get; init; }

    /// <summary>The bytes of all paths and data.</summary>
    public long? DataBytes => Figure("approximate_data_size") ?? Report?.DataBytes;

    /// <summary>The age of its process.</summary>
    public long? UptimeMs => Figure("uptime") ?? Report?.UptimeMs;

    /// <summary>The number of packets received since it started.</summary>
    public long? Received { get; init; }

    /// <summary>Whether it is known to be a silo, and not a ZooKeeper.</summary>
    public bool IsSilo => Version?.StartsWith("coord ", StringComparison.Ordinal) == true;

    /// <summary>What is wrong with it: by its own judgement, or else by the same rules from its figures.</summary>
    public IReadOnlyList<HealthProblem> Problems => Report?.Problems
        ?? new Health(LacksQuorum && Role != "read-only" ? "looking" : Role, Metrics(), DateTimeOffset.UtcNow)
            .Problems();

    // A server that does not know the word logs a malformed request. So it is not asked if its answers show that.
    private bool MayJudgeItself =>
        Figures.Count > 0 ? Figures.ContainsKey("coord_health_serving") : IsSilo || Version is null;

    /// <summary>A figure of mntr as a whole number.</summary>
    public long? Figure(string name) => (long?)Exact(name);

    /// <summary>A figure of mntr with its decimals.</summary>
    public double? Exact(string name) =>
        Figures.TryGetValue(name, out string? text)
        && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double value)
            ? value
            : null;

    /// <summary>Asks a server.</summary>
    public static async Task<ServerStatus> ReadAsync(
        ConnectionSettings settings, ServerAddress server, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            string? srvr = await FourLetterWords.AskAsync(settings, server, "srvr", cancellation);
            TimeSpan roundTrip = Stopwatch.GetElapsedTime(start);
            string? mntr = await FourLetterWords.AskAsync(settings, server, "mntr", cancellation);
            ServerStatus status = Parse(server, srvr, mntr);
            if (status.MayJudgeItself)
            {
                string? health = await FourLetterWords.TryAskAsync(settings, server, HealthReport.Word, cancellation);
                status = Parse(server, srvr, mntr, health);
            }

            return status with { RoundTrip = roundTrip, AskedAt = start };
        }
        catch (UnansweredException e)
        {
            return new(server) { Problem = e.Message, Remedy = e.Remedy, AskedAt = start };
        }
        catch (IOException e)
        {
            return new(server) { Problem = e.Message, AskedAt = start };
        }
    }

    /// <summary>Reads the answers.</summary>
    internal static ServerStatus Parse(ServerAddress server, string? srvr, string? mntr, string? health = null)
    {
        HealthReport? report = HealthReport.TryParse(health);
        Dictionary<string, string> facts = Lines(srvr, ": ");
        Dictionary<string, string> figures = Lines(mntr, "\t");
        figures = figures.ToDictionary(
            static pair => pair.Key.StartsWith("zk_", StringComparison.Ordinal) ? pair.Key[3..] : pair.Key,
            static pair => pair.Value);
        var status = new ServerStatus(server)
        {
            Report = report,
            IsSilent = srvr is null && mntr is null && report is null,
            Figures = figures,
            Role = facts.GetValueOrDefault("Mode") ?? figures.GetValueOrDefault("server_state") ?? report?.State,
            Zxid = facts.TryGetValue("Zxid", out string? zxid) ? Units.ParseZxid(zxid) : report?.Zxid,
            Version =
                ShortVersion(facts.GetValueOrDefault("Zookeeper version") ?? figures.GetValueOrDefault("version")),
        };
        return status with
        {
            LacksQuorum = status.Role is "read-only" or "looking" or Health.Silent
                || (srvr ?? mntr)?.Contains("not currently serving", StringComparison.Ordinal) == true,
            LatencyMs = Latency(facts, status),
            Connections = Number(facts, "Connections") ?? status.Figure("num_alive_connections"),
            Outstanding = Number(facts, "Outstanding") ?? status.Figure("outstanding_requests"),
            Znodes = Number(facts, "Node count") ?? status.Figure("znode_count"),
            Received = Number(facts, "Received") ?? status.Figure("packets_received"),
        };
    }

    private Dictionary<string, double> Metrics()
    {
        Dictionary<string, double> metrics = Figures.Keys.Where(name => Exact(name) is not null)
            .ToDictionary(static name => name, name => Exact(name)!.Value);
        // These are in srvr too, which is all that ZooKeeper answers by default.
        metrics["outstanding_requests"] = Outstanding ?? 0;
        metrics["packets_received"] = Received ?? 0;
        metrics["avg_latency"] = LatencyMs?.Average ?? 0;
        return metrics;
    }

    // "3.9.3-orleans.coord.0.1.0, built on ..." and "3.8.0-6-1+deb, built on ...".
    private static string? ShortVersion(string? text)
    {
        const string Ours = "-orleans.coord.";
        string? version = text?.Split(',')[0];
        int at = version?.IndexOf(Ours, StringComparison.Ordinal) ?? -1;
        return at >= 0 ? "coord " + version![(at + Ours.Length)..] : version?.Split('-')[0];
    }

    private static (double, double)? Latency(Dictionary<string, string> facts, ServerStatus status)
    {
        string[] parts = facts.GetValueOrDefault("Latency min/avg/max")?.Split('/') ?? [];
        return parts.Length == 3
            && double.TryParse(parts[1], NumberStyles.Float, CultureInfo.InvariantCulture, out double average)
            && double.TryParse(parts[2], NumberStyles.Float, CultureInfo.InvariantCulture, out double max)
                ? (average, max)
                : status.Figure("avg_latency") is { } avg ? (avg, status.Figure("max_latency") ?? avg) : null;
    }

    private static long? Number(Dictionary<string, string> facts, string name) =>
        facts.TryGetValue(name, out string? text)
        && long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            ? value
            : null;

    private static Dictionary<string, string> Lines(string? text, string separator)
    {
        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string line in (text ?? "").Split('\n'))
        {
            int at = line.IndexOf(separator, StringComparison.Ordinal);
            if (at > 0)
            {
                found[line[..at].Trim()] = line[(at + separator.Length)..].Trim();
            }
        }

        return found;
    }
}
