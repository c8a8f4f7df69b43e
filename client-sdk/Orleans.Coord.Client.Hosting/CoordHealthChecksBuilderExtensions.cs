using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Coord.Client.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds health checks for Orleans.Coord's client.</summary>
public static class CoordHealthChecksBuilderExtensions
{
    /// <summary>Adds a <see cref="CoordHealthCheck"/> for a client of the application.</summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="key">The client's key; null for the client without a key.</param>
    /// <param name="failureStatus">What to report when it fails; null for unhealthy.</param>
    /// <param name="tags">Tags to select checks by; null for none.</param>
    /// <param name="timeout">How long the check may take; null for 2 s.</param>
    public static IHealthChecksBuilder AddCoord(
        this IHealthChecksBuilder builder,
        string name = "coord",
        string? key = null,
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null,
        TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name,
            provider => new CoordHealthCheck(CoordServiceCollectionExtensions.SourceOf(provider, key), timeout),
            failureStatus,
            tags));
    }

    /// <summary>
    /// Adds a check that fails while one of the jobs that this application has added has failed, is overdue or
    /// cannot run. All hosts of a job fail it together, so do not restart them or take them out of service for it.
    /// </summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="failureStatus">What to report when it fails; null for degraded.</param>
    /// <param name="tags">Tags to select checks by; null for none.</param>
    public static IHealthChecksBuilder AddCoordJobs(
        this IHealthChecksBuilder builder,
        string name = "coord-jobs",
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name,
            static provider => new JobsHealthCheck(provider.GetService<JobService>()?.Jobs ?? []),
            failureStatus ?? HealthStatus.Degraded,
            tags));
    }

    /// <summary>
    /// Adds a check that fails while one of the application's singletons or leader services fails or cannot run. An
    /// application that has any gets it by default, so call this only for another name, status or tags. All hosts of a
    /// singleton fail it together, so do not restart them or take them out of service for it.
    /// </summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="failureStatus">What to report when it fails; null for degraded.</param>
    /// <param name="tags">Tags to select checks by; null for none.</param>
    public static IHealthChecksBuilder AddCoordSingletons(
        this IHealthChecksBuilder builder,
        string name = SingletonsHealthCheck.Name,
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddCoordWork().AddSingleton(new SingletonsHealthCheck.Added());
        return builder.Add(new HealthCheckRegistration(
            name,
            static provider => new SingletonsHealthCheck(provider.GetRequiredService<WorkHost>()),
            failureStatus ?? HealthStatus.Degraded,
            tags));
    }
}
