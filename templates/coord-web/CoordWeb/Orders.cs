using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace CoordWeb;

/// <summary>All work in the database. The tests replace it, so that they need none.</summary>
public interface IOrders
{
    Task CreateTablesAsync(CoordHandle held, CancellationToken cancellationToken);

    Task<Payment> PayAsync(int order, CoordHandle held, CancellationToken cancellationToken);

    Task ReportAsync(CoordJobRun run, CancellationToken cancellationToken);
}

public sealed class Orders(ShopDb db) : IOrders
{
    // Replace this with your migrations. EnsureCreated would do nothing, because Orleans.Coord has tables here already.
    public Task CreateTablesAsync(CoordHandle held, CancellationToken cancellationToken) => FencedAsync(
        held,
        () => db.Database.ExecuteSqlRawAsync(
            """
            CREATE TABLE IF NOT EXISTS "Payments" ("Order" int PRIMARY KEY, "FencingToken" bigint NOT NULL);
            CREATE TABLE IF NOT EXISTS "Totals" ("At" timestamptz PRIMARY KEY, "Payments" int NOT NULL)
            """,
            cancellationToken),
        cancellationToken);

    public Task<Payment> PayAsync(int order, CoordHandle held, CancellationToken cancellationToken) => FencedAsync(
        held,
        async () =>
        {
            // Your work goes here. No other holder of the lock can commit between your reads and your writes.
            Payment? earlier = await db.Payments.FindAsync([order], cancellationToken);
            return earlier ?? db.Payments.Add(new(order, held.FencingToken)).Entity;
        },
        cancellationToken);

    public Task ReportAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        db.Database.CreateExecutionStrategy().ExecuteAsync(() => run.CommitOnceAsync(
            db.Database.GetDbConnection(),
            async (fenced, token) =>
            {
                db.ChangeTracker.Clear();
                await using IDbContextTransaction? used = await db.Database.UseTransactionAsync(fenced, token);

                // Your work goes here. If this replica dies after the commit, the repeat of the run skips it.
                db.Totals.Add(new(run.ScheduledFor.ToUniversalTime(), await db.Payments.CountAsync(token)));
                await db.SaveChangesAsync(token);
            },
            cancellationToken));

    // After a broken connection the work runs again, even if its commit has happened. So it must look first.
    private Task<T> FencedAsync<T>(CoordHandle held, Func<Task<T>> work, CancellationToken cancellationToken) =>
        db.Database.CreateExecutionStrategy().ExecuteAsync(
            async token =>
            {
                db.ChangeTracker.Clear();
                await using DbTransaction fenced =
                    await held.BeginTransactionAsync(db.Database.GetDbConnection(), token);
                await using IDbContextTransaction? used = await db.Database.UseTransactionAsync(fenced, token);
                T result = await work();
                await db.SaveChangesAsync(token);
                await fenced.CommitAsync(token);
                return result;
            },
            cancellationToken);
}
