using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Wal;

/// <summary>
/// A replica's data on disk: log, hard state and snapshots. This process owns them exclusively until disposal. Opening
/// takes the lock, recovers the data and raises the generation, in that order. Only then may the replica send messages.
/// </summary>
public sealed class DataDirectory : IDisposable
{
    private const int SliceZnodes = 1000;

    private readonly IDisposable _lock;
    private readonly AppendQueue _queue = new();
    private readonly LogMap _map;
    private readonly LogStore _log;
    private readonly LogWriter _writer;
    private readonly SegmentFactory _factory;
    private readonly SnapshotStore _snapshots;
    private readonly SpaceMonitor _space;
    private readonly OldFiles _old;

    // Null if the files are in memory or in a database, where no cleaning job finds them.
    private readonly FileWatch? _watch;
    private readonly BackgroundThreads? _threads;
    private readonly AutoResetEvent _backgroundWork = new(false);
    private ILogStoreObserver? _observer;
    private bool _disposed;

    private DataDirectory(string path, WalOptions options, IDisk disk, IDisposable ownership)
    {
        Path = path;
        _lock = ownership;
        _old = new OldFiles(path, options, disk, () => _space!.IsAmple());
        _space = new SpaceMonitor(
            path, disk, options.ReserveBytes, options.QuickSegmentBytes, () => _snapshots!.NeededBytes);
        _snapshots = new SnapshotStore(path, options, disk, _old, _space, WakeBackground);
        _factory = new SegmentFactory(path, options, disk, _old, _space);

        Manifest manifest = DirectoryRecovery.TakeManifest(disk, path, _old, options.DrawIncarnation);
        while (disk.FreeBytes(path) < options.ReserveBytes && _old.RunOnce())
        {
            // The start writes small files, and an unfinished snapshot may have taken the last byte.
        }

        _snapshots.Load();
        Recovered = options.IsOwned ? new(_snapshots.Latest?.Index ?? default) : null;
        LogRecovery recovery = new(path, manifest, disk, options.AcceptTailLoss)
        {
            Faults = options.Faults,
            Entries = Recovered,
        };
        try
        {
            recovery.Run();
            bool restart = DirectoryRecovery.Reconcile(path, recovery, _snapshots);
            manifest = manifest with { Generation = manifest.Generation + 1, NewestSegment = recovery.NewestNumber };
            manifest.Write(disk, path);
            recovery.Unusable.ForEach(disk.Delete);
            LogFiles files = new(path, manifest, disk, _factory, WakeBackground, recovery.NewestNumber);
            LogPosition position = recovery.StartAt(files);
            _watch = disk is NativeDisk ? new FileWatch(path, disk, files, recovery.Map, _factory, _snapshots) : null;
            _writer = new LogWriter(files, _queue, recovery.Map, _space, options.MaxBatchBytes, position)
            {
                Faults = options.Faults,
                SyncMeter = options.SyncMeter,
            };
            if (restart && _snapshots.Latest is SnapshotMetadata snapshot)
            {
                _queue.Reset(snapshot.Index, snapshot.Term, long.MinValue);
                DirectoryRecovery.WriteNow(_writer);
            }
        }
        catch
        {
            recovery.Map.Close();
            throw;
        }

        Incarnation = manifest.Incarnation;
        Generation = manifest.Generation;
        Notes = recovery.Notes;
        _map = recovery.Map;
        _log = new LogStore(_queue, _map, _writer, _factory, _snapshots, WakeBackground)
        {
            Faults = options.Faults,
            NoConfigurationAfter = recovery.NoConfigurationAfter,
            // Otherwise owners that change often would each add to the log, and none would take a snapshot.
            RecoveredBytes = Recovered?.Bytes ?? 0,
        };
        _threads = options.OwnThreads ? new(this, _queue, _backgroundWork, options.ParksThreads) : null;
    }

    /// <summary>The path of the directory.</summary>
    public string Path { get; }

    /// <summary>The durable log and hard state.</summary>
    public ILogStore Log => _log;

