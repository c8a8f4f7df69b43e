using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Warns if another class has this job's name, as two applications with a class <c>Cleanup</c> do. They share one
/// election, so only one of them runs. Each candidate's name in the election tells its class.
/// </summary>
internal sealed partial class JobClassCheck(CoordDataSource source, JobSchedule job, ILogger log) : BackgroundService
{
    private const string Separator = " runs ";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    public static string CandidateOf(string runner, JobSchedule job) => runner + Separator + job.Class;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await foreach (LockContender? leader in source.CreateElection(job.RunnersPath, "")
                    .WatchLeaderAsync(stoppingToken).ConfigureAwait(false))
                {
                    // Hosts of 0.2.0 name no class.
                    if (leader?.Identifier.Split(Separator, 2) is [var runner, var other] && other != job.Class)
                    {
                        LogShared(job.Name, job.Class, other, runner);
                    }
                }
            }
            catch (Exception)
            {
                // The job's runner has the same session, and reports its errors. A check must not stop the host.
            }

            await Task.Delay(Pause, stoppingToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [LoggerMessage(636, LogLevel.Warning,
        "Two classes share the job {Job}, so {Class} does not run while {Other} has it on {Runner}. If they are "
        + "different jobs, give one of them a Name in its options")]
    private partial void LogShared(string job, string @class, string other, string runner);
}
