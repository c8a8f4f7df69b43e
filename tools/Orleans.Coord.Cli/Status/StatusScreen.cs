using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Orleans.Coord.Cli;

/// <summary>The servers on one screen, with what needs attention below them.</summary>
internal static class StatusScreen
{
    private const string Unknown = "?";
    private const int Gap = 2;

    private static readonly string[] _leastImportantFirst =
        ["VERSION", "DATA", "ANSWER", "UPTIME", "ZNODES", "LATENCY avg/max", "WAITING", "ZXID"];

    /// <summary>Composes the screen.</summary>
    /// <param name="now">The servers.</param>
    /// <param name="before">The servers' earlier state, to compute rates; null to show no rates.</param>
    /// <param name="findings">What needs attention.</param>
    /// <param name="width">
    /// The terminal's width. Columns that do not fit are left out, the least important first.
    /// </param>
    public static IRenderable Compose(
        IReadOnlyList<ServerStatus> now, IReadOnlyList<ServerStatus>? before, IReadOnlyList<Finding> findings,
        int width)
    {
        var table = new Table().Border(TableBorder.None);
        string[] rate = before is null ? [] : ["REQUESTS/s"];
        string[] headings =
        [
            "SERVER", "ROLE", "ZXID", "BEHIND", "ANSWER", "LATENCY avg/max", "CLIENTS", "WAITING", .. rate, "ZNODES",
            "DATA", "UPTIME", "VERSION",
        ];
        long newest = now.Max(static server => server.Zxid) ?? 0;
        string[][] rows = [.. now.Select((server, i) => Row(server, before?[i], before is not null, newest))];
        int[] shown = Fitting(headings, rows, width);
        foreach (string heading in shown.Select(i => headings[i]))
        {
            Justify alignment = heading is "SERVER" or "ROLE" or "VERSION" ? Justify.Left : Justify.Right;
            var column = new TableColumn($"[dim]{heading}[/]") { Alignment = alignment };
            table.AddColumn(column.NoWrap().PadLeft(0).PadRight(Gap));
        }

        foreach (string[] row in rows)
        {
            table.AddRow([.. shown.Select(i => row[i])]);
        }

        string summary = Summary(now);
        IRenderable[] below = summary.Length == 0 ? [] : [new Markup($"\n[dim]{summary.EscapeMarkup()}[/]")];
        return new Rows([table, .. below, .. findings.Select(Describe)]);
    }

    /// <summary>The ensemble in one line, as far as the servers report it; empty if they do not.</summary>
    internal static string Summary(IReadOnlyList<ServerStatus> servers)
    {
        var parts = new List<string>();
        if (servers.FirstOrDefault(static server => server.Role is "leader" or "standalone") is { } leader)
        {
            if (leader.Role == "leader")
            {
                parts.Add(leader.Figure("leader_uptime") is { } since
                    ? $"{leader.Server} leads for {Units.Duration(TimeSpan.FromMilliseconds(since))}"
                    : $"{leader.Server} leads");
            }

            Add("term", leader.Figure("coord_term"));
            Add("voters", leader.Figure("quorum_size"));
            Add("feature level", leader.Figure("coord_feature_level"));
        }

        if (servers.Min(static server => server.Figure("coord_disk_free_bytes")) is { } room)
        {
            parts.Add($"{Units.Size(room)} free on the fullest disk");
        }

        return string.Join(", ", parts);

        void Add(string name, long? value)
        {
            if (value is { } known)
            {
                parts.Add($"{name} {known}");
            }
        }
    }

    /// <summary>The servers and the findings as JSON.</summary>
    public static JsonObject ToJson(IReadOnlyList<ServerStatus> servers, IReadOnlyList<Finding> findings) =>
        new() { ["servers"] = servers.ToJson(ToJson), ["findings"] = findings.ToJson(ToJson) };

