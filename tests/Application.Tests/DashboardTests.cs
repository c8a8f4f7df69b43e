using System.Net;
using System.Security.Claims;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Testing;

namespace Application.Tests;

/// <summary><c>MapCoordDashboard</c>: whom it answers, and what an operator does there in each way to run.</summary>
public sealed class DashboardTests : IAsyncLifetime
{
    private const string JobPath = "/scheduled-jobs/Failing";

    private readonly Stack<IAsyncDisposable> _started = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false })
    {
        Timeout = Eventually.Patience,
    };

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        while (_started.TryPop(out IAsyncDisposable? last))
        {
            await ((last as WebApplication)?.StopAsync() ?? Task.CompletedTask);
            await last.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("service")]
    [InlineData("disks")]
    [InlineData("store")]
    public async Task An_operator_frees_a_lock_and_steers_a_job(string way)
    {
        CoordDataSource coord = await StartAsync(way);
        await ServeAsync(
            coord, services: static all => all.AddCoordJob<Failing>("Failing", "@yearly", job => job.Retries = 0));
        await using CoordHandle stuck = await coord.CreateLock("/locks/a").AcquireAsync();
        Task<CoordHandle> waiting = coord.CreateLock("/locks/a").AcquireAsync();
        JsonNode holder = (await AskAsync("locks?filter=/LOCKS")).Body["locks"]![0]!["holders"]![0]!;
        Assert.Equal(($"{stuck.FencingToken}", true), ((string)holder["token"]!, (bool)holder["notices"]!));

        string free = $$"""{"action": "delete", "czxid": "0x{{stuck.FencingToken:x}}"}""";
        Assert.Equal("Ok", (string?)(await AskAsync($"znode?path={stuck.Path}", free)).Body["code"]);
        await using CoordHandle next = await waiting.Soon();
        await Eventually.TrueAsync(() => stuck.HandleLostToken.IsCancellationRequested, "the holder is told");
        Assert.Equal("BadVersion", (string?)(await AskAsync($"znode?path={next.Path}", free)).Body["code"]);
        Assert.True(next.IsHeld);

        await Eventually.TrueAsync(async () => (await AskAsync("jobs")).Body["jobs"]!.AsArray().Count == 1, "the job");
        Assert.True((bool)(await AskAsync($"job?path={JobPath}&action=pause", "")).Body["done"]!);
        Assert.True((bool)(await AskAsync($"job?path={JobPath}&action=run", "")).Body["done"]!);
        await Eventually.TrueAsync(
            async () => (await AskAsync("troubles")).Body["troubles"]!.AsArray() is [var one]
                && (string?)one!["text"] == "The job Failing has failed: IOException: Full.",
            "the failure");
        Assert.True((await new CoordJobs(coord).GetAsync(nameof(Failing)))!.IsPaused);
    }

    [Fact]
    public async Task The_overview_runs_our_health_checks_under_any_name_and_no_others()
    {
        await ServeAsync(await StartAsync("service"), services: static all => all.AddHealthChecks()
            .AddCoord("renamed").AddCoordOwner("misplaced")
            .AddCheck("coord-of-the-shop", static () => throw new InvalidOperationException("It must not run.")));
        JsonArray checks = (await AskAsync("health")).Body["checks"]!.AsArray();
        Assert.Equal(["renamed", "misplaced"], checks.Select(static check => (string?)check!["name"]));
        Assert.Equal("This check needs a silo with AddCoord.", (string?)checks[1]!["problem"]);
    }

    [Theory]
    [InlineData("name=none&key=0&action=pause", "There is no singleton none/0 in /coord-singletons.")]
    [InlineData("name=none&key=0&action=run", "The action must be pause or resume.")]
    public async Task A_wrong_order_for_a_singleton_names_its_fault(string query, string error)
    {
        await ServeAsync(await StartAsync("service"));
        Assert.Equal(error, (string?)(await AskAsync($"singleton?path=/coord-singletons&{query}", "")).Body["error"]);
    }

    [Fact]
    public async Task Without_a_policy_it_refuses_proxies_other_host_names_and_other_sites()
    {
        await ServeAsync(await StartAsync("service"));
        int port = _http.BaseAddress!.Port;
        Assert.Equal(HttpStatusCode.OK, (await AskAsync("jobs", header: ("Host", $"localhost:{port}"))).Status);
        // Aspire's proxy listens on another port.
        Assert.Equal(HttpStatusCode.OK, (await AskAsync("jobs", header: ("Host", "localhost:5000"))).Status);
        (string, string)[] foreign =
        [
            ("Host", $"shop.example:{port}"), ("X-Forwarded-For", "127.0.0.1"),
            ("X-Forwarded-Proto", "https"), ("Forwarded", "for=127.0.0.1"), ("Via", "1.1 proxy"),
            ("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Site", "same-site"),
        ];
        foreach ((string, string) header in foreign)
        {
            Assert.Equal((header, HttpStatusCode.Forbidden), (header, (await AskAsync("jobs", header: header)).Status));
        }

        // A form on another site's page cannot add a header.
        using var form = new StringContent("""{"action": "create"}""");
        using HttpResponseMessage posted = await _http.PostAsync(new Uri("znode?path=/a", UriKind.Relative), form);
        Assert.Equal(HttpStatusCode.Forbidden, posted.StatusCode);

        using var ofNginx = new HttpRequestMessage(HttpMethod.Get, "jobs") { Version = HttpVersion.Version10 };
        using HttpResponseMessage proxied = await _http.SendAsync(ofNginx);
        Assert.Equal(HttpStatusCode.Forbidden, proxied.StatusCode);
    }

    [Fact]
    public async Task Without_a_policy_it_refuses_another_machine()
    {
        await ServeAsync(await StartAsync("service"), caller: IPAddress.Parse("192.0.2.1"));
        (HttpStatusCode status, JsonNode body) = await AskAsync("jobs");
        Assert.Equal(HttpStatusCode.Forbidden, status);
        Assert.Contains("RequireAuthorization", (string?)body["error"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Production", "none", false)]
    [InlineData("Staging", "anonymous", false)]
    [InlineData("Production", "fallback", false)]
    [InlineData("Production", "signed in", false)]
    [InlineData("Development", "signed in", false)]
    [InlineData("Production", "named signed in", false)]
    [InlineData("Production", "group signed in", false)]
    [InlineData("Production", "role by default", true)]
    [InlineData("Production", "named role", true)]
    [InlineData("Production", "role of the group", true)]
    public async Task Outside_development_it_needs_a_policy_and_a_login_alone_is_none(
        string environment, string policy, bool isServed)
    {
        AuthorizationPolicy support = new AuthorizationPolicyBuilder().RequireRole("support").Build();
        CoordDataSource coord = await StartAsync("service");
        WebApplication app = Build(coord, environment, services => services.AddAuthorization(all =>
        {
            all.AddPolicy("staff", support);
            all.AddPolicy("customer", static customer => customer.RequireAuthenticatedUser());
            all.DefaultPolicy = policy == "role by default" ? support : all.DefaultPolicy;
            all.FallbackPolicy = policy == "fallback" ? support : null;
        }));
        RouteGroupBuilder group = app.MapGroup("");
        IEndpointConventionBuilder dashboard = group.MapCoordDashboard();
        _ = policy switch
        {
            "anonymous" => dashboard.RequireAuthorization("staff").AllowAnonymous(),
            "signed in" or "role by default" => dashboard.RequireAuthorization(),
            "named signed in" => dashboard.RequireAuthorization("customer"),
            "named role" => dashboard.RequireAuthorization("staff"),
            "group signed in" => group.RequireAuthorization(),
            "role of the group" => group.RequireAuthorization(support),
            _ => dashboard,
        };
        await ListenAsync(app);

        (HttpStatusCode status, JsonNode body) =
            await AskAsync("znode?path=/a", """{"action": "create"}""", ("Role", "support"));
        Assert.Equal(isServed ? HttpStatusCode.OK : HttpStatusCode.Forbidden, status);
        Assert.Equal(!isServed, $"{body["error"]}".Contains("policy.RequireRole", StringComparison.Ordinal));
    }

    [Fact]
    public async Task With_a_policy_the_application_decides_and_read_only_refuses_changes()
    {
        CoordDataSource coord = await StartAsync("service");
        await ServeAsync(coord, "support", IPAddress.Parse("192.0.2.1"), static options => options.ReadOnly = true);
        Assert.Equal(HttpStatusCode.Unauthorized, (await AskAsync("jobs")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await AskAsync("jobs", header: ("Role", "customer"))).Status);
        Assert.Equal(HttpStatusCode.OK, (await AskAsync("jobs", header: ("Role", "support"))).Status);
        foreach (string change in (string[])["znode?path=/a", $"job?path={JobPath}&action=pause"])
        {
            JsonNode answer = (await AskAsync(change, """{"action": "create"}""", ("Role", "support"))).Body;
            Assert.Equal("This dashboard is read-only.", (string?)answer["error"]);
        }

        Assert.Null(await (await coord.GetAsync()).ExistsAsync("/a"));
    }

    private T Started<T>(T part) where T : IAsyncDisposable
    {
        _started.Push(part);
        return part;
    }

    private async Task<CoordDataSource> StartAsync(string way)
    {
        if (way == "store")
        {
            StoreCluster cluster = Started(new StoreCluster(new SharedStore()));
            await cluster.StartAsync();
            await cluster.OwnerAsync();
            return StoreCluster.SourceOf(await cluster.StartAsync());
        }

        if (way == "disks")
        {
            OwnCluster cluster = Started(new OwnCluster());
            return (await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member)))
                .Services.GetRequiredService<CoordDataSource>();
        }

        var options = new CoordClientOptions
        {
            ConnectionString = Started(await CoordTestServer.StartAsync()).ConnectionString,
        };
        StoreCluster.Patient(options);
        return Started(new CoordDataSource(options));
    }

    private async Task ServeAsync(
        CoordDataSource coord, string? role = null, IPAddress? caller = null,
        Action<CoordDashboardOptions>? options = null, Action<IServiceCollection>? services = null)
    {
        WebApplication app = Build(coord, "Development", services);
        app.Use((context, next) =>
        {
            context.Connection.RemoteIpAddress = caller ?? context.Connection.RemoteIpAddress;
            return next(context);
        });
        IEndpointConventionBuilder dashboard = app.MapCoordDashboard(configure: options);
        if (role is not null)
        {
            dashboard.RequireAuthorization(policy => policy.RequireRole(role));
        }

        await ListenAsync(app);
    }

    private WebApplication Build(CoordDataSource coord, string environment, Action<IServiceCollection>? services)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = environment });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddSingleton(coord).AddRouting().AddAuthorization()
            .AddAuthenticationCore(static login => login.AddScheme<RoleHeader>(login.DefaultScheme = "role", null));
        services?.Invoke(builder.Services);
        return Started(builder.Build());
    }

    private async Task ListenAsync(WebApplication app)
    {
        await app.StartAsync().Soon();
        _http.BaseAddress = new Uri(app.Urls.Single() + "/coord/api/");
    }

    private async Task<(HttpStatusCode Status, JsonNode Body)> AskAsync(
        string address, string? post = null, (string Name, string Value)? header = null)
    {
        using var request = new HttpRequestMessage(post is null ? HttpMethod.Get : HttpMethod.Post, address);
        request.Content = post is null ? null : new StringContent(post);
        request.Headers.Add("X-Requested-With", "test");
        if (header is var (name, value))
        {
            request.Headers.Add(name, value);
        }

        using HttpResponseMessage answer = await _http.SendAsync(request);
        string text = await answer.Content.ReadAsStringAsync();
        return (answer.StatusCode, JsonNode.Parse(text.Length == 0 ? "{}" : text)!);
    }

    internal sealed class Failing : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) => throw new IOException("Full");
    }

    internal sealed class RoleHeader : IAuthenticationHandler
    {
        private HttpContext _context = null!;

        public Task InitializeAsync(AuthenticationScheme scheme, HttpContext context)
        {
            _context = context;
            return Task.CompletedTask;
        }

        public Task<AuthenticateResult> AuthenticateAsync() => Task.FromResult(
            _context.Request.Headers["Role"] is [{ } role]
                ? AuthenticateResult.Success(
                    new(new(new ClaimsIdentity([new Claim(ClaimTypes.Role, role)], "role")), "role"))
                : AuthenticateResult.NoResult());

        public Task ChallengeAsync(AuthenticationProperties? properties) =>
            Results.Unauthorized().ExecuteAsync(_context);

        public Task ForbidAsync(AuthenticationProperties? properties) =>
            Results.StatusCode(StatusCodes.Status403Forbidden).ExecuteAsync(_context);
    }
}
