using Orleans.Coord.Client.Hosting;

namespace CoordWeb;

/// <summary>Runs on one replica for each time in its schedule. The dashboard can pause it, and run it now.</summary>
public sealed class Report(ILogger<Report> log) : ICoordJob
{
    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken)
    {
        // Your work goes here. If this replica dies meanwhile, another one repeats the run.
        log.LogInformation("The report for {Time:u}", run.ScheduledFor);
        return Task.CompletedTask;
    }
}
