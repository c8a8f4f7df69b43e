// A web application with all kinds of work. Each leaves a file in the folder WORK if it runs. With LOCKS, the program
// takes a lock before it runs. With the arguments "test CONNECTION", it tests itself with WebApplicationFactory.
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.EntityFrameworkCore;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

if (args is ["test", string connection])
{
    await SelfTest.RunAsync(connection);
    return;
}

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddCoordPostgres(builder.Configuration.GetConnectionString("db"), coord => coord.Address = "127.0.0.1");
builder.AddCoordConfiguration("/config", optional: true);
builder.Services.AddOpenApi().AddDbContext<Orders>(options => options.UseNpgsql("Host=unused"));
builder.Services.AddCoordJob<Job>("job", "* * * * * *").AddHostedService<Leader>().AddHostedService<SlowStart>();

WebApplication app = builder.Build();
app.MapGet("/pay", PayAsync);
if (app.Configuration["LOCKS"] is not null)
{
    await PayAsync(app.Services.GetRequiredService<CoordDataSource>());
}

app.Run();

static async Task<long> PayAsync(CoordDataSource coord)
{
    await using CoordHandle held = await coord.CreateLock("/pay").AcquireAsync();
    return held.FencingToken;
}

internal static class SelfTest
{
    public static async Task RunAsync(string connection)
    {
        await using WebApplicationFactory<Program> app = new WebApplicationFactory<Program>().WithWebHostBuilder(
            web => web.UseEnvironment("Testing").ConfigureAppConfiguration(
                settings => settings.AddInMemoryCollection([new("ConnectionStrings:db", connection)])));
        Console.WriteLine($"paid under token {await app.CreateClient().GetStringAsync("/pay")}");
    }
}

internal sealed class Orders(DbContextOptions<Orders> options) : DbContext(options);

internal sealed class Job(IConfiguration settings) : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        File.WriteAllTextAsync($"{settings["WORK"]}/job", "", cancellationToken);
}

internal sealed class Leader(CoordDataSource coord, IConfiguration settings) : LeaderBackgroundService(coord, "/leader")
{
    protected override async Task LeadAsync(CoordHandle leadership, CancellationToken lost)
    {
        await File.WriteAllTextAsync($"{settings["WORK"]}/leader", "", lost);
        await Task.Delay(Timeout.Infinite, lost);
    }
}

// It gives the work that must not begin the time to do so.
internal sealed class SlowStart : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken) => Task.Delay(3000, cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
