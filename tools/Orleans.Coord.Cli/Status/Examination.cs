using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>
/// The checks of `coord doctor`: each server with four-letter words and with a session, then the whole ensemble.
/// </summary>
internal sealed class Examination(ConnectionSettings settings, bool mayWrite, CancellationToken cancellation)
{
    private const double SkewMs = 1000;
    private const double SlowWriteMs = 100;

    private readonly List<Finding> _findings = [];

    private int _reached;
    private bool _hasQuorum;

    /// <summary>How many servers started a session.</summary>
    public int Reached => _reached;

    /// <summary>Runs all checks.</summary>
    public async Task<List<Finding>> RunAsync()
    {
        ServerStatus[] servers = await StatusReader.ReadAsync(settings, cancellation);
        foreach (ServerStatus server in servers.Where(static s => s.Problem is null))
        {
            string role = server.Role is { } known ? $", {known}" : "";
            string version = server.Version is { } text ? $", version {text}" : "";
            Good($"{server.Server} answers in {Units.Duration(server.RoundTrip)}{role}{version}");
            ReportMachine(server);
        }

        _findings.AddRange(StatusChecks.Find(servers));
        await Task.WhenAll(servers.Where(static s => s.Problem is null).Select(ExamineAsync));
        if (Reached > 0)
        {
            await ExamineEnsembleAsync();
        }

        if (settings.Tls is not null)
        {
            _findings.AddRange(await CertificateCheck.FindAsync(settings, cancellation));
        }

        return _findings;
    }

    /// <summary>Checks the server's disk, limits and certificates, if mntr reports them.</summary>
    private void ReportMachine(ServerStatus server)
    {
        // Percentiles cover the last minutes. They are 0 if nobody has written since.
        string p99 = server.Exact("p99_fsynctime") is > 0 and var slowest
            ? string.Create(CultureInfo.InvariantCulture, $" (p99 {slowest:0.#} ms)")
            : "";
        string[] facts =
        [
            server.Exact("avg_fsynctime") is { } sync
                ? string.Create(CultureInfo.InvariantCulture, $"log syncs take {sync:0.#} ms on average{p99}")
                : "",
            server.Figure("coord_disk_free_bytes") is { } room ? $"{Units.Size(room)} free on its disk" : "",
            server.Figure("open_file_descriptor_count") is { } open
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"{open:N0} of {server.Figure("max_file_descriptor_count"):N0} file descriptors in use")
                : "",
        ];
        if (string.Join("; ", facts.Where(static fact => fact.Length > 0)) is { Length: > 0 } text)
        {
            Good($"{server.Server}: {text}");
        }

