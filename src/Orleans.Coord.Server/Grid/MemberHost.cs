using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Grid;

/// <summary>Links a member of a namespace to the others, through their grains.</summary>
/// <param name="space">The namespace, when the member starts.</param>
/// <param name="member">The member, with the incarnation that its data must have.</param>
/// <param name="keeper">Judges those data.</param>
/// <param name="services">Those of the Orleans silo.</param>
/// <param name="loggers">For the links.</param>
internal sealed class MemberHost(
    Space space, SpaceMember member, MemberKeeper keeper, IServiceProvider services, ILoggerFactory loggers)
    : IMemberLinks, IDisposable
{
    // The silo of each member id; 0 while it is not known. A member keeps its silo, until its id has a later holder.
    private readonly int[] _silos = new int[byte.MaxValue + 1];
    private readonly CancellationTokenSource _ends = new();
    private readonly ReplicaPump _root = services.GetRequiredService<SiloOrleans>().Replica!.Pump;
    private GrainPeerTransport? _links;
    private PeerAdmission? _admission;
    private PeerIdentity _identity;

    public IReadOnlyList<ReplicaId> Voters => keeper.FirstVoters(space);

    public IEnumerable<Figure> Figures => _links is null ? [] : [ReplicaFigures.Dropped(_links.Drops)];

    /// <summary>The replica as its grain sees it; null unless it is linked.</summary>
    public LocalReplica? Local { get; private set; }

    /// <summary>A data directory's incarnation, as the catalog records it.</summary>
    public static string IncarnationOf(DataDirectory directory) =>
        directory.Incarnation.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Learns where the members of a version of the catalog are.</summary>
    public void Learn(Space newer)
    {
        foreach (SpaceMember other in newer.Members)
        {
            Volatile.Write(ref _silos[other.Replica.Value], other.Silo);
        }
    }

    public ReplicaOptions Complete(ReplicaOptions options) => options with { LevelOfHosts = () => _root.FeatureLevel };

    /// <exception cref="OtherDataException">The directory is not the one that the catalog has recorded.</exception>
    public IPeerTransport Open(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (!keeper.MayRunWith(member, IncarnationOf(replica.Directory)))
        {
            throw new OtherDataException();
        }

        Learn(space);
        var silos = services.GetRequiredService<ReplicaSilos>();
        _identity = PeerAdmission.IdentityOf(replica.Directory) with
        {
            Incarnation = memory.IncarnationOf(replica.Directory),
        };
        _links = new GrainPeerTransport(member.Replica, loggers)
        {
            KeyOf = peer => Volatile.Read(ref _silos[peer.Value]) is > 0 and int silo
                && silos.Find(new ReplicaId((byte)silo)) is not null
                    ? GridKeys.Of(space.Id, silo, peer.Value)
                    : null,
            Heartbeats = services.GetRequiredService<HeartbeatLinks>(),
        };
        _admission = new PeerAdmission(memory, _links);
        return _links;
    }

    public void Start(ReplicaHost replica)
    {
        Local = _admission!.Guard(member.Replica, replica.Pump) with
        {
            LargeBuffers = LargeBuffers.Shared,
            Failed = _ends.Token,
        };
        _links!.Start(services, _identity, Local);
    }

    /// <summary>Ends the grains' connections, because the replica is about to answer no more.</summary>
    public Task StopAsync()
    {
        Local = null;
        return _ends.CancelAsync();
    }

    /// <summary>Called after the replica's last turn.</summary>
    public void Dispose() => _links?.Stop();
}

/// <summary>A member's data directory was wiped or replaced.</summary>
internal sealed class OtherDataException() : Exception("Its data directory was deleted or replaced.");
