using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Orleans.Coord.Client.Hosting;

namespace OrderShop;

/// <summary>Counts the stock every other second, in one of the shops. A repeated run adds no second count.</summary>
internal sealed class Stock(ShopDb db) : ICoordJob
{
    private const int Delivered = 1000;

    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        await db.Database.CreateExecutionStrategy().ExecuteAsync(() => run.CommitOnceAsync(
            db.Database.GetDbConnection(),
            async (fenced, token) =>
            {
                db.ChangeTracker.Clear();
                await using IDbContextTransaction? used = await db.Database.UseTransactionAsync(fenced, token);
                int left = Delivered - await db.Invoices.CountAsync(token);
                db.Counts.Add(new() { At = run.ScheduledFor.ToUniversalTime(), Left = left });
                await db.SaveChangesAsync(token);
            },
            cancellationToken));
        Console.WriteLine($"stock counted for {run.ScheduledFor.ToUnixTimeSeconds()}");
    }
}

/// <summary>Writes a report each night. It takes as long as the setting <c>reportTime</c> says.</summary>
internal sealed class Report(IConfiguration given) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Console.WriteLine($"report for {run.RequestedBy ?? "the schedule"}, attempt {run.Attempt}");
        await Task.Delay(given.GetValue("reportTime", TimeSpan.Zero), cancellationToken);
        string file = Path.Combine("reports", $"{run.ScheduledFor.ToUnixTimeMilliseconds()}.txt");
        await File.WriteAllTextAsync(file, $"token {run.FencingToken}\n", cancellationToken);
    }
}