    /// <summary>A finding as JSON.</summary>
    public static JsonObject ToJson(Finding finding) => new JsonObject
    {
        ["severity"] = finding.Word.ToLowerInvariant(),
        ["what"] = finding.What,
        ["advice"] = finding.Advice.Length > 0 ? finding.Advice : null,
    }.WithoutNulls();

    private static JsonObject ToJson(ServerStatus server) => new JsonObject
    {
        ["server"] = server.Server.ToString(),
        ["answers"] = server.Problem is null,
        ["problem"] = server.Problem,
        ["role"] = server.Role,
        ["zxid"] = server.Zxid is { } zxid ? Units.Hex(zxid) : null,
        ["version"] = server.Version,
        ["connections"] = server.Connections,
        ["outstanding"] = server.Outstanding,
        ["znodes"] = server.Znodes,
        ["figures"] = new JsonObject(
            server.Figures.Select(static one => KeyValuePair.Create<string, JsonNode?>(one.Key, one.Value))),
    }.WithoutNulls();

    /// <summary>The indexes of the columns that fit the terminal.</summary>
    private static int[] Fitting(string[] headings, string[][] rows, int width)
    {
        var shown = Enumerable.Range(0, headings.Length).ToList();
        int[] widths = [.. shown.Select(i => Gap + Math.Max(
            headings[i].Length, rows.Max(row => Markup.Remove(row[i]).Length)))];
        foreach (string heading in _leastImportantFirst.Where(_ => width < int.MaxValue))
        {
            if (shown.Sum(i => widths[i]) > width)
            {
                shown.Remove(Array.IndexOf(headings, heading));
            }
        }

        return [.. shown];
    }

    private static string[] Row(ServerStatus server, ServerStatus? before, bool withRate, long newest)
    {
        if (server.Problem is { } problem)
        {
            return [.. (string[])[server.Server.ToString().EscapeMarkup(), $"[red]{problem.EscapeMarkup()}[/]"],
                .. Enumerable.Repeat("", withRate ? 11 : 10)];
        }

        string role = server.LacksQuorum ? "[red]no quorum[/]" : server.Role switch
        {
            "leader" => "[green bold]leader[/]",
            null => Unknown,
            var other => other.EscapeMarkup(),
        };
        string latency = server.LatencyMs is { } ms
            ? string.Create(CultureInfo.InvariantCulture, $"{ms.Average:0.#}/{ms.Max:0} ms")
            : Unknown;
        return
        [
            server.Server.ToString().EscapeMarkup(), role,
            server.Zxid is { } zxid ? Units.Hex(zxid) : Unknown,
            server.Role == "standalone" ? "-" : Zxids.Lag(newest, server.Zxid) is { } lag ? $"{lag:N0}" : Unknown,
            Units.Duration(server.RoundTrip), latency,
            Number(server.Connections), Number(server.Outstanding),
            .. withRate ? [Rate(server, before)] : (string[])[],
            Number(server.Znodes),
            server.DataBytes is { } bytes ? Units.Size(bytes) : Unknown,
            server.UptimeMs is { } uptime ? Units.Duration(TimeSpan.FromMilliseconds(uptime)) : Unknown,
            server.Version?.EscapeMarkup() ?? Unknown,
        ];
    }

    private static Markup Describe(Finding finding)
    {
        string colour = finding.Severity == Severity.Bad ? "red" : "yellow";
        return new($"\n[{colour}]{finding.Word}[/]  {finding.What.EscapeMarkup()}\n      [dim]"
            + $"{finding.Advice.EscapeMarkup()}[/]");
    }

    private static string Rate(ServerStatus server, ServerStatus? before)
    {
        double seconds = before is null ? 0 : Stopwatch.GetElapsedTime(before.AskedAt, server.AskedAt).TotalSeconds;
        return seconds > 0 && server.Received >= before!.Received
            ? $"{(server.Received - before.Received) / seconds:N0}"
            : Unknown;
    }

    private static string Number(long? value) => value is { } known ? $"{known:N0}" : Unknown;
}
