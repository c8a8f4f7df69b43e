using Orleans.Coord.Consensus;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Backup;

/// <summary>Reads a state from a line of an archive: first a snapshot, and then the log after it.</summary>
/// <param name="store">The archive.</param>
/// <param name="line">The line.</param>
/// <param name="scratch">A file for temporary use.</param>
/// <param name="say">Prints messages for the operator.</param>
internal sealed class ArchiveReader(IBackupStore store, ArchiveLine line, string scratch, Action<string> say)
{
    private readonly ApplyResult _result = new();
    private CoordStateMachine _machine = new();

    /// <summary>The first write that was left out; null if there is none.</summary>
    public (long Zxid, DateTimeOffset Time)? LeftOut { get; private set; }

    /// <summary>The time of the last command in the state.</summary>
    public DateTimeOffset LastTime { get; private set; }

    /// <summary>How many digests were compared.</summary>
    public int Compared { get; private set; }

    /// <summary>Reads the state at a point.</summary>
    /// <exception cref="StartupException">A file is missing or damaged; the sentence names it.</exception>
    /// <exception cref="BackupException">The store does not answer.</exception>
    public async Task<CoordStateMachine> ReadAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        await ReadSnapshotAsync(point, cancellationToken);
        long end = Math.Min(point.Zxid, line.Tip.Last);
        while (LeftOut is null && _machine.LastApplied < end)
        {
            long at = _machine.LastApplied;
            ArchiveFile piece = line.After(at) ?? throw new StartupException(
                $"Line {line.Name} has no log from zxid 0x{at + 1:x} on: a file log-{at + 1:x16}-… is missing. Put it "
                + $"back, or restore only up to this point: --to-zxid 0x{at:x}.");
            await ReplayAsync(piece, point, cancellationToken);
        }

        return _machine;
    }

    // If the newest snapshot is damaged, an older one will do, with more log to read.
    private async Task ReadSnapshotAsync(RestorePoint point, CancellationToken cancellationToken)
    {
        foreach (ArchiveFile snapshot in line.Snapshots.Reverse()
            .Where(one => one.Last <= point.Zxid && one.Time <= point.Time))
        {
            try
            {
                await using (FileStream copy = PrivateFile.Open(scratch, FileMode.Create, 1 << 16))
                {
                    await store.GetAsync(snapshot.Name, copy, cancellationToken);
                }

                _machine = SavedState.OfSnapshot(scratch);
                if (_machine.LastApplied != snapshot.Last)
                {
                    say($"{snapshot.Name} has the state of zxid 0x{_machine.LastApplied:x}, so an older one is used");
                    continue;
                }

                LastTime = snapshot.Time;
                say($"read {snapshot.Name}, {_machine.ZnodeCount} znodes");
                return;
            }
            catch (StartupException)
            {
                // Its message is for a silo that finds such a file in its own directory.
                say($"{snapshot.Name} is damaged, so an older snapshot is used");
            }
            finally
            {
                File.Delete(scratch);
            }
        }

        throw new StartupException(
            $"Line {line.Name} has no undamaged snapshot of {point} or before. "
            + (line.Snapshots.Count == 0
                ? "It has no snapshot at all."
                : $"It begins at {RestorePoint.Text(line.Snapshots[0].Time)}, zxid 0x{line.Snapshots[0].Last:x}."));
    }

    private async Task ReplayAsync(ArchiveFile file, RestorePoint point, CancellationToken cancellationToken)
    {
        LogPiece piece;
        try
        {
            using var content = new MemoryStream();
            await store.GetAsync(file.Name, content, cancellationToken);
            content.Position = 0;
            piece = await LogPiece.DecodeAsync(content, cancellationToken);
            if (piece.First != file.First || piece.Entries.Count != file.Last - file.First + 1)
            {
                throw new InvalidDataException("its entries do not match its name");
            }
        }
        catch (InvalidDataException e)
        {
            throw new StartupException(
                $"{file.Name} is damaged: {e.Message}. Put an undamaged copy there, or restore only up to this file: "
                + $"--to-zxid 0x{_machine.LastApplied:x}.", e);
        }

        ILookup<long, ulong> digests = piece.Digests.ToLookup(static one => one.Key, static one => one.Value);
        foreach (Entry entry in piece.Entries.Where(entry => entry.Index.Value > _machine.LastApplied))
        {
            if (IsBeyond(entry, point))
            {
                return;
            }

            Apply(entry);
            foreach (ulong digest in digests[entry.Index.Value])
            {
                Compared++;
                Compare(file, entry.Index.Value, digest);
            }
        }
    }

    private bool IsBeyond(in Entry entry, RestorePoint point)
    {
        if (entry.Kind != EntryKind.Command || !Command.TryRead(entry.Payload.Span, out Command command))
        {
            return entry.Index.Value > point.Zxid;
        }

        DateTimeOffset time = LogMark.TimeOf(command.Time);
        if (entry.Index.Value > point.Zxid || time > point.Time)
        {
            LeftOut = (entry.Index.Value, time);
            return true;
        }

        LastTime = time;
        return false;
    }

    private void Apply(in Entry entry)
    {
        if (entry.Kind == EntryKind.Command && Command.LevelOf(entry.Payload.Span) > FeatureLevels.Latest)
        {
            throw new StartupException(
                $"The entry with zxid 0x{entry.Index.Value:x} is from a newer version: restore with that one.");
        }

        _machine = EntryReplay.Apply(_machine, entry, _result);
    }

    private void Compare(ArchiveFile file, long zxid, ulong digest)
    {
        if (_machine.Digest != digest)
        {
            throw new StartupException(
                $"After zxid 0x{zxid:x} the state differs from the ensemble's (digest {_machine.Digest:x16}, but "
                + $"{file.Name} says {digest:x16}). An earlier file is damaged, or belongs to another group. Restore "
                + "from an older snapshot, or to an earlier point.");
        }
    }
}
