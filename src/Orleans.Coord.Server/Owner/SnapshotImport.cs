using Microsoft.Extensions.Logging;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Brings a tree from another way to run into a store, before anybody is served. Only an empty log takes it. The log
/// remembers its snapshot, so a setting that is left behind does no harm. Only a silo's start looks at the file.
/// </summary>
/// <param name="file">The snapshot's full path.</param>
/// <param name="logger">Learns whether it is imported.</param>
internal sealed class SnapshotImport(string file, ILogger logger)
{
    private volatile bool _isInLog;

    /// <summary>Fails the silo's start at once. Otherwise that would wait for the store.</summary>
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
    /// <param name="disk">Claimed. It gets the snapshot's mark.</param>
    /// <param name="logZxid">The newest zxid of the log.</param>
    /// <param name="level">The log's feature level.</param>
    /// <exception cref="StartupException">The snapshot cannot be used.</exception>
    public CoordStateMachine? TreeFor(IDisk disk, long logZxid, byte level)
    {
        if (logZxid > 0)
        {
            RequireInLog(() => FirstTree.Read(OwnerTerm.Folder, disk));
            return null;
        }

        CoordStateMachine saved = Read();
        if (saved.FeatureLevel > level)
        {
            throw Refusal(
                $"It needs feature level {saved.FeatureLevel}, and the log has {level}. Delete the log's records, and "
                + "remove the setting FeatureLevel.");
        }

        if (ForeignTree.FaultOf(saved) is { } fault)
        {
            throw Refusal(fault);
        }

        OwnerLog.Imports(logger, file, saved.LastApplied);
        FirstTree.Write(OwnerTerm.Folder, disk, saved.LastApplied, saved.Digest);
        _isInLog = true;
        return saved.At(saved.LastApplied + 1, saved.LastTime, EnsembleConfig.None, saved.FeatureLevel);
    }

    /// <summary>Checks that a log which is not empty began with the snapshot.</summary>
    /// <param name="readMark">Reads the log's <see cref="FirstTree"/>.</param>
    /// <exception cref="StartupException">It did not.</exception>
    public void RequireInLog(Func<ulong> readMark)
    {
        if (_isInLog)
        {
            return;
        }

        CoordStateMachine saved = Read();
        if (readMark() != FirstTree.MarkOf(saved.LastApplied, saved.Digest))
        {
            throw Refusal(
                "The store has another log already. To keep that log, remove the setting. To replace it, stop all "
                + "silos, and delete the log's records.");
        }

        OwnerLog.NotImported(logger, file);
        _isInLog = true;
    }

    private CoordStateMachine Read()
    {
        try
        {
            return CoordStateMachine.Restore(SnapshotFile.ReadChunks(file, new NativeDisk()));
        }
        catch (Exception e) when (e is IOException or SnapshotFormatException or FeatureLevelException)
        {
            throw Refusal(e.Message);
        }
    }

    private StartupException Refusal(string reason) =>
        new($"The snapshot {file} of Coord:ImportSnapshot cannot be imported. {reason}");
}
