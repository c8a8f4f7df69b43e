using System.Diagnostics;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>Takes snapshots for the admin server, and restores them through the log.</summary>
internal sealed class SnapshotAdmin(
    ReplicaPump pump, DataDirectory directory, IDisk disk, CoordSettings settings, PeerSettings peers) : ISnapshotAdmin
{
    private const string NoMemory = "During a restore, each member holds the current state and the snapshot in memory. "
        + "They do not fit together. Delete znodes first, give all members more memory, or create a new ensemble with "
        + "./coord import --from-snapshot. Nothing was restored.";

    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan _longestSnapshot = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    private int _restoring;

    // The memory that each member needs for the snapshot that was checked last.
    private long _neededBytes;

    /// <summary>How long to wait for a snapshot even if none is under way.</summary>
    public TimeSpan SnapshotPatience { get; init; } = _patience;

    /// <summary>How long to wait for the next mebibyte of an upload.</summary>
    public TimeSpan UploadPatience { get; init; } = _patience;

    public async Task<SnapshotDownload?> TakeAsync(CancellationToken cancellationToken)
    {
        long wanted = await pump.AskAsync(replica =>
        {
            replica.SnapshotSoon();
            return replica.Raft.Log.Commit.Value;
        }).WaitAsync(cancellationToken);
        long began = Stopwatch.GetTimestamp();
        for (bool mayCome = true; mayCome;)
        {
            // A large tree takes minutes. Another attempt would only ask for a newer snapshot, and fail too.
            TimeSpan waited = Stopwatch.GetElapsedTime(began);
            mayCome = waited < SnapshotPatience || (waited < _longestSnapshot
                && await pump.AskAsync(static replica => replica.IsSnapshotPending).WaitAsync(cancellationToken));
            if (directory.Snapshots.Latest is { } latest && latest.Index.Value >= wanted)
            {
                try
                {
                    return new SnapshotDownload(latest.Index.Value, await OpenAsync(directory.FileOf(latest)));
                }
                catch (IOException e) when (e is FileNotFoundException || directory.Snapshots.Latest != latest)
                {
                    // Newer snapshots have taken its place meanwhile.
                }
            }

            await Task.Delay(_pause, cancellationToken);
        }

        return null;
    }

    public async Task<RestoreResult> RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        if (disk is RecordDisk)
        {
            return new RestoreResult(0, "The log is in a store. To give it a snapshot's tree, stop all silos, delete "
                + "the log's records, and start the silos with the setting ImportSnapshot. Nothing was restored.");
        }

        if (Interlocked.Exchange(ref _restoring, 1) != 0)
        {
            return new RestoreResult(0, "Another restore is in progress; wait until it ends.");
        }

        // The next start deletes a temporary file, in case this silo stops meanwhile.
        string copy = Path.Combine(directory.Path, "restore.tmp");
        try
        {
            var upload = new SnapshotUpload(disk, settings.DiskReserveBytes, UploadPatience);
            return await upload.ReceiveAsync(snapshot, copy, cancellationToken) is { } refusal
                ? new RestoreResult(0, refusal)
                : await CheckAsync(copy) ?? await ProposeAsync(copy, cancellationToken);
        }
        finally
        {
            await Task.Run(() => File.Delete(copy), CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Volatile.Write(ref _restoring, 0);
        }
    }

    // A store soon writes over the records of an old snapshot, so a slow download gets a copy. Its tree is small.
    private Task<Stream> OpenAsync(string path) => disk is not RecordDisk
        ? Task.FromResult<Stream>(SharedFile.OpenRead(path))
        : Task.Factory.StartNew<Stream>(
            () =>
            {
                using IDiskFile file = disk.OpenRead(path);
                byte[] copy = new byte[file.Length];
                return new MemoryStream(copy, 0, file.Read(0, copy));
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<RestoreResult?> CheckAsync(string copy)
    {
        long free = settings.RestoreBytes - await pump.AskAsync(HeldBytes);
        CoordStateMachine? machine;
        try
        {
            machine = ReadIfItFits(copy, free);
        }
        catch (Exception e) when (e is StorageException or SnapshotFormatException or FeatureLevelException)
        {
            return new RestoreResult(0, $"What was sent cannot be restored. {e.Message}");
        }

        if (_neededBytes > free)
        {
            return new RestoreResult(0, NoMemory);
        }

        if (machine is null)
        {
            return new RestoreResult(0, $"The snapshot's tree takes more than {settings.UsableTreeBytes >> 20} MiB. "
                + "Give all members more memory, or raise Coord:MaxTreeBytes. Nothing was restored.");
        }

        if (ForeignTree.FaultOf(machine) is { } fault)
        {
            return new RestoreResult(0, $"What was sent cannot be restored. {fault}");
        }

        ReplicaId[] small =
            await pump.AskAsync(replica => peers.TooSmallFor(machine.MemoryBytes, replica.Raft.Configuration));
        if (small.Length > 0)
        {
            return new RestoreResult(0, $"The snapshot's tree takes {machine.MemoryBytes >> 20} MiB. These members "
                + $"have no room for it: {string.Join(", ", small)}. Give them more memory, or raise their "
                + "Coord:MaxTreeBytes. Nothing was restored.");
        }

        (bool leads, ReplicaId leader, bool fits, long founded) = await pump.AskAsync(replica => (
            replica.Raft.Role == RaftRole.Leader, replica.Raft.Leader, replica.Machine.MayTakeOver(machine),
            replica.Machine.FoundingZxid));
        // Zxids come from the clock, so those of any older ensemble look like this one's past. A namespace may take
        // a copy of another tree.
        bool isForeign = founded != machine.FoundingZxid && !settings.IsOfNamespace;
        string? refusal = !leads
            ? (leader == ReplicaId.None
                ? "There is no leader now, and a restore needs one. Try again later."
                : $"Only the leader can restore a snapshot. Send it to member {leader.Value}.")
            : isForeign
            ? "The snapshot belongs to another ensemble. Create a new ensemble from it: ./coord import "
                + "--from-snapshot. Nothing was restored."
            : !fits
            ? $"The snapshot stands at zxid 0x{machine.LastApplied:x}, which this ensemble has not reached. It belongs "
                + "to another ensemble, or to a later state. Create a new ensemble from it: ./coord import "
                + "--from-snapshot. For a namespace, restore it under a name that does not exist."
            : null;
        return refusal is null ? null : new RestoreResult(0, refusal);
    }

    private static long HeldBytes(Replica replica) =>
        replica.Machine.StateBytes + (replica.Machine.RunningSnapshot?.AsideBytes ?? 0);

    // Stops early if the tree is too large, because this member has its own tree in memory too.
    private CoordStateMachine? ReadIfItFits(string copy, long freeBytes)
    {
        long most = settings.UsableTreeBytes;
        var intake = new SnapshotIntake();
        foreach (ReadOnlyMemory<byte> chunk in SnapshotFile.ReadChunks(copy, disk))
        {
            intake.Add(chunk.Span);
            _neededBytes = intake.PeakBytes;
            if (intake.MemoryBytes > most || _neededBytes > freeBytes)
            {
                return null;
            }
        }

        CoordStateMachine machine = intake.Finish();
        return machine.MemoryBytes <= most ? machine : null;
    }

    private async Task<RestoreResult> ProposeAsync(string copy, CancellationToken cancellationToken)
    {
        long id = Random.Shared.NextInt64(1, long.MaxValue);
        int parts = SnapshotParts.Cut(SnapshotFile.ReadChunks(copy, disk)).Count();
        int number = 0;
        foreach (ReadOnlyMemory<byte> part in SnapshotParts.Cut(SnapshotFile.ReadChunks(copy, disk)))
        {
            number++;
            if (await OfferAsync(id, number, parts, part, cancellationToken) is { } refusal)
            {
                return new RestoreResult(0, refusal);
            }
        }

        return await AwaitEndAsync(id);
    }

    private async Task<string?> OfferAsync(
        long id, int number, int parts, ReadOnlyMemory<byte> part, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < _patience)
        {
            switch (await pump.AskAsync(OfferIfItFits))
            {
                case null:
                    cancellationToken.ThrowIfCancellationRequested();
                    return NoMemory;
                case PartVerdict.Taken:
                    return null;
                case PartVerdict.NotLeader:
                    return "This member is no longer the leader. Nothing was restored.";
                default:
                    await Task.Delay(_pause, CancellationToken.None);
                    break;
            }
        }

        return "The log accepts no more entries; is the disk full? Nothing was restored.";

        // Clients go on writing, so each part needs this check. A committed restore that does not fit would stop every
        // member, at every start.
        PartVerdict? OfferIfItFits(Replica replica)
        {
            if (!cancellationToken.IsCancellationRequested
                && HeldBytes(replica) + _neededBytes <= peers.RestoreBytes(replica.Raft.Configuration))
            {
                return replica.OfferPart(id, number, parts, part.Span);
            }

            // Part 0 makes the members drop the parts that they have.
            replica.OfferPart(id, part: 0, parts: 0, default);
            return null;
        }
    }

    private async Task<RestoreResult> AwaitEndAsync(long id)
    {
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < _patience)
        {
            (long done, CoordErrorCode code, long zxid) = await pump.AskAsync(replica => (
                replica.LastRestore?.Id ?? 0, replica.LastRestore?.Code ?? default, replica.Machine.LastApplied));
            if (done == id)
            {
                return code == CoordErrorCode.Ok
                    ? new RestoreResult(zxid, null)
                    : new RestoreResult(0, $"The members have refused the snapshot ({code}); nothing was restored.");
            }

            await Task.Delay(_pause);
        }

        return new RestoreResult(
            0, "The quorum was lost, so the snapshot may or may not be restored. Check the tree.");
    }
}
