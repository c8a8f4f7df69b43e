using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Fails if one of the application's jobs has failed or is overdue, on whichever host, or if it cannot run at all.
/// </summary>
internal sealed class JobsHealthCheck(IReadOnlyList<HostedJob> jobs) : IHealthCheck
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Patience);
        HealthStatus failed = context.Registration.FailureStatus;
        string?[] found;
        try
        {
            found = await Task.WhenAll(jobs.Select(job => ProblemOfAsync(job, limit.Token))).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(failed, "The jobs cannot be read, because no server answers.");
        }

        string[] problems = [.. found.OfType<string>().Distinct()];
        return problems.Length == 0
            ? HealthCheckResult.Healthy("No job has failed or is overdue.")
            : new(failed, string.Join(' ', problems));
    }

    private static async Task<string?> ProblemOfAsync(HostedJob job, CancellationToken cancellationToken)
    {
        // By a wrong clock, the statuses would be wrong too.
        if (job.Host.Clock.Problem is { } clock)
        {
            return clock;
        }

        if (!job.Host.Work.Gate.IsOpen)
        {
            return await WorkPlanner.HasHostAsync(job.Source, JobState.HostsPath, job.Name, cancellationToken)
                .ConfigureAwait(false)
                ? null
                : $"The job {job.Name} does not run: this host is on standby, and no other has it.";
        }

        CoordJobStatus? status;
        try
        {
            // A job by key has no status of its own, but the read shows whether the servers answer.
            status = await new CoordJobs(job.Source).GetAsync(job.Name, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is FormatException or CoordException { Code: CoordErrorCode.NoAuth })
        {
            return CannotRun(e);
        }

        string? problem = job.Runner is KeyedJobRunner keyed
            ? CoordJobStatus.ProblemOf(keyed.Statuses()) ?? keyed.Blockage()
            : status?.Problem;
        return job.FaultBeside(status) is { } fault ? $"{problem} {CannotRun(fault)}".TrimStart() : problem;

        string CannotRun(Exception error) => $"The job {job.Name} cannot run here: {error.Message.TrimEnd('.')}.";
    }
}
