using Orleans.Coord.Grains;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// How the root group's replica finds the other members, and reaches them. This class is for a replica that is alone.
/// </summary>
internal class MemberLinks : IAsyncDisposable
{
    /// <summary>The port that the silo's name tells the others; 0 if they do not look for it there.</summary>
    public virtual int Port => 0;

    /// <inheritdoc cref="ISiloHost.LinkCounters"/>
    public virtual PeerCounters? Counters => null;

    /// <inheritdoc cref="ISiloHost.GrainLinkDrops"/>
    public virtual long? GrainLinkDrops => null;

    /// <inheritdoc cref="ISiloHost.IsStorageAnswering"/>
    public virtual bool? IsStorageAnswering => null;

    /// <inheritdoc cref="ISiloHost.IsLinkedTo"/>
    public virtual bool? IsLinkedTo(ReplicaId member) => null;

    /// <summary>Whether a link is up in either direction. With a blocked thread pool, a member only sends.</summary>
    public virtual bool Hears(ReplicaId member) => IsLinkedTo(member) == true;

    /// <summary>The replica's storage, if the cluster provides it; otherwise null.</summary>
    public virtual Task<ReplicaStorage?> OpenStorageAsync() => Task.FromResult<ReplicaStorage?>(null);

    /// <inheritdoc cref="ISiloHost.Complete"/>
    public virtual ReplicaOptions Complete(ReplicaOptions options) => options;

    /// <inheritdoc cref="ISiloHost.OpenLinks"/>
    public virtual IPeerTransport? Open(ReplicaHost replica, PeerMemory memory, Beginning beginning) => null;

    /// <summary>The replica as its grain sees it. Members that have sockets must not send to that grain.</summary>
    public virtual LocalReplica Guard(ReplicaId id, ReplicaPump pump) => new(id, pump, pump, static (_, _) => false);

    /// <inheritdoc cref="ISiloHost.StartAsync"/>
    public virtual Task StartAsync(ReplicaHost replica) => Task.CompletedTask;

    /// <summary>Orleans' services exist, and it is about to join its cluster.</summary>
    public virtual void Follow(IServiceProvider silo)
    {
    }

    /// <summary>Waits until Orleans may join the cluster that has this table.</summary>
    public virtual Task BeforeJoinAsync(IMembershipTable table, CancellationToken cancelled) => Task.CompletedTask;

    /// <summary>Orleans has joined its cluster, and the replica runs.</summary>
    public virtual void Joined(IServiceProvider silo, ReplicaHost replica)
    {
    }

    /// <summary>Orleans has dropped this silo.</summary>
    public virtual ValueTask LeftAsync() => default;

    /// <inheritdoc cref="ISiloHost.StopAsync"/>
    public virtual ValueTask StopAsync() => LeftAsync();

    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return default;
    }
}
