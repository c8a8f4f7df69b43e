using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Orleans.Coord.Recipes;

namespace OrderShop;

/// <summary>The shop's own tables.</summary>
internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    public DbSet<Invoice> Invoices => Set<Invoice>();

    public DbSet<StockCount> Counts => Set<StockCount>();

    /// <summary>Stands for migrations. Shops that start together take turns.</summary>
    public Task CreateTablesAsync() => Database.ExecuteSqlRawAsync("""
        SELECT pg_advisory_xact_lock(hashtext('OrderShop'));
        CREATE TABLE IF NOT EXISTS "Invoices" ("Id" uuid PRIMARY KEY, "Order" int UNIQUE, "Number" int NOT NULL);
        CREATE TABLE IF NOT EXISTS "Counts" ("Id" uuid PRIMARY KEY, "At" timestamptz NOT NULL, "Left" int NOT NULL)
        """);

    /// <summary>
    /// Gives an order the next invoice number. A former holder of the lock cannot write between the read and the
    /// commit, so the numbers have no gap and no repeat.
    /// </summary>
    public Task<int> InvoiceAsync(int order, CoordHandle held) =>
        Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            // The strategy runs this again after a broken connection, even if the commit has happened.
            ChangeTracker.Clear();
            await using DbTransaction fenced = await held.BeginTransactionAsync(Database.GetDbConnection());
            await using IDbContextTransaction? used = await Database.UseTransactionAsync(fenced);
            if (await Invoices.SingleOrDefaultAsync(invoice => invoice.Order == order) is { } earlier)
            {
                return earlier.Number;
            }

            int number = (await Invoices.MaxAsync(invoice => (int?)invoice.Number) ?? 0) + 1;
            Invoices.Add(new() { Order = order, Number = number });
            await SaveChangesAsync();
            await fenced.CommitAsync();
            return number;
        });
}

internal sealed class Invoice
{
    public Guid Id { get; init; }

    public int Order { get; init; }

    public int Number { get; init; }
}

internal sealed class StockCount
{
    public Guid Id { get; init; }

    public DateTimeOffset At { get; init; }

    public int Left { get; init; }
}
