using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Makes the tree from a snapshot, with this member's own settings.</summary>
internal static class TreeLoader
{
    /// <summary>Applies what each member decides for itself. Tests may limit entries further.</summary>
    public static CoordStateMachine Limit(CoordStateMachine machine, ReplicaOptions options)
    {
        if (options.EntryLimits is { } limits)
        {
            machine.LimitEntries(limits);
        }

        if (options.HistoryBytes < ChangeLimits.Default.MaxBytes)
        {
            int bytes = (int)options.HistoryBytes;
            machine.LimitHistory(new() { MaxBytes = bytes, MaxListBytes = bytes });
        }

        machine.Watches.Limits = options.Watches;
        machine.ReadRules =
            new() { ExistsNeedsRead = options.Authentication.ExistsNeedsRead, HasTtl = options.ExtendedTypes };
        machine.Prefetch.FromBytes = options.AlwaysPrefetch ? 0 : machine.Prefetch.FromBytes;
        machine.Watches.MaxEvents = options.MaxEntryEvents ?? machine.Watches.MaxEvents;
        return machine;
    }

    /// <summary>Makes a snapshot's state this member's own, if it knows the group's level.</summary>
    /// <exception cref="FeatureLevelException">It has a level that this member does not know.</exception>
    public static CoordStateMachine Known(
        CoordStateMachine machine, SnapshotMetadata metadata, ReplicaOptions options) =>
        machine.FeatureLevel <= options.FeatureLevel
            ? Limit(machine, options)
            : throw FeatureLevelException.Above(
                $"The snapshot at index {metadata.Index}", machine.FeatureLevel, options.FeatureLevel);

    /// <summary>Reads a snapshot.</summary>
    /// <exception cref="StorageException">It contains no valid tree.</exception>
    public static CoordStateMachine Read(ISnapshotStore snapshots, SnapshotMetadata metadata)
    {
        try
        {
            CoordStateMachine machine = CoordStateMachine.Restore(snapshots.ReadChunks(metadata));
            return machine.LastApplied == metadata.Index.Value
                ? machine
                : throw new SnapshotFormatException($"It ends at entry {machine.LastApplied}.");
        }
        catch (SnapshotFormatException e)
        {
            throw new StorageException(
                $"The snapshot at index {metadata.Index} is complete on disk, but contains no valid tree "
                + $"({e.Message}). Move it out of the data directory to start from an older one.", e);
        }
    }
}
