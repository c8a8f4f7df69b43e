using Orleans.Coord.Client.Hosting;

namespace CoordWeb;

/// <summary>Runs on one replica for each time in its schedule. The dashboard can pause it, and run it now.</summary>
public sealed class Report(IOrders orders, ILogger<Report> log) : ICoordJob
{
    public async Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        await orders.ReportAsync(run, cancellationToken);

        // If this replica dies, another one repeats the run. So what is outside the database can happen twice.
        log.LogInformation("The report for {Time:u}", run.ScheduledFor);
    }
}