    /// <summary>The durable snapshots.</summary>
    public ISnapshotStore Snapshots => _snapshots;

    /// <summary>The file of a snapshot. It may be deleted once there are newer ones.</summary>
    public string FileOf(SnapshotMetadata snapshot) => System.IO.Path.Combine(Path, FileNames.Snapshot(snapshot));

    /// <summary>Bytes of the log's segments, including the reserved part of the newest.</summary>
    public long LogBytes => _map.Segments().Sum(static segment => segment.Header.Capacity);

    /// <summary>Bytes that the entries after an index take on disk, roughly.</summary>
    public long LogBytesAfter(LogIndex index) => _map.BytesFrom(index.Next);

    /// <summary>Bytes that must stay free on the disk, including the room for another snapshot.</summary>
    public long ReserveBytes => _space.Reserve;

    /// <summary>Bytes of the newest snapshot; 0 without one.</summary>
    public long NewestSnapshotBytes => _snapshots.NewestBytes;

    /// <summary>Bytes of the snapshots that are kept.</summary>
    public long SnapshotBytes => _snapshots.Bytes;

    /// <summary>
    /// Drawn at random when the directory was made, and never changed. Another incarnation means another disk.
    /// </summary>
    public ulong Incarnation { get; }

    /// <summary>
    /// Rises each time the directory is opened. The new value is durable before the directory is used.
    /// </summary>
    public long Generation { get; }

    /// <summary>What recovery found and did, as sentences for the operator's log. Empty after a clean start.</summary>
    public IReadOnlyList<string> Notes { get; }

    /// <summary>Whether a folder on this machine was ever opened as a data directory.</summary>
    public static bool Exists(string path) => File.Exists(System.IO.Path.Combine(path, FileNames.Manifest));

    /// <summary>Opens a data directory and recovers its content. Makes the directory if it does not exist.</summary>
    /// <exception cref="StorageException">The directory cannot be used or trusted; the message says what to
    /// do.</exception>
    public static DataDirectory Open(string path, WalOptions options, IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(disk);
        if (disk is NativeDisk && ZooKeeperData.Refusal(path) is { } refusal)
        {
            throw new StorageException(refusal);
        }

        IDisposable? ownership = null;
        try
        {
            disk.CreateDirectory(path);
            ownership = disk.TryLock(System.IO.Path.Combine(path, FileNames.Lock), out string owner)
                ?? throw Refusal.Owned(path, owner);
            DataDirectory opened = new(path, options, disk, ownership);
            ownership = null;
            return opened;
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(path, e);
        }
        finally
        {
            ownership?.Dispose();
        }
    }

    /// <summary>Sets the observer of completions, and starts the threads. Called once, before any append.</summary>
    public void Start(ILogStoreObserver observer)
    {
        Invariant.Check(_observer is null);
        _observer = observer;
        _threads?.Start();
    }

    /// <summary>
    /// Lets the calling thread write the next appends itself, which saves a switch between threads. If this returns
    /// true, nothing is written until the same thread calls <see cref="ReturnWriter"/>.
    /// </summary>
    /// <returns>False if the log is busy, or another thread has borrowed its writer.</returns>
    public bool TryBorrowWriter() => _threads is not null && _threads.TryBorrowWriter();

    /// <summary>Ends <see cref="TryBorrowWriter"/>. The log's own thread writes whatever is left.</summary>
    /// <param name="writeFirst">
    /// Whether the caller first writes a few batches. It then waits for the disk, and delivers the completions.
    /// </param>
    public void ReturnWriter(bool writeFirst) => _threads!.ReturnWriter(writeFirst);

    /// <summary>
    /// For a directory without its own threads: does one step of the writer and one of the background work. Returns
    /// false if there was nothing to do. Completions are delivered from here.
    /// </summary>
    public bool RunOnce() => RunOnceFor(Observer);

    /// <summary>
    /// For a directory without its own threads: checks the free space, which the threads do once a second.
    /// </summary>
    public void CheckSpace()
    {
        try
        {
            _space.Check(Observer);
        }
        catch (DiskException e)
        {
            _writer.Fail(e, Observer);
        }
    }

