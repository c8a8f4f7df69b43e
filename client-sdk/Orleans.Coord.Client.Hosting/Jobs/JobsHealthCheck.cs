using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Fails if one of the application's jobs has failed or is overdue, on whichever host.</summary>
internal sealed class JobsHealthCheck(IEnumerable<(string Name, CoordJobs Reader)> jobs) : IHealthCheck
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Patience);
        HealthStatus failed = context.Registration.FailureStatus;
        CoordJobStatus?[] found;
        try
        {
            found = await Task.WhenAll(jobs.Select(job => job.Reader.GetAsync(job.Name, limit.Token)))
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(failed, "The jobs cannot be read, because no server answers.");
        }

        string[] problems = [.. found.Select(static job => job?.Problem).OfType<string>()];
        return problems.Length == 0
            ? HealthCheckResult.Healthy("No job has failed or is overdue.")
            : new(failed, string.Join(' ', problems));
    }
}
