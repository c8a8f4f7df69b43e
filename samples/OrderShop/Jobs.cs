using Orleans.Coord.Client.Hosting;

namespace OrderShop;

/// <summary>Counts the stock every other second, in one of the shops.</summary>
internal sealed class Stock : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        Console.WriteLine($"stock counted for {run.ScheduledFor.ToUnixTimeSeconds()}");
        return Task.CompletedTask;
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
