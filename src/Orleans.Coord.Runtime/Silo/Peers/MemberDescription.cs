using System.Text;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Silo;

/// <summary>What a member tells a silo that wants to found its group with it, or to join it. Sent as JSON.</summary>
/// <param name="Id">The member.</param>
/// <param name="Name">The name of its group.</param>
/// <param name="List">Its <c>Coord:Cluster</c>; empty if it has none, or if it joined the group.</param>
/// <param name="Founders">The voters that its data began with; empty if it joined later.</param>
/// <param name="Met">The members whose data directories it knows.</param>
/// <param name="Removed">The ids that the group has removed.</param>
/// <param name="Config">Its <c>/zookeeper/config</c>; empty unless it serves.</param>
internal sealed record MemberDescription(
    int Id, string Name, string List, int[] Founders, int[] Met, int[] Removed, string Config)
{
    /// <summary>The members that it has a link with, in either direction.</summary>
    public int[] Heard { get; init; } = [];

    /// <summary>The incarnation of each data directory that it knows.</summary>
    public Dictionary<int, ulong> Incarnations { get; init; } = [];

    /// <summary>The numbers of the newest holders of the ids that have returned.</summary>
    public int[] Returned { get; init; } = [];

    /// <summary>The number for a new member once all ids were used; null if none can return.</summary>
    public int? NextReturn { get; init; }

    /// <summary>Whether it waits to found its group, and has no data yet.</summary>
    public bool IsEmpty { get; init; }

    /// <inheritdoc cref="Replication.ReplicaOptions.StaysAlone"/>
    public bool ListsOnlyItself { get; init; }

    /// <summary>How many mounts lead to its data directory; 0 if it does not say.</summary>
    public int Mounts { get; init; }

    /// <summary>The number of an id's newest holder.</summary>
    public int NumberOf(int id) => Returned.FirstOrDefault(number => Tenures.IdOf(number).Value == id, id);

    /// <summary>Whether this member knows that the member with a number has run, or is no member any more.</summary>
    public bool HasUsed(int number) => Tenures.IdOf(number).Value is var id
        && (HasRetired(number)
            || (Met.Contains(id) && Tenures.Shown(Incarnations.GetValueOrDefault(id)) >= Tenures.Of(number)));

    /// <inheritdoc cref="EnsembleConfig.HasRetired"/>
    public bool HasRetired(int number) => Tenures.IdOf(number).Value is var id
        && (number < NumberOf(id) || (number == NumberOf(id) && Removed.Contains(id)));

    /// <summary>The group's members; null unless this member serves.</summary>
    public EnsembleConfig? ReadConfig() =>
        EnsembleConfig.TryRead(Encoding.UTF8.GetBytes(Config), default, out EnsembleConfig? config) && !config.IsEmpty
            ? config
            : null;
}
