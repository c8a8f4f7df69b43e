using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Orleans.Coord.Client.Hosting.Tests;

public sealed class HealthTests
{
    [Theory]
    [InlineData(null, HealthStatus.Unhealthy)]
    [InlineData(HealthStatus.Degraded, HealthStatus.Degraded)]
    public async Task Who_has_never_had_a_session_hears_so_in_time(HealthStatus? failureStatus, HealthStatus expected)
    {
        var clock = new ManualClock();
        var limit = TimeSpan.FromSeconds(3);
        await using ServiceProvider services = new ServiceCollection()
            .AddLogging()
            .AddCoordClient(options => (options.ConnectionString, options.TimeProvider) = ("127.0.0.1:1", clock))
            .AddHealthChecks().AddCoord(failureStatus: failureStatus, timeout: limit).Services
            .BuildServiceProvider();
        Task<HealthReport> asked = services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        await clock.UntilSetAsync(limit);
        Assert.False(asked.IsCompleted);
        clock.Advance(limit);
        HealthReportEntry entry = (await asked.Soon()).Entries["coord"];
        Assert.Equal(expected, entry.Status);
        Assert.Equal("No server could be reached within 3 s", entry.Description);
    }
}
