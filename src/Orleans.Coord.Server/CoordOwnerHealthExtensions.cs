using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Owner;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the health check of a silo whose log is in grain storage.</summary>
public static class CoordOwnerHealthExtensions
{
    /// <summary>
    /// Adds a check that is healthy while a silo owns the log, answers this one, and writes to the store. Otherwise it
    /// says why not. A full tree makes it degraded. It asks nobody. Its data are <c>owner</c>, <c>isOwner</c> and
    /// <c>epoch</c>. Do not restart a silo because of it: all silos fail it together while the store is away.
    /// </summary>
    /// <param name="builder">The health checks of a silo with <see cref="CoordSiloOptions.GrainStorage"/>.</param>
    /// <param name="name">The check's name.</param>
    /// <param name="failureStatus">What to report when it fails; null for unhealthy.</param>
    /// <param name="tags">Tags to select checks by; null for none.</param>
    public static IHealthChecksBuilder AddCoordOwner(
        this IHealthChecksBuilder builder, string name = "coord-owner", HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(
            name, static services => new Check(services), failureStatus, tags));
    }

    private sealed class Check(IServiceProvider services) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
        {
            HealthStatus failed = context.Registration.FailureStatus;
            var guest = services.GetService<GuestSilo>();
            if (guest?.IsReplaced == true)
            {
                return Task.FromResult(HealthCheckResult.Healthy("A test server has taken the database's place."));
            }

            if ((guest is null ? services.GetService<OwnerSilo>() : guest.Owner) is not { } silo)
            {
                return Task.FromResult(new HealthCheckResult(
                    failed, guest?.WhyAbsent ?? "This check needs a silo with AddCoord."));
            }

            (OwnerRoute route, string? trouble) = (silo.Route, silo.Trouble);
            bool isOwner = silo.Self.Equals(route.Owner);
            (HealthStatus status, string text) = trouble is not null ? (failed, trouble)
                : silo.IsFull ? (HealthStatus.Degraded, "The tree is full, so writes are refused. Delete znodes.")
                : (HealthStatus.Healthy, $"{(isOwner ? "This" : "Another")} process serves the log.");
            return Task.FromResult(new HealthCheckResult(
                status, text,
                data: new Dictionary<string, object>
                {
                    ["owner"] = route.Owner?.ToParsableString() ?? "",
                    ["isOwner"] = isOwner,
                    ["epoch"] = route.Epoch,
                }));
        }
    }
}
