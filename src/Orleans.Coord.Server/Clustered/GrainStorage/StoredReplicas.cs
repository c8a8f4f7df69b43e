using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// All that <c>Storage=GrainStorage</c> adds to a silo. Any silo may run a replica whose data are in the database, so
/// the replicas reach each other through their grains, and Orleans starts before them.
/// </summary>
internal sealed class StoredReplicas(SiloDescription description, OwnOrleans orleans, ILoggerFactory loggers)
    : VoterLinks(description, loggers)
{
    private readonly IClusterDatabase _database = description.Database!;
    private IServiceProvider? _services;
    private ReplicaStore? _store;
    private GrainPeerTransport? _links;
    private PeerAdmission? _admission;
    private PeerIdentity _identity;
    private StandIns? _standIns;

    public override long? GrainLinkDrops => _links?.Drops;

    public override bool? IsStorageAnswering => _store?.IsAnswering;

    public override Task BeforeJoinAsync(IMembershipTable table, CancellationToken cancelled) =>
        ReplicaClaim.WaitForIdAsync(table, Settings.Replica, Loggers.CreateLogger("Orleans.Coord.Silo"), cancelled);

    public override async Task<ReplicaStorage?> OpenStorageAsync()
    {
        _services = await orleans.JoinAsync();
        _store = new ReplicaStore(_database, _services, Settings, Loggers);
        return _store.Of(Settings.Replica).Storage;
    }

    public override IPeerTransport? Open(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (Settings.IsGrouped)
        {
            // Read this first. The log changes once the replica hears from others.
            _identity = PeerAdmission.IdentityOf(replica.Directory);
            _links = PeerAdmission.LinksOf(Settings.Replica, beginning.Founders, Loggers);
            _admission = new PeerAdmission(memory, _links);
        }

        return _links;
    }

    public override LocalReplica Guard(ReplicaId id, ReplicaPump pump) =>
        _admission?.Guard(id, pump) ?? base.Guard(id, pump);

    public override Task StartAsync(ReplicaHost replica)
    {
        if (_links is not null)
        {
            _links.Start(_services!, _identity, replica.Pump);
            _standIns = StandIns.Start(Settings, _services!, _store!, replica, Loggers);
        }

        return Task.CompletedTask;
    }

    public override async ValueTask StopAsync()
    {
        await base.StopAsync();
        await (_standIns?.DisposeAsync() ?? default);
        // Writes are tried no longer than now: a database that does not answer must not keep the process alive.
        _store?.StopWaiting();
    }

    public override ValueTask DisposeAsync()
    {
        _links?.Stop();
        _store?.Dispose();
        return base.DisposeAsync();
    }
}
