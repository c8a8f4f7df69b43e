using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>The dashboard in an application, through the application's own session and authorization.</summary>
internal sealed class ApplicationDashboard(string? clientKey, bool isReadOnly) : DashboardHost
{
    // How the names of the headers begin that proxies add. ASP.NET Core renames those it has applied to X-Original.
    private static readonly string[] _proxyHeaders = ["Forwarded", "X-Forwarded-", "X-Original-", "X-Real-IP", "Via"];

    public override bool IsApplication => true;

    public override bool IsReadOnly => isReadOnly;

    public override IEnumerable<(string Name, Func<HttpContext, Task<JsonObject>> Compose)> Reports =>
        [("overview", ComposeOverviewAsync)];

    public override TreeAccess TreeOf(HttpContext context) => new Tree(SourceOf(context), context.RequestAborted);

    public override string NameOf(HttpContext context) =>
        context.User.Identity?.Name ?? $"the dashboard on {Environment.MachineName}";

    public override (int Status, string Reason)? Refuse(HttpContext context, bool isFile)
    {
        if (!HasPolicy(context) && !IsLocal(context))
        {
            return (StatusCodes.Status403Forbidden, "This dashboard answers only on its own machine, and not through "
                + "a proxy. To let others in, call RequireAuthorization on the result of MapCoordDashboard.");
        }

        // A browser sends the application's cookies with the requests of any site's page. Only our own page can add a
        // header to them. The origin cannot be compared, because a proxy may have changed the scheme and the host.
        IHeaderDictionary headers = context.Request.Headers;
        bool isOwn = headers["Sec-Fetch-Site"].ToString() is "" or "same-origin" or "none"
            && (HttpMethods.IsGet(context.Request.Method) || headers.XRequestedWith.Count > 0);
        return isFile || isOwn
            ? null
            : (StatusCodes.Status403Forbidden,
                "Requests from pages of other sites are refused. A change needs the header X-Requested-With.");
    }

    // The application's fallback policy does not count, because it may admit every customer.
    private static bool HasPolicy(HttpContext context) => context.GetEndpoint()?.Metadata is { } metadata
        && metadata.GetMetadata<IAllowAnonymous>() is null
        && metadata.Any(static item => item is IAuthorizeData or AuthorizationPolicy);

    // The host's name counts too, because another site can give its own name the address 127.0.0.1.
    private static bool IsLocal(HttpContext context)
    {
        var host = new HostString(context.Request.Headers.Host.ToString());
        bool isLocalName = host.Host == "localhost" || host.Host.EndsWith(".localhost", StringComparison.Ordinal)
            || (IPAddress.TryParse(host.Host, out IPAddress? address) && IPAddress.IsLoopback(address));
        return context.Connection.RemoteIpAddress is { } caller && IPAddress.IsLoopback(caller)
            && isLocalName && !IsProxied(context, host);
    }

    // A proxy on this machine makes every caller look local. It adds a header, or passes on the port that its caller
    // named, or speaks HTTP/1.0, as nginx does by default. No browser does any of these.
    private static bool IsProxied(HttpContext context, HostString host)
    {
        HttpRequest request = context.Request;
        return HttpProtocol.IsHttp10(request.Protocol)
            || (host.Port ?? (request.IsHttps ? 443 : 80)) != context.Connection.LocalPort
            || request.Headers.Keys.Any(static name =>
                Array.Exists(_proxyHeaders, start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase)));
    }

    private CoordDataSource SourceOf(HttpContext context) =>
        CoordServiceCollectionExtensions.SourceOf(context.RequestServices, clientKey);

    private async Task<JsonObject> ComposeOverviewAsync(HttpContext context)
    {
        CoordClient client = await SourceOf(context).GetAsync(context.RequestAborted);
        long began = Stopwatch.GetTimestamp();
        await client.SyncAsync("/", context.RequestAborted);
        TimeSpan roundTrip = Stopwatch.GetElapsedTime(began);
        List<JobReport> jobs = await new JobBoard(TreeOf(context)).ListAsync(JobState.Parent);
        return new JsonObject
        {
            ["process"] = JobRunner.Runner,
            ["session"] = DashboardJson.Hex(client.SessionId),
            ["timeout_ms"] = client.SessionTimeout.TotalMilliseconds,
            ["round_trip_ms"] = roundTrip.TotalMilliseconds,
            ["last_zxid"] = DashboardJson.Hex(client.LastZxid),
            ["jobs"] = jobs.Count,
            ["paused"] = jobs.Count(static one => one.Job?.IsPaused == true),
            ["warnings"] = new JsonArray([.. jobs.Select(static one => one.Job?.Problem ?? one.Error).OfType<string>()
                .Select(static text => JsonValue.Create(text))]),
            ["error"] = null,
        };
    }

    private sealed class Tree(CoordDataSource source, CancellationToken aborted) : SessionTree(ZnodesOfPage)
    {
        protected override async Task<T> AskAsync<T>(Func<CoordClient, CancellationToken, Task<T>> ask) =>
            await ask(await source.GetAsync(aborted), aborted);
    }
}
