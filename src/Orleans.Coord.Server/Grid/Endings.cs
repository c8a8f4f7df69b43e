using System.Collections.Concurrent;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>How a member has stopped.</summary>
/// <param name="LastZxid">The end of its log.</param>
/// <param name="AtMs">When.</param>
/// <param name="HeldMs">The longest time-out of a session that had an ephemeral znode.</param>
internal sealed record MemberEnd(long? LastZxid, long AtMs, int HeldMs);

/// <summary>Tells the planner when this silo is done with a deleted namespace, so that its name can return.</summary>
/// <param name="silo">The silo's settings.</param>
internal sealed class Endings(CoordSettings silo)
{
    // A member with an older folder may have confirmed any session just before this silo started.
    private readonly MemberEnd _unknown = new(null, Environment.TickCount64, silo.MaxTimeout);
    private readonly ConcurrentDictionary<long, MemberEnd[]> _ends = new();
    private volatile Tombstone[] _tombstones = [];
    private HashSet<long?>? _older;

    /// <summary>Notes that a namespace's members have stopped.</summary>
    public void Add(long space, IEnumerable<LocalMember> members) =>
        _ends[space] = [.. members.Select(static member => member.End).OfType<MemberEnd>()];

    /// <summary>Learns a version of the catalog. One task at a time calls this.</summary>
    public void Follow(Catalog catalog)
    {
        string parent = MemberFolders.ParentFolder(silo);
        _older ??= Directory.Exists(parent)
            ? [.. Directory.GetDirectories(parent).Select(static folder => MemberFolders.OwnerOf(folder)?.Space)]
            : [];
        _tombstones = [.. (catalog.Tombstones ?? []).Where(ended => ended.Silos.Contains(silo.ReplicaId))];
        foreach (long space in _ends.Keys.Except(_tombstones.Select(static ended => ended.Id)))
        {
            _ends.TryRemove(space, out _);
        }
    }

    /// <summary>The deleted namespaces that this silo is done with. Any thread may ask.</summary>
    /// <param name="isRunning">Whether a namespace's members may still run here.</param>
    public EndReport[] Report(Func<long, bool> isRunning) =>
    [
        .. from ended in _tombstones
           where !isRunning(ended.Id)
           let seen = _ends.GetValueOrDefault(ended.Id, [])
           let ends = seen.Length == 0 && _older!.Contains(ended.Id) ? [_unknown] : seen
           where ends.All(static end => Environment.TickCount64 >= end.AtMs + end.HeldMs)
           select new EndReport(
               ended.Id, ends.Max(static end => end.LastZxid),
               MayMissHolders: ends.Any(end => Environment.TickCount64 < end.AtMs + silo.MaxTimeout)),
    ];
}
