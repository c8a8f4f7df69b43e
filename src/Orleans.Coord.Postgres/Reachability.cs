using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Finds the replicas that live but cannot be reached. A replica lives if it renews its row in the table of silos. So
/// one that was killed causes no alarm.
/// </summary>
internal sealed partial class Reachability(ILogger logger) : IHealthCheck
{
    private const string Cure = "Allow TCP connections between the replicas on that port, or set "
        + "CoordPostgresOptions.Address and Port. docs/POSTGRES.md names the platforms that allow none";

    // When each replica had last renewed its row before the connections to it began to fail.
    private Dictionary<SiloAddress, DateTime> _failing = [];
    private volatile string? _unreachable;

    /// <summary>Tries to connect to each of the replicas that live.</summary>
    public async Task ProbeAsync(SiloRow[] others)
    {
        bool[] connects = await Task.WhenAll(others.Select(static row => ConnectsAsync(row.Endpoint)));
        SiloRow[] failed = [.. others.Where((_, i) => !connects[i])];
        Dictionary<SiloAddress, DateTime> failing = _failing =
            failed.ToDictionary(static row => row.Silo, row => _failing.GetValueOrDefault(row.Silo, row.Renewed));

        // The first row that was read may have been one period old, so a single renewal proves nothing.
        string replicas = string.Join(", ", failed.Where(row => row.Renewed - failing[row.Silo] > 1.5 * SiloRow.Period)
            .Select(static row => row.ToString()).Order());
        if (replicas.Length > 0 && replicas != _unreachable)
        {
            CannotConnect(logger, replicas);
        }

        _unreachable = replicas.Length > 0 ? replicas : null;
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
        Task.FromResult(_unreachable is { } replicas
            ? new(context.Registration.FailureStatus, $"This replica cannot connect to {replicas}. {Cure}.")
            : HealthCheckResult.Healthy("This replica knows of none that it cannot reach."));

    private static async Task<bool> ConnectsAsync(IPEndPoint endpoint)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(SiloRow.Period / 2);
        Task connecting = socket.ConnectAsync(endpoint, limit.Token).AsTask();
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    [LoggerMessage(1301, LogLevel.Warning, "This replica cannot connect to {Replicas}. " + Cure)]
    private static partial void CannotConnect(ILogger logger, string replicas);
}
