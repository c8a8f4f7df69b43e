using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Refuses a folder that will not last in a deployed application, even if its member is on the loopback.
/// </summary>
internal static class DeployedFolder
{
    // Tests often run in a container, and their hosts have the environment Production unless they name another.
    private static readonly string[] _testPlatforms = ["Microsoft.TestPlatform.", "Microsoft.Testing.", "xunit."];

    private static bool IsInTest => AppDomain.CurrentDomain.GetAssemblies().Any(static assembly => _testPlatforms.Any(
        name => assembly.FullName?.StartsWith(name, StringComparison.Ordinal) == true));

    /// <summary>Whether the application runs neither in development nor in a test.</summary>
    public static bool IsDeployed(IServiceProvider services) =>
        !services.GetRequiredService<IHostEnvironment>().IsDevelopment() && !IsInTest;

    /// <exception cref="CoordServerException">Each deployment would lose the member's data.</exception>
    public static Task RequireAsync(IServiceProvider services, CoordSettings settings) =>
        IsDeployed(services) && LastingFolder.WhyLost(settings) is { } why
            ? throw new CoordServerException(
                $"{why} The environment is {services.GetRequiredService<IHostEnvironment>().EnvironmentName}. If the "
                + "data may be lost, set DOTNET_ENVIRONMENT=Development, or "
                + "CoordClusterOptions.Settings[\"TemporaryData\"] to true.")
            : Task.CompletedTask;
}
