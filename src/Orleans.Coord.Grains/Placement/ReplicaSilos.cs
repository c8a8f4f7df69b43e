using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// Which silo runs which replica, according to the cluster's membership. A silo's name says which replica is its own,
/// unless the name is an application's. Such a silo is asked.
/// </summary>
public sealed class ReplicaSilos(IClusterMembershipService membership, ReplicaHomes homes)
{
    private const string Prefix = "coord-";
    private const char PortMark = ':';

    private volatile Snapshot? _active;
    private volatile TaskCompletionSource _hasLearned = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // For each silo that was asked, the name that we would have given it.
    private ImmutableDictionary<SiloAddress, string> _learned = ImmutableDictionary<SiloAddress, string>.Empty;

    /// <summary>This silo's replicas.</summary>
    internal LocalReplicas? Own { get; init; }

    /// <summary>The name of the silo that has this replica as its own.</summary>
    /// <param name="id">The replica.</param>
    /// <param name="linkPort">The port where the replica listens for others; 0 for none.</param>
    public static string NameOf(ReplicaId id, int linkPort = 0)
    {
        string name = Prefix + id.Value.ToString(CultureInfo.InvariantCulture);
        return linkPort == 0 ? name : name + PortMark + linkPort.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>The own replica of the silo with this name; null if it has none.</summary>
    public static ReplicaId? IdOf(string name)
    {
        string id = name.Split(PortMark)[0];
        return id.StartsWith(Prefix, StringComparison.Ordinal)
            && byte.TryParse(id.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out byte value)
            && value > 0
                ? new ReplicaId(value) : null;
    }

    /// <summary>The active silo of a member, or null.</summary>
    public SiloAddress? Find(ReplicaId id) => Active().GetValueOrDefault(id)?.SiloAddress;

    /// <summary>
    /// Where the replicas of the active silos listen for others, including this silo's own. Gives the present addresses
    /// first, then new ones after each change of the membership.
    /// </summary>
    public async IAsyncEnumerable<IReadOnlyDictionary<ReplicaId, IPEndPoint>> LinksAsync(
        [EnumeratorCancellation] CancellationToken cancelled)
    {
        // The cancellation ends it. It could not be disposed while it waits.
        var updates = membership.MembershipUpdates.GetAsyncEnumerator(cancelled);
        Task<bool> update = updates.MoveNextAsync().AsTask();
        Task learning = _hasLearned.Task;
        while (true)
        {
            if (await Task.WhenAny(update, learning) == update)
            {
                if (!await update)
                {
                    yield break;
                }

                update = updates.MoveNextAsync().AsTask();
            }

            learning = _hasLearned.Task;
            yield return Active().Where(member => LinkOf(member.Value) is not null)
                .ToDictionary(member => member.Key, member => LinkOf(member.Value)!);
        }
    }

    /// <summary>The number of active silos that have a replica, even if some have the same id.</summary>
    public int ActiveCount => membership.CurrentSnapshot.Members.Values.Count(
        silo => silo.Status == SiloStatus.Active && IdOf(silo.SiloAddress, silo.Name) is not null);

    /// <summary>The members whose own silos are active.</summary>
    public IReadOnlyCollection<ReplicaId> ActiveMembers => Active().Keys;

    /// <summary>
    /// The key for calls to a replica; null while no active silo runs it. If the replica runs on another silo than its
    /// own, the key names that silo too. Otherwise Orleans would look for a moved grain where it was.
    /// </summary>
    public long? KeyOf(ReplicaId id)
    {
        SortedDictionary<ReplicaId, ClusterMember> active = Active();
        return active.ContainsKey(id) ? id.Value
            : StandIn(id, active.Keys) is { } other ? (other.Value << 8) | id.Value
            : null;
    }

    /// <summary>
    /// The replica that a key names, and the member whose silo runs it. Null if the key is not valid.
    /// </summary>
    public static (ReplicaId Replica, ReplicaId Silo)? ReadKey(long key)
    {
        var (replica, silo) = ((byte)key, key >> 8);
        return replica == 0 || silo is < 0 or > byte.MaxValue
            ? null
            : (new ReplicaId(replica), new ReplicaId(silo == 0 ? replica : (byte)silo));
    }

    /// <summary>
    /// The member whose silo runs a replica in another's place. Null if the replica's own silo is active, or no other
    /// may run it.
    /// </summary>
    public ReplicaId? StandInFor(ReplicaId id)
    {
        SortedDictionary<ReplicaId, ClusterMember> active = Active();
        return active.ContainsKey(id) ? null : StandIn(id, active.Keys);
    }

    /// <summary>The own replica of a silo; null if it has none, or has not told yet.</summary>
    internal ReplicaId? IdOf(SiloAddress silo, string name) => IdOf(OurName(silo, name));

    /// <summary>Whether a name has a port. No pod or machine has such a name, so it is one of ours.</summary>
    internal static bool HasPort(string name) => name.Contains(PortMark, StringComparison.Ordinal);

    /// <summary>Notes what a silo has told, and forgets the silos that are dead.</summary>
    internal void Learn(SiloAddress silo, ReplicaId id, int linkPort = 0)
    {
        ClusterMembershipSnapshot now = membership.CurrentSnapshot;
        ImmutableInterlocked.Update(ref _learned, learned => learned
            .RemoveRange(learned.Keys.Where(old => now.GetSiloStatus(old) == SiloStatus.Dead))
            .SetItem(silo, NameOf(id, linkPort)));
        Interlocked.Exchange(ref _hasLearned, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    // Among an application's names, "coord-1" may be the second pod of a StatefulSet, with any id.
    private string OurName(SiloAddress silo, string name) => Volatile.Read(ref _learned).GetValueOrDefault(silo)
        ?? (Own is { KeepsSiloName: true } && !HasPort(name) ? "" : name);

    // Every silo finds the same answer from the same membership. A silo that comes or goes moves only the replicas that
    // it takes or leaves (rendezvous hashing, Thaler and Ravishankar 1998).
    private ReplicaId? StandIn(ReplicaId id, IEnumerable<ReplicaId> candidates) => homes == ReplicaHomes.OwnSilo
        ? null
        : candidates.OrderBy(candidate => Weight(id, candidate)).Select(c => (ReplicaId?)c).FirstOrDefault();

    private static uint Weight(ReplicaId replica, ReplicaId silo)
    {
        uint mixed = (uint)((replica.Value << 8) | silo.Value) * 2_654_435_761;
        mixed = (mixed ^ (mixed >> 15)) * 2_246_822_519;
        return mixed ^ (mixed >> 13);
    }

    // Each call of a link asks for this, so it is computed once for each state of the membership.
    private SortedDictionary<ReplicaId, ClusterMember> Active()
    {
        ClusterMembershipSnapshot now = membership.CurrentSnapshot;
        object learned = Volatile.Read(ref _learned);
        if (_active is not { } known || known.Of != now.Version || known.Learned != learned)
        {
            _active = known = new Snapshot(now.Version, learned, ActiveOf(now));
        }

        return known.Silos;
    }

    private SortedDictionary<ReplicaId, ClusterMember> ActiveOf(ClusterMembershipSnapshot snapshot)
    {
        var active = new SortedDictionary<ReplicaId, ClusterMember>();
        foreach (ClusterMember member in snapshot.Members.Values)
        {
            // A restarted silo may stand beside its dead predecessor for a while.
            if (member.Status == SiloStatus.Active && IdOf(member.SiloAddress, member.Name) is { } id
                && (!active.TryGetValue(id, out ClusterMember? found)
                    || member.SiloAddress.Generation > found.SiloAddress.Generation))
            {
                active[id] = member;
            }
        }

        return active;
    }

    private IPEndPoint? LinkOf(ClusterMember member)
    {
        string[] name = OurName(member.SiloAddress, member.Name).Split(PortMark);
        return name.Length == 2
            && ushort.TryParse(name[1], NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
                ? new IPEndPoint(member.SiloAddress.Endpoint.Address, port) : null;
    }

    private sealed record Snapshot(
        MembershipVersion Of, object Learned, SortedDictionary<ReplicaId, ClusterMember> Silos);
}

/// <summary>Where a replica may live.</summary>
public enum ReplicaHomes
{
    /// <summary>On the silo that has its data directory.</summary>
    OwnSilo,

    /// <summary>On its own silo while that is active, else on another one. All silos can reach its data.</summary>
    AnySilo,
}
