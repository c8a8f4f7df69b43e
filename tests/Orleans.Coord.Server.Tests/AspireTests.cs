using System.Net;
using System.Net.Sockets;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Eventing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Server.Tests;

/// <summary>
/// The resource in an app host's model, and the client that is told of it. That whole app hosts run is shown by
/// <c>tests/interop/packages/applications.py</c>.
/// </summary>
public sealed class AspireTests
{
    [Fact]
    public async Task An_application_uses_what_its_app_host_runs()
    {
        IDistributedApplicationBuilder host = DistributedApplication.CreateBuilder([]);
        IResourceBuilder<CoordResource> coord = host.AddCoord("coord", members: 3)
            .WithSetting("MaxSessionTimeoutMs", "90000");
        await using DistributedApplication app = host.Build();
        HealthCheckService health = app.Services.GetRequiredService<HealthCheckService>();
        Assert.Equal(HealthStatus.Unhealthy, (await health.CheckHealthAsync()).Entries["coord_check"].Status);
        await StartAsync(app, coord.Resource);

        string? servers = await coord.Resource.ConnectionStringExpression.GetValueAsync(default);
        Assert.Equal(3, servers!.Split(',').Length);
        await AssertHealthyAsync(health, "coord_check");

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:coord"] = servers;
        builder.AddCoordClient("coord", options =>
        {
            PatientClient.Configure(options);
            options.SessionTimeout = TimeSpan.FromSeconds(90);
        });
        using IHost application = builder.Build();
        CoordClient client = await application.Services.GetRequiredService<CoordDataSource>().GetAsync();
        Assert.Equal(TimeSpan.FromSeconds(90), client.SessionTimeout);
        await AssertHealthyAsync(application.Services.GetRequiredService<HealthCheckService>(), "coord");
    }

    [Fact]
    public async Task The_app_host_s_dashboard_links_to_the_ensemble_s_own()
    {
        IDistributedApplicationBuilder host = DistributedApplication.CreateBuilder([]);
        IResourceBuilder<CoordResource> coord = host.AddCoord("coord");
        await using DistributedApplication app = host.Build();
        await StartAsync(app, coord.Resource);
        ResourceNotificationService states = app.Services.GetRequiredService<ResourceNotificationService>();
        Assert.True(states.TryGetCurrentState("coord", out ResourceEvent? now));
        Assert.Equal(KnownResourceStates.Running, now.Snapshot.State?.Text);
        using var http = new HttpClient();
        string page = await http.GetStringAsync(Assert.Single(now.Snapshot.Urls).Url);
        Assert.Contains("<html", page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_with_folders_find_their_data_at_the_next_start()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        try
        {
            for (int run = 0; run < 2; run++)
            {
                IDistributedApplicationBuilder host = DistributedApplication.CreateBuilder([]);
                IResourceBuilder<CoordResource> coord = host.AddCoord("coord", members: 3)
                    .WithDataDirectory(folder.FullName);
                await using DistributedApplication app = host.Build();
                await StartAsync(app, coord.Resource);
                await using CoordClient client = await PatientClient.ConnectAsync(
                    (await coord.Resource.ConnectionStringExpression.GetValueAsync(default))!);
                CoordResult<CreatedZnode> made = await client.TryCreateAsync("/a");
                Assert.Equal(run == 0 ? CoordErrorCode.Ok : CoordErrorCode.NodeExists, made.Code);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Whoever_waits_for_servers_that_cannot_start_learns_why()
    {
        // The second member needs the next port. If another test had that, the error could name it instead.
        int port = FirstOfTwoFreePorts();
        using var taken = new TcpListener(IPAddress.Loopback, port);
        taken.Start();
        IDistributedApplicationBuilder host = DistributedApplication.CreateBuilder([]);
        IResourceBuilder<CoordResource> coord = host.AddCoord("coord", members: 2, port: port);
        await using DistributedApplication app = host.Build();
        await StartAsync(app, coord.Resource);
        CoordServerException e = await Assert.ThrowsAsync<CoordServerException>(
            async () => await coord.Resource.ConnectionStringExpression.GetValueAsync(default));
        Assert.Contains($"{port}", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deployment_is_asked_where_its_ensemble_is()
    {
        IDistributedApplicationBuilder host = DistributedApplication.CreateBuilder(
            ["--operation", "publish", "--publisher", "manifest"]);
        CoordResource coord = host.AddCoord("coord").Resource;
        Assert.Equal("{coord-servers.value}", coord.ConnectionStringExpression.ValueExpression);
    }

    // Ports are reserved at random. Two neighbours turn up after about a hundred.
    private static int FirstOfTwoFreePorts()
    {
        HashSet<int> reserved = [];
        while (true)
        {
            int port = FreePorts.Find();
            if (reserved.Contains(port + 1))
            {
                return port;
            }

            reserved.Add(port);
        }
    }

    // A check takes two seconds at most, which may be too short for a busy machine.
    private static Task AssertHealthyAsync(HealthCheckService health, string name) => Eventually.TrueAsync(
        async () => (await health.CheckHealthAsync()).Entries[name].Status == HealthStatus.Healthy,
        $"{name} is healthy");

    // Does for the one resource what the start of the whole application does, which needs Aspire's own programs.
    private static Task StartAsync(DistributedApplication app, IResource resource)
    {
        IDistributedApplicationEventing eventing = app.Services.GetRequiredService<IDistributedApplicationEventing>();
        return eventing.PublishAsync(new InitializeResourceEvent(
            resource, eventing, app.Services.GetRequiredService<ResourceLoggerService>(),
            app.Services.GetRequiredService<ResourceNotificationService>(), app.Services));
    }
}

/// <summary>The examples of docs/reference/client.md, word for word: they have to compile.</summary>
internal static class DocumentedAspire
{
    public static void Build(IDistributedApplicationBuilder builder)
    {
        IResourceBuilder<CoordResource> coord = builder.AddCoord("coord", members: 3);
        builder.AddDotnetProject("billing", "../Billing/Billing.csproj").WithReference(coord).WaitFor(coord);
    }

    public static void Build(HostApplicationBuilder builder)
    {
        builder.AddCoordClient("coord");
    }
}
