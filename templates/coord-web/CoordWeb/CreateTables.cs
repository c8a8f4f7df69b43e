using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace CoordWeb;

/// <summary>Prepares the database before the first request, on one replica at a time.</summary>
public sealed class CreateTables(CoordDataSource coord, IServiceScopeFactory scopes) : IHostedService
{
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await using CoordHandle held = await coord.CreateLock("/tables").AcquireAsync(cancellationToken);
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        await scope.ServiceProvider.GetRequiredService<IOrders>().CreateTablesAsync(held, cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
