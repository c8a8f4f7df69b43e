using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Diagnostics;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the dashboard to an application's endpoints.</summary>
public static class CoordDashboardExtensions
{
    /// <summary>
    /// Serves the dashboard: locks, jobs and the tree, as the application's own client may see and change them. Call
    /// <c>RequireAuthorization</c> on the result to say who may use it, with a policy that asks for more than a login.
    /// Without one it answers only in the environment Development, to a browser on the application's own machine.
    /// </summary>
    /// <param name="endpoints">The application. It needs a <see cref="CoordDataSource"/>.</param>
    /// <param name="pattern">Where to serve it.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    /// <exception cref="InvalidOperationException">The application has no client.</exception>
    public static IEndpointConventionBuilder MapCoordDashboard(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string pattern = "/coord",
        Action<CoordDashboardOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var options = new CoordDashboardOptions();
        configure?.Invoke(options);
        string? key = options.ClientKey;
        IServiceProviderIsKeyedService? services =
            endpoints.ServiceProvider.GetService<IServiceProviderIsKeyedService>();
        if (services?.IsKeyedService(typeof(CoordDataSource), key) == false)
        {
            throw new InvalidOperationException(key is null
                ? "The dashboard needs a client. Call AddCoordClient, or in a silo UseCoordCluster or AddCoord."
                : $"The dashboard needs the client with the key '{key}'. Call AddKeyedCoordClient.");
        }

        if (key is null && services?.IsService(typeof(OwnSilo)) == true
            && endpoints.ServiceProvider.GetService<WorkHost>() is { } work)
        {
            work.IsListed = true;
        }

        var dashboard = new DashboardEndpoints(new ApplicationDashboard(key, options.ReadOnly));
        RouteGroupBuilder group = endpoints.MapGroup(pattern);
        dashboard.MapPage(group);
        dashboard.MapApi(group);
        return group;
    }
}
