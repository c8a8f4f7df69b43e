using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// The links of <c>Coord:Voters</c>: the replicas find each other's addresses in Orleans' membership, and the
/// <see cref="Roster"/> makes each silo a member. Without voters there is only the roster, which warns of other silos.
/// </summary>
internal partial class VoterLinks(SiloDescription description, ILoggerFactory loggers) : MemberLinks
{
    private SiloLinks? _sockets;
    private Roster? _roster;

    public override int Port => _sockets?.Port ?? 0;

    public override PeerCounters? Counters => _sockets?.Counters;

    protected CoordSettings Settings => description.Settings;

    protected ILoggerFactory Loggers => loggers;

    public override bool? IsLinkedTo(ReplicaId member) => _sockets?.IsLinkedTo(member);

    public override IPeerTransport? Open(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (!Settings.IsGrouped)
        {
            return null;
        }

        // The addresses of the last run are of use only with the same table, and an application's is not known.
        if (description.HasOwnTable)
        {
            string table = description.Database?.Name ?? Settings.ClusterFolder;
            memory.KeepAddresses($"{Settings.SiloAddress} {Settings.ClusterId} {table}");
            if (Settings.VoterIds.Any(id => id != Settings.Replica) && description.Database is null
                && string.IsNullOrWhiteSpace(Settings.ClusterDirectory))
            {
                NoSharedTable(loggers.CreateLogger("Orleans.Coord.Silo"), table);
            }
        }

        return _sockets = SiloLinks.Listen(Settings, description.Security, replica, memory, beginning, loggers);
    }

    // The links need only the others' addresses, so they do not wait until Orleans has joined.
    public override void Follow(IServiceProvider silo) => _sockets?.Follow(silo.GetRequiredService<ReplicaSilos>());

    public override void Joined(IServiceProvider silo, ReplicaHost replica) =>
        _roster ??= Roster.Start(silo, replica, Settings.VoterIds, Settings.LongestAbsence, loggers);

    public override ValueTask LeftAsync() => Interlocked.Exchange(ref _roster, null)?.DisposeAsync() ?? default;

    public override async ValueTask DisposeAsync()
    {
        await (Interlocked.Exchange(ref _sockets, null)?.DisposeAsync() ?? default);
        await base.DisposeAsync();
    }

    [LoggerMessage(
        520, LogLevel.Warning,
        "Coord:Voters names other silos, but neither Coord:Database nor Coord:ClusterDirectory is set. So this silo "
        + "finds only those that use its own folder {Folder}. Give it the others' setting, or use Coord:Cluster")]
    private static partial void NoSharedTable(ILogger logger, string folder);
}
