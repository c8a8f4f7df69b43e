using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>The dashboard in an application, through the application's own session and authorization.</summary>
internal sealed class ApplicationDashboard(string? clientKey, bool isReadOnly) : DashboardHost
{
    // How the names of the headers begin that proxies add. ASP.NET Core renames those it has applied to X-Original.
    private static readonly string[] _proxyHeaders = ["Forwarded", "X-Forwarded-", "X-Original-", "X-Real-IP", "Via"];

    private readonly ApplicationHealth _health = new();

    public override bool IsApplication => true;

    public override bool IsReadOnly => isReadOnly;

    public override IEnumerable<(string Name, Func<HttpContext, Task<JsonObject>> Compose)> Reports =>
    [
        ("overview", ComposeOverviewAsync),
        ("health", context => _health.ComposeAsync(context.RequestServices, SourceOf(context), context.RequestAborted)),
    ];

    public override TreeAccess TreeOf(HttpContext context) => new Tree(SourceOf(context), context.RequestAborted);

    public override string NameOf(HttpContext context) =>
        context.User.Identity?.Name ?? $"the dashboard of {WorkHost.ProcessName}";

    public override async Task<string?> WhyRefusedAsync(HttpContext context) => clientKey is not null ? null
        : (await ApplicationHealth.CheckAsync(context.RequestServices, context.RequestAborted))
            .FirstOrDefault(static one => one.IsOfOwner)?.Problem;

    public override async ValueTask<(int Status, string Reason)?> RefuseAsync(HttpContext context, bool isFile)
    {
        if (WhyClosed(context, await PolicyOfAsync(context)) is { } reason)
        {
            return (StatusCodes.Status403Forbidden, $"{reason} Say who may use it, for instance with "
                + "MapCoordDashboard().RequireAuthorization(policy => policy.RequireRole(\"support\")).");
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

    private static string? WhyClosed(HttpContext context, AuthorizationPolicy? policy)
    {
        if (policy is not null)
        {
            return policy.Requirements.All(static one => one is DenyAnonymousAuthorizationRequirement)
                ? "This dashboard's policy admits everybody who has signed in, so each customer could change the tree."
                : null;
        }

        // A proxy on this machine can hide all its signs, so the caller's address proves nothing in production.
        return context.RequestServices.GetRequiredService<IHostEnvironment>().IsDevelopment() && IsLocal(context)
            ? null
            : "This dashboard has no policy, so it answers only in the environment Development, to a browser on its "
                + "own machine.";
    }

    // What ASP.NET Core demands of the caller: the endpoint's policies, its groups', and perhaps the default one. The
    // application's fallback policy does not count, because it was not written with the dashboard in mind.
    private static async Task<AuthorizationPolicy?> PolicyOfAsync(HttpContext context)
    {
        EndpointMetadataCollection metadata = context.GetEndpoint()?.Metadata ?? EndpointMetadataCollection.Empty;
        if (metadata.GetMetadata<IAllowAnonymous>() is not null
            || !metadata.Any(static item => item is IAuthorizeData or AuthorizationPolicy))
        {
            return null;
        }

        AuthorizationPolicy? combined = await AuthorizationPolicy.CombineAsync(
            context.RequestServices.GetRequiredService<IAuthorizationPolicyProvider>(),
            metadata.GetOrderedMetadata<IAuthorizeData>(), metadata.GetOrderedMetadata<AuthorizationPolicy>());
        IEnumerable<IAuthorizationRequirement> ofAttributes = metadata
            .GetOrderedMetadata<IAuthorizationRequirementData>().SelectMany(static one => one.GetRequirements());
        return combined is null ? null : new([.. combined.Requirements, .. ofAttributes], []);
    }

    // The host's name counts too, because another site can give its own name the address 127.0.0.1. Its port does not,
    // because Aspire puts a proxy before each application.
    private static bool IsLocal(HttpContext context)
    {
        string host = new HostString(context.Request.Headers.Host.ToString()).Host;
        bool isLocalName = host == "localhost" || host.EndsWith(".localhost", StringComparison.Ordinal)
            || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));
        return Loopback.IsThisMachine(context.Connection.RemoteIpAddress) && isLocalName && !IsProxied(context.Request);
    }

    // A tunnel to a developer's machine makes every caller look local. It adds a header, or speaks HTTP/1.0, as nginx
    // does by default. No browser does either.
    private static bool IsProxied(HttpRequest request) => HttpProtocol.IsHttp10(request.Protocol)
        || request.Headers.Keys.Any(static name =>
            Array.Exists(_proxyHeaders, start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase)));

    private CoordDataSource SourceOf(HttpContext context) =>
        CoordServiceCollectionExtensions.SourceOf(context.RequestServices, clientKey);

    private async Task<JsonObject> ComposeOverviewAsync(HttpContext context)
    {
        CoordClient client = await SourceOf(context).GetAsync(context.RequestAborted);
        long began = Stopwatch.GetTimestamp();
        await client.SyncAsync("/", context.RequestAborted);
        TimeSpan roundTrip = Stopwatch.GetElapsedTime(began);
        return new JsonObject
        {
            ["process"] = WorkHost.ProcessName,
            ["session"] = DashboardJson.Hex(client.SessionId),
            ["timeout_ms"] = client.SessionTimeout.TotalMilliseconds,
            ["round_trip_ms"] = roundTrip.TotalMilliseconds,
            ["last_zxid"] = DashboardJson.Hex(client.LastZxid),
            ["error"] = null,
        };
    }

    private sealed class Tree(CoordDataSource source, CancellationToken aborted) : SessionTree(ZnodesOfPage)
    {
        protected override async Task<T> AskAsync<T>(Func<CoordClient, CancellationToken, Task<T>> ask) =>
            await ask(await source.GetAsync(aborted), aborted);
    }
}
