using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Brings a tree from another way to run into a store, before anybody is served. Only an empty log takes it. The log
/// remembers its snapshot, so a setting that is left behind does no harm.
/// </summary>
internal static class SnapshotImport
{
    /// <summary>Fails the silo's start at once. Otherwise only a start after all silos have stopped would.</summary>
    /// <exception cref="StartupException">The setting names no file.</exception>
    public static void RequireFile(CoordSettings settings)
    {
        if (settings.ImportSnapshot.Length > 0 && !File.Exists(settings.ImportSnapshot))
        {
            throw new StartupException(
                $"Setting Coord:ImportSnapshot names {Path.GetFullPath(settings.ImportSnapshot)}, but there is no such "
                + "file. Give each silo the file. If the log has the snapshot already, remove the setting.");
        }
    }

    /// <summary>The snapshot's tree without its sessions; null if there is none, or if the log began with it.</summary>
    /// <param name="settings">They name the snapshot, and the log's feature level.</param>
    /// <param name="storage">Claimed. It gets the snapshot's mark.</param>
    /// <param name="logZxid">The newest zxid of the log.</param>
    /// <param name="logger">Learns which of the two is used.</param>
    /// <exception cref="StartupException">The snapshot cannot be used.</exception>
    public static CoordStateMachine? TreeFor(
        CoordSettings settings, ReplicaStorage storage, long logZxid, ILogger logger)
    {
        if (settings.ImportSnapshot.Length == 0)
        {
            return null;
        }

        string file = Path.GetFullPath(settings.ImportSnapshot);
        CoordStateMachine saved = Read(file);
        if (logZxid > 0)
        {
            if (FirstTree.Read(storage.Path, storage.Disk) != FirstTree.MarkOf(saved.LastApplied, saved.Digest))
            {
                throw Refusal(
                    file, "The store has another log already. To keep that log, remove the setting. To replace it, "
                    + "stop all silos, and delete the log's records.");
            }

            OwnerLog.NotImported(logger, file);
            return null;
        }

        if (saved.FeatureLevel > settings.FeatureLevel)
        {
            throw Refusal(
                file, $"It needs feature level {saved.FeatureLevel}, and the log has {settings.FeatureLevel}. "
                + "Delete the log's records, and remove the setting FeatureLevel.");
        }

        if (ForeignTree.FaultOf(saved) is { } fault)
        {
            throw Refusal(file, fault);
        }

        OwnerLog.Imports(logger, file, saved.LastApplied);
        FirstTree.Write(storage.Path, storage.Disk, saved.LastApplied, saved.Digest);
        return saved.At(saved.LastApplied + 1, saved.LastTime, EnsembleConfig.None, saved.FeatureLevel);
    }

    private static CoordStateMachine Read(string file)
    {
        try
        {
            return CoordStateMachine.Restore(SnapshotFile.ReadChunks(file, new NativeDisk()));
        }
        catch (Exception e) when (e is IOException or SnapshotFormatException or FeatureLevelException)
        {
            throw Refusal(file, e.Message);
        }
    }

    private static StartupException Refusal(string file, string reason) =>
        new($"The snapshot {file} of Coord:ImportSnapshot cannot be imported. {reason}");
}
