using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The answers to the admin server's commands, in ZooKeeper's shape: the command's own entries, then <c>command</c>
/// with its name and <c>error</c>, which is null if all went well.
/// </summary>
internal sealed class AdminCommands(ReportSource source)
{
    // This command is ours and not ZooKeeper's, and it is not a report.
    private const string CloseSession = "close_session";

    /// <summary>The commands' names.</summary>
    public static IEnumerable<string> Names => AllReports.Names;

    /// <summary>Whether a command changes anything.</summary>
    public static bool Changes(string name) =>
        name == CloseSession || AllReports.Find(name) is { Change: not null };

    /// <summary>Runs a command.</summary>
    /// <param name="name">Its name, or a short one.</param>
    /// <param name="query">Its arguments.</param>
    public async Task<JsonObject> RunAsync(string name, IQueryCollection query)
    {
        var answer = new JsonObject();
        Report? report = AllReports.Find(name);
        string? error = report is null ? "Unknown command: " + name : await FillAsync(report, query, answer);
        answer["command"] = report?.Name ?? name;
        answer["error"] = error;
        return answer;
    }

    /// <summary>
    /// Ends the session that <c>session_id</c> names, in decimal or with 0x. This is ours; ZooKeeper uses JMX for it.
    /// </summary>
    public async Task<JsonObject> EndSessionAsync(IQueryCollection query)
    {
        string text = query["session_id"].ToString();
        bool isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        bool readable = long.TryParse(
            isHex ? text[2..] : text, isHex ? NumberStyles.HexNumber : NumberStyles.AllowLeadingSign,
            CultureInfo.InvariantCulture, out long id);
        string? error = !readable ? "close_session requires session_id, a number, or hexadecimal after 0x"
            : !await source.Replica.TryEndSessionAsync(id) ? $"there is no session {text} here"
            : null;
        return new JsonObject { ["command"] = CloseSession, ["error"] = error };
    }

    /// <summary>Why the process should be restarted; null while its replica takes turns.</summary>
    public async Task<string?> WhyNotLiveAsync() =>
        await source.Replica.TakesTurnsAsync()
            ? null
            : "the replica has not taken a turn for 5 seconds: restart the silo if that lasts";

    /// <summary>Why clients should use another member; null while this one serves and writes succeed.</summary>
    /// <param name="excludesSpace">Whether it is enough that reads and deletes succeed.</param>
    public async Task<string?> WhyNotReadyAsync(bool excludesSpace) =>
        await source.Replica.TryReadAsync(ReportParts.None) switch
        {
            null => "not serving: there is no leader, or this member has not caught up with it",
            { Mode: "read-only" } => "read-only: this member has no leader",
            { LacksOnlySpace: true } when excludesSpace => null,
            { } server => server.WhyNotReady,
        };

    /// <summary>The figures of <c>mntr</c> and more, in Prometheus' format, with or without a leader.</summary>
    public async Task<string> MetricsAsync()
    {
        (IReadOnlyList<Figure> figures, IReadOnlyList<TimesFigure> times) =
            await AllFigures.ReadAsync(source.Replica, source.Counters, source.Connections, source.Intake);
        return PrometheusText.Compose(figures, times);
    }

    // Returns what went wrong.
    private async Task<string?> FillAsync(Report report, IQueryCollection query, JsonObject answer)
    {
        if (report.Refusal is not null)
        {
            return report.Refusal;
        }

        long argument = 0;
        if (report.Name == "set_trace_mask")
        {
            string text = query["traceMask"].ToString();
            if (!long.TryParse(text, CultureInfo.InvariantCulture, out argument))
            {
                return "setTraceMask requires long traceMask argument" + (text.Length > 0 ? ", got " + text : "");
            }
        }

        if (await source.AskAsync(report, argument) is not { } found)
        {
            return "This ZooKeeper instance is not currently serving requests";
        }

        report.Json(answer, found);
        if (found.Server.IsCutShort)
        {
            answer["coord.incomplete"] = true;
        }

        return null;
    }
}
