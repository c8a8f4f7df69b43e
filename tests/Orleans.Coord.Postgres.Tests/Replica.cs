using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Owner;

namespace Orleans.Coord.Postgres.Tests;

/// <summary>A host with the one call, on the loopback.</summary>
internal sealed class Replica(IHost host) : IAsyncDisposable
{
    public IHost Host => host;

    public IServiceProvider Services => host.Services;

    public CoordDataSource Source => Services.GetRequiredService<CoordDataSource>();

    public CoordLock Lock => Source.CreateLock("/lock");

    /// <summary>Its present silo's part in the log; null while it joins.</summary>
    public OwnerSilo? Silo => Services.GetRequiredService<GuestSilo>().Owner;

    /// <summary>What it has logged from the level Information on.</summary>
    public (LogLevel Level, string Category, string Text)[] Lines =>
        Services.GetRequiredService<CollectedLog>().Entries;

    public static HostApplicationBuilder Builder(string application = "Shop", string environment = "Development")
    {
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(
            new() { ApplicationName = application, EnvironmentName = environment });
        var log = new CollectedLog();
        builder.Logging.AddProvider(log).SetMinimumLevel(LogLevel.Information)
            .AddFilter("Microsoft.Hosting.Lifetime", LogLevel.Warning);
        builder.Services.AddSingleton(log);
        return builder;
    }

    public static Task<Replica> StartAsync(
        string database, Action<CoordPostgresOptions>? configure = null, string application = "Shop",
        string environment = "Development") => StartAsync(Add(Builder(application, environment), database, configure));

    /// <summary>Makes the call, with a session that no busy machine costs, and that no test outlasts.</summary>
    public static HostApplicationBuilder Add(
        HostApplicationBuilder builder, string database, Action<CoordPostgresOptions>? configure = null)
    {
        builder.AddCoordPostgres(database, coord =>
        {
            coord.Address = builder.Environment.IsDevelopment() ? null : "127.0.0.1";
            coord.SessionTimeout = TimeSpan.FromMinutes(10);
            configure?.Invoke(coord);
        });
        return builder;
    }

    public static async Task<Replica> StartAsync(HostApplicationBuilder builder)
    {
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