        _findings.AddRange(
            StatusChecks.CheckCertificates(server).Where(static one => one.Severity == Severity.Good));
    }

    /// <summary>Checks whether one server starts a session and reaches a leader.</summary>
    private async Task ExamineAsync(ServerStatus status)
    {
        ServerAddress server = status.Server;
        await using var link = new Link(settings with { Servers = [server], Root = "" });
        try
        {
            CoordClient client = await link.OpenAsync(cancellation);
            Interlocked.Increment(ref _reached);
            if (client.IsReadOnly)
            {
                if (!status.LacksQuorum)
                {
                    Bad(
                        $"{server} has no quorum, and serves only reads.",
                        "Start the members that are missing; a majority of them must reach each other.");
                }

                return;
            }

            long start = Stopwatch.GetTimestamp();
            await link.AskAsync((session, limit) => session.SyncAsync("/", limit), cancellation);
            Volatile.Write(ref _hasQuorum, true);
            Good($"{server} starts sessions and reaches a quorum in {Units.Duration(Stopwatch.GetElapsedTime(start))}; "
                + $"session time-out {Units.Duration(client.SessionTimeout)}");
        }
        catch (CliException e)
        {
            Bad(
                $"{server}: {e.Message}",
                "Start the members that are missing; a majority of them must reach each other.");
        }
        catch (CoordException e)
        {
            Bad($"{server}: {Failures.Explain(e.Code, e.Path)}", "Its log has details.");
        }
    }

    private async Task ExamineEnsembleAsync()
    {
        // The list of members is not below a chroot.
        await using var whole = new Link(settings with { Root = "" });
        await using var link = new Link(settings);
        try
        {
            await ExamineMembersAsync(whole);
            if (await Causes.MissingChrootAsync(link, cancellation) is { } missing)
            {
                Add(missing);
            }
            else if (mayWrite && _hasQuorum)
            {
                await ExamineWriteAsync(link);
            }
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.SystemError)
        {
            Bad("The test write was refused.", "If no failure above says why, the server's log does.");
        }
        catch (Exception e) when (e is CliException or CoordException)
        {
            Bad(Failures.Explain(e)!.Value.Message, "The findings above say which server is missing.");
        }
    }

    /// <summary>Checks the number of voters in the ensemble's own list.</summary>
    private async Task ExamineMembersAsync(Link link)
    {
        ZnodeData? config = await link.AskAsync(
            (client, limit) => client.TryGetAsync("/zookeeper/config", limit), cancellation);
        string[] voters =
        [
            .. Encoding.UTF8.GetString(config is null ? default : config.Data.Span).Split('\n')
                .Where(static line => line.StartsWith("server.", StringComparison.Ordinal)
                    && !line.Contains(":observer", StringComparison.Ordinal)),
        ];
        if (voters.Length == 0)
        {
            Good("The ensemble has no list of members: it is one server, or has a fixed configuration");
            return;
        }

        if (voters.Length % 2 == 0)
        {
            Warn(
                $"The ensemble has {voters.Length} voting members, but survives no more failures than "
                + $"with {voters.Length - 1}.",
                "Add or remove a voter, or turn one into an observer.");
        }
        else
        {
            string members = Units.Count(voters.Length, "voting member");
            Good($"{members}: the ensemble works while {(voters.Length / 2) + 1} of them do");
        }

        if (settings.Servers.Count < voters.Length)
        {
            Warn(
                $"Only {settings.Servers.Count} of {voters.Length} members were examined.",
                "Pass all of them with --servers or COORD_SERVERS.");
        }
    }

    /// <summary>Creates a znode. Its time stamp shows the leader's clock.</summary>
    private async Task ExamineWriteAsync(Link link)
    {
        string path = $"/coord-doctor-{Guid.NewGuid():N}";
        DateTimeOffset before = DateTimeOffset.UtcNow;
        long start = Stopwatch.GetTimestamp();
        CoordResult<CreatedZnode> made = await link.AskAsync(
            (client, limit) => client.TryCreateAsync(path, default, CreateMode.Ephemeral, null, null, limit),
            cancellation);
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        if (!made.Succeeded)
        {
            Warn(
                $"The test write failed: {Failures.Explain(made.Code, path)}",
                "Pass credentials that may create znodes below / (--auth), or skip this check with --read-only.");
            return;
        }

        await link.AskAsync(
            (client, limit) => client.TryDeleteAsync(path, CoordClient.AnyVersion, limit), cancellation);
        string time = Units.Duration(took);
        if (took.TotalMilliseconds > SlowWriteMs)
        {
            Warn(
                $"A write took {time}.",
                "The disk is slow, or the members are far apart. Give the log a disk of its own.");
        }
        else
        {
            Good($"A write took {time}");
        }

        ExamineClock(made.Value!.Stat.Ctime, before, took);
    }

    private void ExamineClock(long stampedMs, DateTimeOffset before, TimeSpan took)
    {
        double skew = Skew(stampedMs, before, took);
        string text = string.Create(CultureInfo.InvariantCulture, $"{Math.Abs(skew) / 1000:0.0} s");
        if (Math.Abs(skew) > SkewMs)
        {
            Warn(
                $"The leader's clock is {text} {(skew > 0 ? "ahead of" : "behind")} this machine's.",
                "Synchronise all machines with NTP. Sessions do not depend on it, but time stamps do.");
        }
        else
        {
            Good($"The leader's clock and this machine's agree within {Math.Max(SkewMs, Math.Abs(skew)) / 1000:0} s");
        }
    }

    /// <summary>How many milliseconds a time stamp lies outside the interval of the request that created it.</summary>
    internal static double Skew(long stampedMs, DateTimeOffset before, TimeSpan took)
    {
        double early = stampedMs - before.ToUnixTimeMilliseconds();
        double late = stampedMs - (before + took).ToUnixTimeMilliseconds();
        return early < 0 ? early : late > 0 ? late : 0;
    }

    private void Good(string what) => Add(new(Severity.Good, what));

    private void Warn(string what, string advice) => Add(new(Severity.Warning, what, advice));

    private void Bad(string what, string advice) => Add(new(Severity.Bad, what, advice));

    private void Add(Finding finding)
    {
        lock (_findings)
        {
            _findings.Add(finding);
        }
    }
}
