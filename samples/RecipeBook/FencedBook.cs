// The examples of docs/app/fenced-transactions.md, word for word.
using System.Data.Common;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

/// <summary>The examples' bodies.</summary>
internal sealed class FencedBook(DbDataSource database) : ICoordJob
{
    public async Task WithDapperAsync(CoordDataSource coord, DbConnection connection, int id)
    {
        await using CoordHandle held = await coord.CreateLock($"/accounts/{id}").AcquireAsync();
        await using DbTransaction fenced = await held.BeginTransactionAsync(connection);

        const string Read = "SELECT balance FROM account WHERE id = @id";
        long left = await connection.QuerySingleAsync<long>(Read, new { id }) - 10;
        await connection.ExecuteAsync("UPDATE account SET balance = @left WHERE id = @id", new { id, left });
        await fenced.CommitAsync();
    }

    public async Task WithEFCoreAsync(CoordHandle held, DbContext db, int id)
    {
        await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            db.ChangeTracker.Clear();                        // forgets what was read outside this transaction
            await using DbTransaction fenced = await held.BeginTransactionAsync(db.Database.GetDbConnection());
            await using var used = await db.Database.UseTransactionAsync(fenced);

            Order order = await db.Set<Order>().SingleAsync(order => order.Id == id);
            order.Number ??= (await db.Set<Order>().MaxAsync(order => order.Number) ?? 0) + 1;
            await db.SaveChangesAsync();
            await fenced.CommitAsync();
        });
    }

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        await using DbConnection connection = database.CreateConnection();
        await run.CommitOnceAsync(
            connection,
            (fenced, _) => connection.ExecuteAsync("UPDATE account SET balance = balance - fee", transaction: fenced),
            cancellationToken);
    }

    internal sealed class Order
    {
        public int Id { get; init; }

        public int? Number { get; set; }
    }
}
