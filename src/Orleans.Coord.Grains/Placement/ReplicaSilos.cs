using System.Collections.Immutable;
using System.Globalization;

namespace Orleans.Coord.Grains.Placement;

/// <summary>
/// Which silo runs which replica, according to the cluster's membership. A silo's name says which replica is its own,
/// unless the name is an application's. Such a silo is asked.
/// </summary>
public sealed class ReplicaSilos(IClusterMembershipService membership, LocalReplicas own)
{
    private const string Prefix = "coord-";

    private volatile Snapshot? _active;

    // What the silos that were asked have answered.
    private ImmutableDictionary<SiloAddress, ReplicaId> _learned = ImmutableDictionary<SiloAddress, ReplicaId>.Empty;

    /// <summary>The name of the silo that has this replica as its own.</summary>
    public static string NameOf(ReplicaId id) => Prefix + id.Value.ToString(CultureInfo.InvariantCulture);

    /// <summary>The own replica of the silo with this name; null if it has none.</summary>
    public static ReplicaId? IdOf(string name) => name.StartsWith(Prefix, StringComparison.Ordinal)
        && byte.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out byte value)
        && value > 0
            ? new ReplicaId(value) : null;

    /// <summary>The active silo of a member, or null.</summary>
    public SiloAddress? Find(ReplicaId id) => Active().GetValueOrDefault(id)?.SiloAddress;

    /// <summary>The members whose own silos are active.</summary>
    public IReadOnlyCollection<ReplicaId> ActiveMembers => Active().Keys;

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

    /// <summary>The own replica of a silo; null if it has none, or has not told yet.</summary>
    /// <remarks>Among an application's names, "coord-1" may be the second pod of a StatefulSet, with any id.</remarks>
    internal ReplicaId? IdOf(SiloAddress silo, string name) =>
        Volatile.Read(ref _learned).TryGetValue(silo, out ReplicaId id) ? id : own.NamesSilo ? IdOf(name) : null;

    /// <summary>Notes what a silo has told, and forgets the silos that are dead.</summary>
    internal void Learn(SiloAddress silo, ReplicaId id)
    {
        ClusterMembershipSnapshot now = membership.CurrentSnapshot;
        ImmutableInterlocked.Update(ref _learned, learned => learned
            .RemoveRange(learned.Keys.Where(old => now.GetSiloStatus(old) == SiloStatus.Dead))
            .SetItem(silo, id));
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

    private sealed record Snapshot(
        MembershipVersion Of, object Learned, SortedDictionary<ReplicaId, ClusterMember> Silos);
}
