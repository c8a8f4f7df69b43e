using System.Globalization;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Makes a snapshot the data of a new namespace's founder. The data are whole and verified before the catalog hears of
/// them, so a restore that fails or is interrupted changes no namespace.
/// </summary>
/// <param name="silo">The silo's settings.</param>
/// <param name="newId">Draws the id of a namespace.</param>
internal sealed class Seeds(CoordSettings silo, Func<long> newId)
{
    /// <summary>How long a seed waits for the catalog. The operator's command gives up long before.</summary>
    public static readonly TimeSpan Life = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan _uploadPatience = TimeSpan.FromMinutes(2);
    private static readonly ReplicaId _founder = new(1);

    private readonly NativeDisk _disk = new();
    private readonly string _parent = MemberFolders.ParentFolder(silo);
    private int _isBusy;

    private string Work => Path.Combine(_parent, "restore.tmp");

    /// <inheritdoc cref="Gateway.INamespaceAdmin.SeedAsync"/>
    public async Task<Seed> MakeAsync(
        string name, Stream snapshot, long aboveZxid, long memoryBytes, CancellationToken cancelled)
    {
        // The name becomes part of a path.
        if (!name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
        {
            throw new GridRefusedException("That is not the name of a namespace.");
        }

        if (memoryBytes < CatalogEditor.LeastMemoryBytes || memoryBytes > silo.OfferedMemoryBytes)
        {
            throw new GridRefusedException($"This silo cannot have a member with {memoryBytes >> 20} MiB of memory.");
        }

        if (Interlocked.Exchange(ref _isBusy, 1) != 0)
        {
            throw new GridRefusedException("Another restore is in progress on this silo; wait until it ends.");
        }

        try
        {
            DeleteWork();
            _disk.CreateDirectory(_parent);
            _disk.CreateDirectory(Work);
            string file = Path.Combine(Work, "snapshot");
            var upload = new SnapshotUpload(_disk, silo.DiskReserveBytes, _uploadPatience);
            return await upload.ReceiveAsync(snapshot, file, cancelled) is { } refusal
                ? throw new GridRefusedException(refusal)
                // The thread pool must stay free for the members' grain calls.
                : await Task.Factory.StartNew(
                    () => Write(name, Read(file, aboveZxid, memoryBytes)), cancelled, TaskCreationOptions.LongRunning,
                    TaskScheduler.Default);
        }
        catch (Exception e) when (e is StorageException or SnapshotFormatException or FeatureLevelException
            or DiskException or UnauthorizedAccessException or IOException && !cancelled.IsCancellationRequested)
        {
            throw new GridRefusedException($"What was sent cannot be restored. {e.Message}");
        }
        finally
        {
            await Task.Run(DeleteWork, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _isBusy, 0);
        }
    }

    /// <summary>Deletes what restores have left behind: unfinished work, and old seeds that have never run.</summary>
    public void Sweep(Catalog catalog, DateTime now)
    {
        if (!Directory.Exists(_parent) || Interlocked.Exchange(ref _isBusy, 1) != 0)
        {
            return;
        }

        try
        {
            DeleteWork();
            foreach (string folder in Directory.GetDirectories(_parent))
            {
                // A member's first start names the folder's owner, before it can accept any write.
                if (MemberFolders.OwnerOf(folder) is var (space, _) && catalog.Find(space) is null
                    && now - Directory.GetLastWriteTimeUtc(folder) > Life
                    && DirectoryOwner.Find(folder, _disk) is null && FirstTree.Read(folder, _disk) != 0)
                {
                    Directory.Delete(folder, recursive: true);
                }
            }
        }
        finally
        {
            Volatile.Write(ref _isBusy, 0);
        }
    }

    private CoordStateMachine Read(string file, long aboveZxid, long memoryBytes)
    {
        long most = silo.ForNamespace(port: 0, memoryBytes).UsableTreeBytes;
        var intake = new SnapshotIntake();
        foreach (ReadOnlyMemory<byte> chunk in SnapshotFile.ReadChunks(file, _disk))
        {
            intake.Add(chunk.Span);
            RequireRoom(intake.MemoryBytes);
        }

        CoordStateMachine saved = intake.Finish();
        RequireRoom(saved.MemoryBytes);
        long highest = Math.Min(Math.Max(saved.LastApplied, aboveZxid), long.MaxValue - FirstZxids.Leap);
        long zxid = Math.Max(saved.LastApplied, ImportTarget.ZxidAfter(highest));
        CoordStateMachine first = saved.At(zxid, saved.LastTime, EnsembleConfig.None, saved.FeatureLevel);
        return ForeignTree.FaultOf(first) is { } fault ? throw new GridRefusedException(fault) : first;

        void RequireRoom(long bytes)
        {
            if (bytes > most)
            {
                throw new GridRefusedException(
                    $"The tree takes more than the {most >> 20} MiB that a member with {memoryBytes >> 20} MiB has for "
                    + "it. Pass a larger --memory. Nothing was restored.");
            }
        }
    }

    private Seed Write(string name, CoordStateMachine first)
    {
        string data = Path.Combine(Work, "data");
        ImportTarget.Write(data, [_founder], first);
        string incarnation;
        using (DataDirectory directory = DataDirectory.Open(data, new WalOptions { OwnThreads = false }, _disk))
        {
            incarnation = MemberHost.IncarnationOf(directory);
        }

        long id = newId();
        Directory.Move(data, Path.Combine(_parent, string.Create(CultureInfo.InvariantCulture, $"{name}-{id:x}-1")));
        _disk.SyncDirectory(_parent);
        return new Seed(silo.ReplicaId, id, incarnation, first.LastApplied);
    }

    private void DeleteWork()
    {
        if (Directory.Exists(Work))
        {
            Directory.Delete(Work, recursive: true);
        }
    }
}
