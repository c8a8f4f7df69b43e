using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Orleans.Coord.Cli;

/// <summary>
/// The dashboard from outside the ensemble: with four-letter words, and through the command's session. So it works with
/// any server, and shows whatever that server reports. Other users of this machine can reach its port too, so its data
/// require a token.
/// </summary>
/// <param name="command">The command's session and settings.</param>
/// <param name="admin">A silo's admin server, which knows all elections; null for none.</param>
/// <param name="cluster">A session of the default tree, which has the catalog of namespaces.</param>
internal sealed class EnsembleDashboard(CommandContext command, AdminLink? admin, Link cluster) : DashboardHost
{
    private volatile JsonNode? _lastElections;

    /// <summary>What a browser must show.</summary>
    public string Token { get; } = RandomNumberGenerator.GetHexString(64, lowercase: true);

    public override string LoginHelp =>
        "Open the whole address that coord dashboard has printed. Each start prints a new one, which has the token.";

    public override IEnumerable<(string Name, Func<HttpContext, Task<JsonObject>> Compose)> Reports =>
    [
        ("overview", async context => EnsembleOverview.Compose(
            await StatusReader.ReadAsync(command.Link.Settings, context.RequestAborted))),
        ("elections", context => ElectionsAsync(context.RequestAborted)),
        ("grid", context => GridAsync(context.RequestAborted)),
        ("sessions", context => SessionsAsync(DashboardEndpoints.FilterOf(context), context.RequestAborted)),
    ];

    /// <summary>Adds the routes, at the same addresses as a silo's admin port.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        var endpoints = new DashboardEndpoints(this);
        RouteGroupBuilder group = routes.MapGroup("/dashboard");
        endpoints.MapPage(group);
        endpoints.MapApi(group);
        routes.MapPost("/commands/close_session", endpoints.Change(EndSessionAsync));
        routes.MapGet("/", static context => Results.Redirect("/dashboard/").ExecuteAsync(context));
    }

    public override TreeAccess TreeOf(HttpContext context) =>
        new LinkTree(command.Link, SessionTree.ZnodesOfPage, context.RequestAborted);

    public override string NameOf(HttpContext context) => $"{Environment.UserName}@{Environment.MachineName}";

    public override ValueTask<(int Status, string Reason)?> RefuseAsync(HttpContext context, bool isFile)
    {
        IHeaderDictionary headers = context.Request.Headers;
        string self = $"127.0.0.1:{context.Connection.LocalPort}";
        if (headers.Host != self
            || !PageOrigin.IsOwn($"http://{self}", headers.Origin.ToString(), headers["Sec-Fetch-Site"].ToString()))
        {
            return new((StatusCodes.Status403Forbidden, "Open the address that `coord dashboard` has printed."));
        }

        bool isKnown = CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(headers.Authorization.ToString()), Encoding.UTF8.GetBytes("Bearer " + Token));
        return new(isFile || isKnown ? null : (StatusCodes.Status401Unauthorized, "The token is wrong."));
    }

    public override async Task<string?> WhyRefusedAsync(HttpContext context) => Health.WhyRefused(
        (await StatusReader.ReadAsync(command.Link.Settings, command.Cancellation))
            .SelectMany(static server => server.Problems));

    public override string? DescribeOutage(Exception error) =>
        error is CliException or IOException ? error.Message : base.DescribeOutage(error);

    // Four-letter words report only the newest election.
    private async Task<JsonObject> ElectionsAsync(CancellationToken cancellation)
    {
        if (admin is null)
        {
            return Remember(
                EnsembleOverview.Elections(await StatusReader.ReadAsync(command.Link.Settings, cancellation)));
        }

        using HttpResponseMessage answer = await admin.SendAsync(
            HttpMethod.Get, "/commands/elections", null, cancellation);
        return JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancellation))!.AsObject();
    }

    // Only a leader tells of its election.
    private JsonObject Remember(JsonObject answer)
    {
        if (answer["elections"] is JsonArray { Count: > 0 } elections)
        {
            _lastElections = elections.DeepClone();
        }
        else if (_lastElections is { } last)
        {
            (answer["elections"], answer["leaderless"]) = (last.DeepClone(), true);
        }

        return answer;
    }

    private async Task<JsonObject> GridAsync(CancellationToken cancellation)
    {
        (byte[]? catalog, byte[]? status) = await GridLink.ReadZnodesAsync(cluster, cancellation);
        bool isStale = catalog is not null && await GridLink.AreReportsOldAsync(cluster, cancellation);
        JsonObject answer = DashboardJson.Grid(catalog, status, isStale);
        answer["namespace"] = command.Link.Settings.Namespace;
        return answer;
    }

    private async Task<JsonObject> SessionsAsync(ListFilter filter, CancellationToken cancellation)
    {
        (List<SessionReport> found, bool isCutShort) =
            await SessionReader.ReadAsync(command.Link.Settings, cancellation);
        return SessionList.Compose(
            found.ConvertAll(static one => new ListedSession(
                one.Id, one.From is null ? null : $"{one.From}, at {one.Server}", one.SinceMs, one.TimeoutMs,
                one.Ephemerals, one.Watches ?? [])),
            isCutShort, filter);
    }

    private async Task<JsonObject> EndSessionAsync(HttpContext context)
    {
        long session = Units.ParseZxid(context.Request.Query["session_id"].ToString());
        await SessionEnd.RunAsync(command, admin, session, context.RequestAborted);
        return new JsonObject { ["error"] = null };
    }
}
