using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Marks the services of a host in Orleans' test cluster, to which <c>Orleans.Coord.Testing</c> has given a server.
/// <c>UseCoordCluster</c> does nothing there: a test cluster has its own membership and its own connections.
/// </summary>
internal sealed class TestClusterMark
{
    public static bool IsIn(IServiceCollection services) =>
        services.Any(static service => service.ServiceType == typeof(TestClusterMark));

    /// <exception cref="CoordServerException">The silo is in a test cluster, where it would wait for ever.</exception>
    public static Task RefuseUnmarkedAsync(IServiceProvider services)
    {
        // TestClusterBuilder sets this key. InProcessTestClusterBuilder registers a table instead.
        if (bool.TryParse(services.GetService<IConfiguration>()?["UseTestClusterMembership"], out bool isSet) && isSet)
        {
            throw new CoordServerException(
                "UseCoordCluster cannot run in a cluster of TestClusterBuilder, which has its own membership. Use "
                + "InProcessTestClusterBuilder, and call UseCoordTestServer() of the package Orleans.Coord.Testing.");
        }

        if (services.GetRequiredService<IMembershipTable>().GetType().Assembly.GetName().Name == "Orleans.TestingHost")
        {
            throw new CoordServerException(
                "UseCoordCluster cannot run in Orleans' test cluster, which has its own membership. Call "
                + "UseCoordTestServer() of the package Orleans.Coord.Testing on the cluster's builder.");
        }

        return Task.CompletedTask;
    }
}
