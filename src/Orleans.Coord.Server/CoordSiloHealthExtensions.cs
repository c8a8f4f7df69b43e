using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Server.Composition;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>The readiness of an application's silo.</summary>
public static class CoordSiloHealthExtensions
{
    /// <summary>
    /// Adds the check <c>coord-silo</c>, for a readiness probe. It fails until the silo is active. With a replica, it
    /// also fails whenever the program's <c>/readyz?exclude=space</c> would: so after a start, it waits until the
    /// silo's members of all groups serve, and a rollout costs no majority. It needs no port. Do not use it for a
    /// liveness probe, because a restart brings no majority back.
    /// </summary>
    /// <param name="builder">The application's checks.</param>
    /// <param name="tags">Lets a route choose the check.</param>
    public static IHealthChecksBuilder AddCoordSilo(this IHealthChecksBuilder builder, params string[] tags) =>
        builder.AddCheck<Readiness>("coord-silo", tags: tags);

    private sealed class Readiness(ISiloStatusOracle status, SiloOrleans? silo = null) : IHealthCheck
    {
        public async Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            string? why = status.CurrentStatus == SiloStatus.Active ? null : $"the silo is {status.CurrentStatus}";
            if (why is null && silo is { Replica: { } replica, Description: { Storage: not null } description })
            {
                var report = new ReplicaReport(replica, description.Settings, new());
                why = new SiloReading(source: null, await report.TryReadAlwaysAsync(ReportParts.None))
                    .WhyNotReady(excludesSpace: true);
            }

            return why is null ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, why);
        }
    }
}
