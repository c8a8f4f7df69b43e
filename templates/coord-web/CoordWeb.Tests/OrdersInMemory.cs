using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace CoordWeb.Tests;

/// <summary>Takes the place of the database. To test your queries too, leave it out, and use a PostgreSQL.</summary>
public sealed class OrdersInMemory : IOrders
{
    public Task CreateTablesAsync(CoordHandle held, CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<Payment> PayAsync(int order, CoordHandle held, CancellationToken cancellationToken) =>
        Task.FromResult(new Payment(order, held.FencingToken));

    public Task ReportAsync(CoordJobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
}
