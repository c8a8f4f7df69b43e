using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>What all jobs of one host share.</summary>
/// <param name="Services">The application's services.</param>
/// <param name="Stopping">Cancelled when the host begins to stop. No run begins after that.</param>
/// <param name="Stopped">Cancelled when the host no longer waits for its runs.</param>
internal sealed record JobHost(IServiceProvider Services, CancellationToken Stopping, CancellationToken Stopped)
{
    /// <summary>
    /// Its name among the hosts. A container that restarts has the same machine and process, and must not wait until
    /// its old session has ended.
    /// </summary>
    public string Id { get; } = RandomNumberGenerator.GetHexString(10, lowercase: true);

    /// <summary>Its name in the jobs' locks.</summary>
    public string Candidate => $"{JobRunner.Runner} {Id}";

    public CauseLog Causes { get; } = new(TimeProvider.System);

    public ILogger LogOf(Type type) => Services.GetService<ILoggerFactory>()?.CreateLogger(type) ?? NullLogger.Instance;

    /// <summary>Spreads the jobs of one client, and their keys, over the hosts.</summary>
    public WorkPlanner PlannerOf(CoordDataSource source, IEnumerable<WorkKind> jobs) => new(
        source.UsingReserve(ReserveLevel.Cluster, JobState.HostsPath), JobState.HostsPath, Id, [.. jobs],
        LogOf(typeof(JobService)));
}
