// A silo with jobs, singletons and the dashboard, whose servers are elsewhere. So a test can open the same tree in this
// application and on a server. Arguments: servers=HOST:PORT urls=http://HOST:PORT port=SILO-PORT
// With database=CONNECTION-STRING and address=HOST in place of the servers and the port, it is a replica that has
// AddCoordPostgres, and no grains.
using System.Net;
using System.Security.Claims;
using Dashboard.Application;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager given = builder.Configuration;
builder.Logging.SetMinimumLevel(LogLevel.Warning);
if (given["database"] is { } database)
{
    builder.AddCoordPostgres(database, coord => coord.Address = given["address"]);
    builder.Services.AddCoordSingletonByKey<PlainPoller>("poller").AddHostedService<Cleaner>();
}
else
{
    builder.Services.AddCoordClient(Connect);
    builder.UseOrleans(silo => silo
        .UseCoordClustering(Connect)
        .ConfigureEndpoints(IPAddress.Loopback, given.GetValue<int>("port"), gatewayPort: 0)
        .AddCoordSingleton<Importer>()
        .AddCoordSingletonByKey<Poller>());
}

builder.Services.AddHealthChecks().AddCoordJobs().AddCheck("the shop's own", static () => HealthCheckResult.Healthy());
builder.Services.AddCoordJob<Stock>("Stock", "* * * * * *");
builder.Services.AddCoordJob<Report>("Report", "@yearly");
builder.Services.AddCoordJobByKey<Digest>("Digest", job => job.Retries = 0);
builder.Services.AddAuthorization().AddAuthentication().AddCookie();

WebApplication app = builder.Build();
app.MapCoordDashboard().RequireAuthorization(policy => policy.RequireRole("support"));
app.MapGet("/login", async (HttpContext context) =>
{
    Claim[] claims = [new(ClaimTypes.Name, "ann"), new(ClaimTypes.Role, "support")];
    await context.SignInAsync(new(new ClaimsIdentity(claims, "test")));
    return Results.Redirect("coord");
});
app.MapPost("/keys", (int count, IServiceProvider services, CoordJobs jobs) => Parallel.ForAsync(
    0, count, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (number, cancellation) =>
    {
        if (services.GetService<CoordSingletonKeys>() is { } grains)
        {
            await grains.AddAsync("poller", $"tenant-{number}", cancellation);
        }
        else
        {
            await services.GetRequiredService<CoordSingletons>().AddAsync("poller", $"tenant-{number}", cancellation);
        }

        await jobs.ScheduleAsync("Digest", $"tenant-{number}", "@yearly", cancellationToken: cancellation);
        await jobs.RunNowAsync("Digest", $"tenant-{number}", cancellation);
    }));
app.MapPost("/fill", async (CoordDataSource coord) =>
{
    CoordClient client = await coord.GetAsync();
    try
    {
        for (int number = 0; ; number++)
        {
            await client.CreateAsync($"/ballast-{number}", new byte[900_000]);
        }
    }
    catch (CoordException e) when (e.Code == CoordErrorCode.SystemError)
    {
        // The tree is full.
    }
});
await app.StartAsync();

// Two candidates, of which one waits for as long as all is well.
CoordDataSource source = app.Services.GetRequiredService<CoordDataSource>();
_ = source.CreateElection("/shop/leader", "first").CampaignAsync();
_ = source.CreateElection("/shop/leader", "second").CampaignAsync();
Console.WriteLine("the application runs");
await app.WaitForShutdownAsync();

// The tests freeze servers, and must not end this silo's sessions by that.
void Connect(CoordClientOptions coord) =>
    (coord.ConnectionString, coord.SessionTimeout) = (given["servers"]!, TimeSpan.FromMinutes(2));