    /// <summary>Writes what is queued, stops the threads, and releases the directory.</summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        if (_threads is not null)
        {
            _queue.Close();
            _backgroundWork.Set();
            _threads.Stop();
        }

        _snapshots.Dispose();
        _factory.Close();
        _map.Close();
        _queue.Dispose();
        _backgroundWork.Dispose();
        _lock.Dispose();
    }

    /// <summary>The entries after the snapshot; null unless <see cref="WalOptions.IsOwned"/> is set.</summary>
    internal RecoveredEntries? Recovered { get; }

    /// <inheritdoc cref="SnapshotStore.IsChecking"/>
    internal bool IsChecking => _snapshots.IsChecking;

    /// <inheritdoc cref="BackgroundThreads.IsParked"/>
    internal bool IsParked => _threads?.IsParked == true;

    /// <inheritdoc cref="FileWatch.IsRepairing"/>
    internal bool IsRepairing => _watch?.IsRepairing == true;

    /// <summary>
    /// Writes a tree as a snapshot from beyond the end of the log, and restarts the log after it. It comes before
    /// <see cref="Start"/>. After a crash, the directory has either its old data or the new.
    /// </summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    internal void Install(CoordStateMachine tree, SnapshotMetadata metadata)
    {
        RunUnstarted();
        ISnapshotWriter writer = _snapshots.Create(metadata);
        TreeSnapshot snapshot = tree.BeginSnapshot();
        var chunk = new JuteWriter();
        for (bool more = true; more; RunUnstarted())
        {
            chunk.Clear();
            more = snapshot.NextSlice(chunk, SliceZnodes, out ReadOnlyMemory<byte> rest);
            writer.Write(chunk.Written, rest);
        }

        writer.Commit();
        RunUnstarted();
        Invariant.Check(_snapshots.Latest?.Index >= metadata.Index);
        _log.RecoveredBytes = 0;
        RestartLog(metadata);
    }

    /// <summary>Lets the log go on after a higher index. It comes before <see cref="Start"/>.</summary>
    /// <exception cref="StorageException">The log cannot be written.</exception>
    internal void RestartLog(SnapshotMetadata after)
    {
        _log.Reset(after.Index, after.Term, _log.LastToken + 1);
        RunUnstarted();
    }

    internal WriterStep RunWriterOnce() => _writer.WriteOnce(Observer);

    /// <summary>The background had nothing to do for a second. The log may have grown meanwhile.</summary>
    internal void PassSecond() => _old.PassSecond(_writer.WrittenBytes);

    /// <summary>Looks for lost files, which the background does once a second.</summary>
    internal void CheckFiles()
    {
        try
        {
            if (!_writer.HasFailed)
            {
                _watch?.Check(Observer);
            }
        }
        catch (DiskException e)
        {
            _writer.Fail(e, Observer);
        }
    }

    internal bool RunBackgroundOnce() => RunBackgroundOnce(Observer);

    private bool RunOnceFor(ILogStoreObserver observer) =>
        _writer.WriteOnce(observer) == WriterStep.Wrote | RunBackgroundOnce(observer);

    private void RunUnstarted()
    {
        Invariant.Check(_observer is null);
        UnstartedObserver observer = new();
        while (observer.Error is null && RunOnceFor(observer))
        {
        }

        if (observer.Error is { } error)
        {
            throw error;
        }
    }

    private bool RunBackgroundOnce(ILogStoreObserver observer)
    {
        if (_writer.HasFailed)
        {
            return false;
        }

        try
        {
            return _snapshots.RunOnce(observer) | _factory.RunOnce() || _old.RunOnce();
        }
        catch (DiskException e)
        {
            _writer.Fail(e, observer);
            return false;
        }
    }

    private ILogStoreObserver Observer => _observer ?? throw new InvariantException("The directory is not started.");

    private void WakeBackground()
    {
        if (!_disposed)
        {
            _backgroundWork.Set();
            _threads?.WakeBackground();
        }
    }
}
