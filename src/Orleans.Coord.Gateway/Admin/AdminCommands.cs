using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Orleans.Coord.Gateway;

/// <summary>
/// <c>/metrics</c>, and the commands of ZooKeeper's admin server below <c>/commands</c>. An answer has the command's
/// own entries, then <c>command</c> with its name and <c>error</c>, which is null if all went well.
/// </summary>
internal sealed class AdminCommands(ReportSource source, AdminAnswers answers)
{
    // This command is ours and not ZooKeeper's, and it is not a report.
    private const string CloseSession = "close_session";

    /// <summary>The commands' names.</summary>
    public static IEnumerable<string> Names => AllReports.Names;

    /// <summary>Whether a command changes anything.</summary>
    public static bool Changes(string name) =>
        name == CloseSession || AllReports.Find(name) is { Change: not null };

    /// <summary>Adds the routes. A command that changes anything needs POST and an administrator.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/metrics", context => answers.SendFiguresAsync(
            context, MetricsAsync, text => context.WriteTextAsync(text, type: "text/plain; version=0.0.4")))
            .WithMetadata(AdminPolicy.Metrics);
        routes.MapGet("/commands", static context => context.WriteTextAsync(
            string.Concat(Names.Select(static name => $"<a href=\"/commands/{name}\">{name}</a>\n<br/>\n")),
            type: "text/html"));
        routes.MapGet("/commands/{name}", context => GetAsync(context, (string)context.Request.RouteValues["name"]!));
        foreach (string name in Names.SelectMany(static name => AllReports.Find(name)!.Names).Where(Changes))
        {
            routes.MapPost($"/commands/{name}", context => SendAsync(context, name))
                .WithMetadata(AdminPolicy.Change(name));
        }

        routes.MapPost($"/commands/{CloseSession}", EndSessionAsync).WithMetadata(AdminPolicy.Change(CloseSession));
    }

    private Task GetAsync(HttpContext context, string name)
    {
        if (!Changes(name))
        {
            return SendAsync(context, name);
        }

        context.Response.Headers.Allow = HttpMethods.Post;
        return context.WriteErrorAsync(
            name, StatusCodes.Status405MethodNotAllowed,
            "This command changes something. Send it with POST and the header Authorization");
    }

    private async Task SendAsync(HttpContext context, string name)
    {
        Task<JsonObject> Compose() => RunAsync(name, context.Request.Query);
        await (AllReports.Find(name) switch
        {
            { IsLong: true } => answers.SendListAsync(context, name, Compose),
            { HasAllFigures: true } => answers.SendFiguresAsync(context, Compose, context.WriteJsonAsync),
            _ => context.WriteJsonAsync(await Compose()),
        });
    }

    private async Task<JsonObject> RunAsync(string name, IQueryCollection query)
    {
        var answer = new JsonObject();
        Report? report = AllReports.Find(name);
        string? error = report is null ? "Unknown command: " + name : await FillAsync(report, query, answer);
        answer["command"] = report?.Name ?? name;
        answer["error"] = error;
        return answer;
    }

    // Ends the session that session_id names, in decimal or with 0x. ZooKeeper uses JMX for this.
    private async Task EndSessionAsync(HttpContext context)
    {
        string text = context.Request.Query["session_id"].ToString();
        bool isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        bool readable = long.TryParse(
            isHex ? text[2..] : text, isHex ? NumberStyles.HexNumber : NumberStyles.AllowLeadingSign,
            CultureInfo.InvariantCulture, out long id);
        string? error = !readable ? "close_session requires session_id, a number, or hexadecimal after 0x"
            : await source.Replica.TryReadAsync(ReportParts.None) is null or { Mode: "read-only" }
                ? "this silo has no quorum now, so it can end no session"
            : !await source.Replica.TryEndSessionAsync(id) ? $"there is no session {text} here"
            : null;
        await context.WriteErrorAsync(CloseSession, StatusCodes.Status200OK, error);
    }

    private async Task<string> MetricsAsync()
    {
        SiloReading reading = await SiloReading.TakeAsync(source, ReportParts.Quotas);
        return PrometheusText.Compose(reading.Exported, reading.Times);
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
