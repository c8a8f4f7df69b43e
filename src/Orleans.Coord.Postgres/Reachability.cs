using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Postgres;

/// <summary>
/// Finds the replicas that live but cannot be reached. A replica lives if it renews its row in the table of silos. So
/// one that was killed causes no alarm, and no two clocks are compared.
/// </summary>
internal sealed partial class Reachability(
    MembershipTable table, ReplicaPlan plan, ILocalSiloDetails self, ILoggerFactory loggers) : IHealthCheck, IDisposable
{
    /// <summary>How often a replica renews its row, and reads the others.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private const string Cure = "Allow TCP connections between the replicas on that port, or set "
        + "CoordPostgresOptions.Address and Port. docs/POSTGRES.md names the platforms that allow none";

    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Silo");
    private readonly PeriodicTimer _rounds = new(Period);
    private volatile string? _unreachable;

    // Orleans ignores a silo whose row is older, and waits for each of the others before it joins.
    private IEnumerable<MembershipEntry> Others => table.Rows.Where(row =>
        row.Status is SiloStatus.Joining or SiloStatus.Active && !row.SiloAddress.Equals(self.SiloAddress)
        && DateTime.UtcNow - row.IAmAliveTime < 3 * Period);

    private bool IsJoining =>
        table.Rows.Any(row => row.SiloAddress.Equals(self.SiloAddress) && row.Status == SiloStatus.Joining);

    /// <summary>
    /// Keeps a replica on a loopback apart from those of other machines. Each would dial its own machine, and Orleans
    /// would take a replica with the same port for its predecessor.
    /// </summary>
    /// <exception cref="StartupException">Such a replica lives.</exception>
    public async Task RefuseOtherLoopbacksAsync(CancellationToken cancelled)
    {
        Dictionary<SiloAddress, DateTime> firstSeen = [];
        while (true)
        {
            await table.ReadAll();
            MembershipEntry[] foreign = [.. Others.Where(row => row.HostName != self.DnsHostName
                && (IPAddress.IsLoopback(row.SiloAddress.Endpoint.Address)
                    || IPAddress.IsLoopback(plan.Endpoint.Address)))];
            if (foreign.Length == 0)
            {
                return;
            }

            if (Array.Find(foreign, row => HasRenewed(row, firstSeen)) is { } other)
            {
                throw new StartupException(
                    $"A replica of '{plan.Name}' runs on {other.HostName} at {other.SiloAddress.Endpoint}, and this "
                    + $"one would be at {plan.Endpoint}, so they cannot reach each other. In Development, replicas "
                    + "stay on the loopback. Give each developer a database or a CoordPostgresOptions.Name. For "
                    + "replicas in several containers, choose another environment, or set "
                    + "CoordPostgresOptions.Address.");
            }

            await Task.Delay(Period / 5, cancelled);
        }
    }

    /// <summary>
    /// Whether a replica lives, and either it or this one has not joined yet. Behind a firewall, each misses the
    /// other's probes. A vote would end the new one before anybody has read why, or even the one that serves.
    /// </summary>
    public bool Spares(SiloAddress silo) =>
        Others.Any(row => row.SiloAddress.Equals(silo) && (row.Status == SiloStatus.Joining || IsJoining));

    /// <summary>Watches from now on, also while Orleans still waits to join.</summary>
    public void Start()
    {
        // A developer's loopback has no firewall, and a port without the key would log each probe.
        if (plan.NeedsKey)
        {
            Task.Run(WatchAsync).Ignore();
        }
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
        Task.FromResult(_unreachable is { } replicas
            ? new(context.Registration.FailureStatus, $"This replica cannot connect to {replicas}. {Cure}.")
            : HealthCheckResult.Healthy($"This replica listens for the others at {plan.Endpoint}."));

    public void Dispose() => _rounds.Dispose();

    private static bool HasRenewed(MembershipEntry row, Dictionary<SiloAddress, DateTime> firstSeen) =>
        !firstSeen.TryAdd(row.SiloAddress, row.IAmAliveTime) && row.IAmAliveTime > firstSeen[row.SiloAddress];

    private static async Task<bool> ConnectsAsync(IPEndPoint endpoint)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(Period / 2);
        Task connecting = socket.ConnectAsync(endpoint, limit.Token).AsTask();
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    private async Task WatchAsync()
    {
        // When each replica had last renewed its row before the connections to it began to fail.
        Dictionary<SiloAddress, DateTime> failing = [];
        while (await _rounds.WaitForNextTickAsync())
        {
            await RenewWhileJoiningAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            MembershipEntry[] others = [.. Others];
            bool[] connects = await Task.WhenAll(others.Select(static row => ConnectsAsync(row.SiloAddress.Endpoint)));
            MembershipEntry[] failed = [.. others.Where((_, i) => !connects[i])];
            failing = failed.ToDictionary(
                static row => row.SiloAddress, row => failing.GetValueOrDefault(row.SiloAddress, row.IAmAliveTime));

            // The first row that was read may have been one period old, so a single renewal proves nothing.
            string replicas = string.Join(", ", failed
                .Where(row => row.IAmAliveTime - failing[row.SiloAddress] > 1.5 * Period)
                .Select(static row => $"the replica on {row.HostName} at {row.SiloAddress.Endpoint}").Order());
            if (replicas.Length > 0 && replicas != _unreachable)
            {
                CannotConnect(_logger, replicas);
            }

            _unreachable = replicas.Length > 0 ? replicas : null;
        }
    }

    // Orleans renews the row only once the silo has joined. A silo that reaches nobody never does.
    private Task RenewWhileJoiningAsync() => IsJoining
        ? table.UpdateIAmAlive(new() { SiloAddress = self.SiloAddress, IAmAliveTime = DateTime.UtcNow })
        : Task.CompletedTask;

    [LoggerMessage(1301, LogLevel.Warning, "This replica cannot connect to {Replicas}. " + Cure)]
    private static partial void CannotConnect(ILogger logger, string replicas);
}
