using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>A host with the one call, on the loopback.</summary>
internal sealed class Replica(IHost host) : IAsyncDisposable
{
    public IServiceProvider Services => host.Services;

    public CoordLock Lock => Services.GetRequiredService<CoordDataSource>().CreateLock("/lock");

    public static HostApplicationBuilder Builder(string application = "Shop", string environment = "Development") =>
        Host.CreateEmptyApplicationBuilder(new() { ApplicationName = application, EnvironmentName = environment });

    public static Task<Replica> StartAsync(
        string database, Action<CoordPostgresOptions>? configure = null, string application = "Shop",
        string environment = "Development")
    {
        HostApplicationBuilder builder = Builder(application, environment);
        builder.AddCoordPostgres(database, coord =>
        {
            coord.Address = environment == "Development" ? null : "127.0.0.1";
            configure?.Invoke(coord);
        });
        return StartAsync(builder);
    }

    public static async Task<Replica> StartAsync(HostApplicationBuilder builder)
    {
        // A busy machine must not cost a session.
        builder.Services.AddCoordGrainClient(static client => client.SessionTimeout = TimeSpan.FromSeconds(40));
        IHost host = builder.Build();
        try
        {
            await host.StartAsync().Soon();
            return new(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    public Task<HealthReport> HealthAsync() => Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }
}
