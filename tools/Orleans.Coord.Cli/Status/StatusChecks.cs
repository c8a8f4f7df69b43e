namespace Orleans.Coord.Cli;

/// <summary>
/// Collects what needs attention. Each server judges its own <see cref="Health"/>. The checks here add only what no
/// server can know: that it does not answer, or does not fit the others.
/// </summary>
internal static class StatusChecks
{
    private const long FarBehind = 10_000;
    private const string CertificateKey = "coord_certificate_end_";

    /// <summary>Warnings and failures; empty if all is well.</summary>
    public static List<Finding> Find(IReadOnlyList<ServerStatus> servers)
    {
        List<Finding> found = [.. servers.SelectMany(CheckAnswer), .. OwnProblems(servers)];
        List<ServerStatus> serving =
            [.. servers.Where(static s => s is { Problem: null, Role: not null, LacksQuorum: false })];
        found.AddRange(CheckLeaders(servers, serving));
        found.AddRange(CheckLag(serving));
        string[] versions = [.. serving.Select(static s => s.Version).OfType<string>().Distinct()];
        if (versions.Length > 1)
        {
            found.Add(new(
                Severity.Warning, $"The servers run different versions: {string.Join(", ", versions)}.",
                "This is normal during a rolling upgrade. Finish the upgrade."));
        }

        return found;
    }

    /// <summary>What the servers report, with each problem once, however many of them see it.</summary>
    public static IEnumerable<Finding> OwnProblems(
        IEnumerable<ServerStatus> servers, Func<HealthProblem, bool>? isWanted = null) =>
        from server in servers
        from problem in server.Problems.Where(isWanted ?? (static _ => true))
        group server.Server by problem into same
        orderby same.Key.Severity descending
        select new Finding(same.Key.Severity, $"{string.Join(", ", same)}: {same.Key.What}.", same.Key.Advice);

    private static IEnumerable<Finding> CheckAnswer(ServerStatus server)
    {
        if (server.Problem is { } problem)
        {
            yield return new(Severity.Bad, $"{server.Server} {problem}.", server.Remedy);
        }
        else if (server.IsSilent)
        {
            yield return new(
                Severity.Warning, $"{server.Server} answers neither srvr nor mntr: its health is not known.",
                "Allow these words: 4lw.commands.whitelist on ZooKeeper, Coord:FourLetterWords on a silo.");
        }
        else if (server is { IsSilo: true, Report: null, Figures.Count: 0 })
        {
            yield return new(
                Severity.Warning, $"{server.Server} does not report its health, so a full disk would not show here.",
                "Upgrade that silo, or allow mntr with Coord:FourLetterWords.");
        }
    }

    /// <summary>Findings about the certificates that a silo reports.</summary>
    public static IEnumerable<Finding> CheckCertificates(ServerStatus server) =>
        from name in server.Figures.Keys
        where name.StartsWith(CertificateKey, StringComparison.Ordinal)
        let end = DateTimeOffset.FromUnixTimeSeconds(server.Figure(name) ?? 0).LocalDateTime
        let use = name[CertificateKey.Length..]
        select CertificateCheck.Judge(
            use is "clients" or "members" ? $"The certificate that {server.Server} presents to {use}"
                : $"On {server.Server}, {Health.CertificateName(use)}",
            end, DateTime.Now);

    private static IEnumerable<Finding> CheckLeaders(
        IReadOnlyList<ServerStatus> all, List<ServerStatus> serving)
    {
        string[] leaders = [.. serving.Where(static s => s.Role == "leader").Select(static s => s.Server.ToString())];
        string[] alone = [.. serving.Where(static s => s.Role == "standalone").Select(static s => s.Server.ToString())];
        if (leaders.Length > 1)
        {
            yield return new(
                Severity.Bad, $"{string.Join(" and ", leaders)} both lead.",
                "They belong to different ensembles, or one of them has lost leadership and does not know it yet. "
                + "Check again.");
        }
        else if (leaders.Length == 0 && alone.Length == 0 && serving.Count > 0 && all.Count > 1)
        {
            yield return new(
                Severity.Warning, "None of these servers is the leader.",
                "Pass all members with --servers. If these are all, the ensemble is electing a leader. Check again.");
        }

        if (alone.Length > 0 && serving.Count > 1)
        {
            yield return new(
                Severity.Bad, $"{string.Join(" and ", alone)} are separate servers, each with its own tree.",
                "Clients that connect to several of them see different trees. Pass only members of one ensemble.");
        }
    }

    private static IEnumerable<Finding> CheckLag(List<ServerStatus> serving)
    {
        long newest = serving.Max(static s => s.Zxid) ?? 0;
        return serving
            .Where(s => s.Role is not "standalone" && Zxids.Lag(newest, s.Zxid) > FarBehind)
            .Select(s => new Finding(
                Severity.Warning, $"{s.Server} is {newest - s.Zxid:N0} writes behind.",
                "It catches up by itself, unless its disk or network is too slow. Check again in a minute."));
    }
}
