using System.Collections.Concurrent;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>The snapshots of a data directory.</summary>
internal sealed class SnapshotStore(
    string directory, WalOptions options, IDisk disk, OldFiles old, SpaceMonitor space, Action wakeBackground)
    : ISnapshotStore, IDisposable
{
    // A tree can grow much faster than its log. So the store checks the free space after each such step.
    private const int GrowthStepBytes = 4 << 20;

    private readonly Lock _gate = new();
    private readonly List<SnapshotMetadata> _whole = [];
    private readonly Dictionary<LogIndex, long> _bytes = [];
    private readonly int _kept = Math.Max(1, options.SnapshotsKept);
    private long _newestBytes;
    private long _expectedBytes;
    private long _nextStepBytes = GrowthStepBytes;
    private volatile bool _hasGrown;

    // The check before the next snapshot, while it runs and once it is over.
    private volatile SnapshotCheck? _checking;
    private SnapshotCheck? _checked;

    // Snapshots are written one after the other, because one that is abandoned or unfinished may be in the next one's
    // way.
    private readonly Queue<SnapshotFileWriter> _writers = new();

    // Snapshots that were deleted while somebody read them. Closing one frees all its blocks, which takes long.
    private readonly ConcurrentQueue<IDisposable> _toClose = new();
    private bool _isDisposed;

    /// <inheritdoc/>
    public SnapshotMetadata? Latest
    {
        get
        {
            lock (_gate)
            {
                return _whole.Count > 0 ? _whole[^1] : null;
            }
        }
    }

    /// <summary>Size of the newest snapshot's file; 0 without one.</summary>
    internal long NewestBytes => Interlocked.Read(ref _newestBytes);

    /// <summary>
    /// The room for the next snapshot. The tree's growth counts twice, so that the snapshot after it fits too.
    /// Bytes that an unfinished snapshot has already written do not count.
    /// </summary>
    internal long NeededBytes => Math.Max(
        0, NewestBytes + (2 * Math.Max(0, Volatile.Read(ref _expectedBytes) - NewestBytes)) - UnfinishedBytes);

    /// <summary>What the snapshot under way has written.</summary>
    internal long UnfinishedBytes { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Size of all that are kept.</summary>
    internal long Bytes
    {
        get
        {
            lock (_gate)
            {
                return _whole.Sum(snapshot => _bytes.GetValueOrDefault(snapshot.Index));
            }
        }
    }

    /// <summary>Whether the background is reading the newest snapshot back.</summary>
    internal bool IsChecking => _checking is not null;

    /// <summary>Whether a snapshot is under way.</summary>
    internal bool IsBusy
    {
        get
        {
            lock (_gate)
            {
                return IsChecking || _writers.Count > 0;
            }
        }
    }

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults => options.Faults;

    /// <summary>The snapshots that cannot be used, and why. They are deleted when there is a new one.</summary>
    internal List<(LogIndex Index, string Path, StorageException Why)> Damaged { get; } = [];

    private string TemporaryPath => Path.Combine(directory, "snapshot" + FileNames.Temporary);

    /// <inheritdoc/>
    public void Expect(long bytes)
    {
        Volatile.Write(ref _expectedBytes, bytes);
        _nextStepBytes = Math.Min(_nextStepBytes, bytes + GrowthStepBytes);
        if (bytes >= _nextStepBytes)
        {
            (_nextStepBytes, _hasGrown) = (bytes + GrowthStepBytes, true);
            wakeBackground();
        }
    }

    /// <inheritdoc/>
    public bool TryPrepare(out bool isNewestIntact)
    {
        lock (_gate)
        {
            isNewestIntact = _checked is { IsIntact: true };
            bool isLarge = _whole.Count >= Math.Max(2, _kept) && NewestBytes >= options.LargeSnapshotBytes;
            if (_checked is null && _checking is null && (isLarge || (space.IsLow && _whole.Count > 0)))
            {
                _checking = new SnapshotCheck(disk, _whole[^1], PathOf(_whole[^1]));
                wakeBackground();
            }

            return _checking is null;
        }
    }

    /// <inheritdoc/>
    public ISnapshotWriter Create(SnapshotMetadata metadata)
    {
        lock (_gate)
        {
            var writer = new SnapshotFileWriter(this, metadata);
            _writers.Enqueue(writer);
            return writer;
        }
    }

    /// <inheritdoc/>
    public IEnumerable<ReadOnlyMemory<byte>> ReadChunks(SnapshotMetadata metadata) =>
        SnapshotFile.ReadChunks(PathOf(metadata), disk, file => Close(file, metadata.Index));

    /// <summary>
    /// Finds the snapshots at start-up. Reads the whole newest one, or if it is damaged, the one before, and so on.
    /// An owner keeps only one, and checks it as it loads the tree.
    /// </summary>
    internal void Load()
    {
        List<(LogIndex Index, Term Term)> found = [];
        foreach (string name in disk.List(directory))
        {
            if (FileNames.IsSnapshot(name, out LogIndex index, out Term term))
            {
                found.Add((index, term));
            }
        }

        byte[] buffer = [];
        foreach ((LogIndex index, Term term) in found.OrderDescending())
        {
            string path = Path.Combine(directory, FileNames.Snapshot(index, term));
            try
            {
                using SnapshotFileReader reader = new(disk, path);
                while (_whole.Count == 0 && !options.IsOwned && reader.TryReadChunk(ref buffer, out _))
                {
                }

                if (reader.Metadata.Index != index || reader.Metadata.Term != term)
                {
                    throw Refusal.Damaged(path, "its name does not match its header");
                }

                if (_whole.Count == 0)
                {
                    _newestBytes = reader.FileBytes;
                }

                _whole.Insert(0, reader.Metadata);
                _bytes[index] = reader.FileBytes;
            }
            catch (StorageException e)
            {
                Damaged.Add((index, path, e));
            }
        }
    }

    /// <summary>
    /// Index of the oldest snapshot that is kept and that the log continues, if the log starts after an index.
    /// </summary>
    internal LogIndex? OldestAtOrAfter(LogIndex index)
    {
        lock (_gate)
        {
            foreach (SnapshotMetadata snapshot in _whole)
            {
                if (snapshot.Index >= index)
                {
                    return snapshot.Index;
                }
            }

            return null;
        }
    }

    /// <summary>Forgets the snapshots whose files are gone or cut short, and returns them.</summary>
    /// <param name="hasSize">Tells whether a path leads to a file with at least so many bytes.</param>
    internal List<(LogIndex Index, string Path)> DropLost(Func<string, long, bool> hasSize)
    {
        // Only this thread changes the list, so it needs no lock to read it. The replica must not wait for the disk.
        List<SnapshotMetadata> lost = _whole.FindAll(one => !hasSize(PathOf(one), _bytes.GetValueOrDefault(one.Index)));
        lock (_gate)
        {
            if (IsChecking)
            {
                // That check counts on the list as it was.
                return [];
            }

            foreach (SnapshotMetadata one in lost)
            {
                _whole.Remove(one);
                _bytes.Remove(one.Index);
                Damaged.Add((one.Index, PathOf(one), Refusal.Missing(PathOf(one), "it was removed or cut short")));
            }
        }

        return lost.ConvertAll(one => (one.Index, PathOf(one)));
    }

    /// <summary>Does one step of writing. Returns false if there is nothing to do.</summary>
    internal bool RunOnce(ILogStoreObserver observer)
    {
        CloseDeleted();
        if (_hasGrown)
        {
            _hasGrown = false;
            space.Check(observer);
        }

        if (_checking is { } check)
        {
            Continue(check, observer);
            return true;
        }

        SnapshotFileWriter? writer;
        lock (_gate)
        {
            _writers.TryPeek(out writer);
        }

        if (writer is null)
        {
            return false;
        }

        bool finished = true;
        bool worked = true;
        try
        {
            worked = writer.RunOnce(out finished);
        }
        catch (DiskException e) when (e.IsShortage || (e.Error == DiskError.NotFound && e.Path == TemporaryPath))
        {
            // The log does not depend on this snapshot: give it up, and say so.
            finished = true;
            writer.Discard();
            if (e.IsShortage)
            {
                space.MarkFull(observer);
            }

            observer.SnapshotAborted(writer.Metadata);
        }

        Finish(writer, finished, observer);
        return worked;
    }

    internal void Wake() => wakeBackground();

    internal IDiskFile CreateTemporary()
    {
        DeleteTemporary();
        return old.TryTake(TemporaryPath, bytes => bytes != options.SegmentBytes, out _) ?? disk.Create(TemporaryPath);
    }

    internal void DeleteTemporary()
    {
        UnfinishedBytes = 0;
        disk.Delete(TemporaryPath);
    }

    /// <summary>Gives the written file its name, durably, and deletes snapshots that are too old.</summary>
    internal void Publish(SnapshotMetadata metadata, long bytes)
    {
        UnfinishedBytes = 0;
        disk.Rename(TemporaryPath, PathOf(metadata));
        if (!(Plants.Built && (Faults & WalFaults.SkipDirectorySync) != 0))
        {
            disk.SyncDirectory(directory);
        }

        List<SnapshotMetadata> tooOld = [];
        lock (_gate)
        {
            _whole.RemoveAll(other => other.Index == metadata.Index && other.Term == metadata.Term);
            int at = _whole.FindIndex(other => other.Index > metadata.Index);
            _whole.Insert(at < 0 ? _whole.Count : at, metadata);
            if (at < 0)
            {
                Interlocked.Exchange(ref _newestBytes, bytes);
            }

            _bytes[metadata.Index] = bytes;
            if (_checked is { Damage: not null, Snapshot: var damaged }
                && damaged.Index < metadata.Index && _whole.Remove(damaged))
            {
                tooOld.Add(damaged);
            }

            // A check that was asked for just now has not begun, and would read what is no longer the newest.
            (_checking, _checked) = (null, null);
            int excess = Math.Max(0, _whole.Count - _kept);
            tooOld.AddRange(_whole[..excess]);
            tooOld.ForEach(snapshot => _bytes.Remove(snapshot.Index));
            _whole.RemoveRange(0, excess);
        }

        foreach (SnapshotMetadata snapshot in tooOld)
        {
            old.Add(PathOf(snapshot));
        }

        // A damaged snapshot is useless, unless the new one has just taken its name.
        foreach ((_, string path, _) in Damaged.Where(damaged => damaged.Path != PathOf(metadata)))
        {
            disk.Delete(path);
        }

        Damaged.Clear();
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        CloseDeleted();
        _checking?.Dispose();
        foreach (SnapshotFileWriter writer in _writers)
        {
            writer.Close();
        }
    }

    private void Close(IDisposable file, LogIndex snapshot)
    {
        lock (_gate)
        {
            if (!_isDisposed && !_bytes.ContainsKey(snapshot))
            {
                _toClose.Enqueue(file);
                wakeBackground();
                return;
            }
        }

        file.Dispose();
    }

    private void CloseDeleted()
    {
        while (_toClose.TryDequeue(out IDisposable? file))
        {
            file.Dispose();
        }
    }

    // The oldest snapshot and its log serve only if the newest one is damaged. With a large tree, they would take a
    // third of the directory while the next one is written. On a low disk, they could take the next one's room.
    private void Continue(SnapshotCheck check, ILogStoreObserver observer)
    {
        if (check.Continue())
        {
            return;
        }

        check.Dispose();
        SnapshotMetadata oldest;
        bool drops;
        lock (_gate)
        {
            (oldest, _checked, _checking) = (_whole[0], check, null);
            drops = check.IsIntact && _whole.Count > 1;
            if (drops)
            {
                _whole.RemoveAt(0);
                _bytes.Remove(oldest.Index);
            }
        }

        if (drops)
        {
            old.Add(PathOf(oldest));
        }
        else if (check.Damage is { } damage)
        {
            observer.SnapshotDamaged(Refusal.Finding(damage));
        }
    }

    private void Finish(SnapshotFileWriter writer, bool finished, ILogStoreObserver observer)
    {
        if (!finished)
        {
            return;
        }

        lock (_gate)
        {
            _writers.Dequeue();
        }

        if (writer.Published)
        {
            observer.SnapshotPersisted(writer.Metadata);
        }
    }

    private string PathOf(SnapshotMetadata metadata) => Path.Combine(directory, FileNames.Snapshot(metadata));
}
