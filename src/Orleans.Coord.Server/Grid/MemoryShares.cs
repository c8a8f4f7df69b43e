using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Divides a silo's memory between the default tree and the members of namespaces. The default tree's other budgets
/// stay as they are. What they leave is for its znodes and the members together, and neither can take what the other
/// already uses.
/// </summary>
/// <param name="settings">The silo's settings.</param>
internal sealed class MemoryShares(CoordSettings settings)
{
    // The offer is part of the silo's report, which must not change with each write.
    private const long StepBytes = 64L << 20;

    // The default tree can always grow to this part of its usual limit.
    private const int KeptPart = 4;

    private readonly long _sharedBytes = settings.Memory.Bytes - MemoryPlan.BytesBesideTree(settings);
    private long _treeBytes;
    private long _memberBytes;

    /// <summary>What the silo offers to all its members together.</summary>
    public long OfferedBytes => Offer(Volatile.Read(ref _treeBytes), Volatile.Read(ref _memberBytes));

    private long KeptTreeBytes => settings.MaxTreeBytes > 0
        ? MemoryPlan.SnapshotBytes(settings)
        : Math.Max(settings.UsableTreeBytes / KeptPart, TreeMemory.BufferBytes);

    /// <summary>Makes room for the members of a catalog, and notes the size of the default tree.</summary>
    public async Task ShareAsync(Catalog catalog, ReplicaHost root, CancellationToken cancelled)
    {
        // Writes stop only when the tree is too large for a majority. So each silo allows for the fullest one.
        long fullest = catalog.Namespaces
            .SelectMany(static space => space.Members, static (space, member) => (member.Silo, space.MemoryBytes))
            .GroupBy(static share => share.Silo, static share => share.MemoryBytes)
            .Select(static shares => shares.Sum()).DefaultIfEmpty().Max();
        long limit = TreeLimit(fullest);
        Volatile.Write(ref _memberBytes, fullest);
        Volatile.Write(ref _treeBytes, await root.AskAsync(replica =>
        {
            replica.LimitTree(limit);
            return replica.Machine.MemoryBytes;
        }).WaitAsync(cancelled));
    }

    /// <summary>The offer beside a default tree of this size. Room that members already have stays theirs.</summary>
    internal long Offer(long treeBytes, long memberBytes)
    {
        long tree = Math.Max(KeptTreeBytes, ((treeBytes / StepBytes) + 1) * StepBytes);
        long granted = Math.Min(memberBytes, _sharedBytes - MemoryPlan.WithSnapshot(KeptTreeBytes));
        return Math.Clamp(
            Math.Max(granted, _sharedBytes - MemoryPlan.WithSnapshot(tree)), 0, settings.OfferedMemoryBytes);
    }

    /// <summary>The most that the default tree may take beside members of so many bytes.</summary>
    internal long TreeLimit(long memberBytes) => memberBytes == 0
        ? long.MaxValue
        : Math.Max(KeptTreeBytes, (_sharedBytes - Math.Min(memberBytes, settings.OfferedMemoryBytes)) / 9 * 8);
}
