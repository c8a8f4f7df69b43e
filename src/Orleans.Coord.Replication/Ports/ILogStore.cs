using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// The durable log and hard state of one replica. It is opened, recovered and exclusively owned before anybody uses it.
/// Only the replica calls it, in its turn. Only <see cref="Read"/> waits for the disk.
/// </summary>
public interface ILogStore
{
    /// <summary>The newest durable hard state; all zero in an empty store.</summary>
    HardState HardState { get; }

    /// <summary>Index of the oldest entry that can be read; <see cref="LastIndex"/> + 1 if there is none.</summary>
    LogIndex FirstIndex { get; }

    /// <summary>
    /// Index of the newest entry that was recovered or given to <see cref="Append"/>; 0 if there never was one.
    /// </summary>
    LogIndex LastIndex { get; }

    /// <summary>
    /// No recovered entry after this one is a configuration, so a start need not read those. Null if unknown.
    /// </summary>
    LogIndex? NoConfigurationAfter => null;

    /// <summary>Bytes of headers and padding that the store has written since it was opened.</summary>
    long OverheadBytes => 0;

    /// <summary>
    /// Lets the store pack entries from now on. Versions before <see cref="Tree.FeatureLevels.PackedEntries"/> cannot
    /// read them.
    /// </summary>
    void AllowPacking()
    {
    }

    /// <summary>
    /// Queues entries and hard state to be written and synced, and returns at once.
    /// <see cref="ILogStoreObserver.Persisted"/> follows. Everything queued during one sync shares the next one (group
    /// commit). If the first entry's index is not above <see cref="LastIndex"/>, the stored entries from there on are
    /// replaced.
    /// </summary>
    /// <param name="entries">Consecutive entries; may be empty. The span is copied, and the payloads are kept.</param>
    /// <param name="hardState">The hard state that becomes durable with them; null if it has not changed.</param>
    /// <param name="token">Higher than in the call before. <see cref="ILogStoreObserver.Persisted"/> reports
    /// it.</param>
    void Append(ReadOnlySpan<Entry> entries, HardState? hardState, long token);

    /// <summary>
    /// Reads the entries from <paramref name="from"/> to <paramref name="to"/>, both included, into
    /// <paramref name="entries"/>. Stops early after about <paramref name="maxBytes"/> of payload, but reads at least
    /// one. Entries that are not synced yet can be read too.
    /// </summary>
    /// <exception cref="StorageException">The bytes on disk fail their checksum or cannot be read.</exception>
    void Read(LogIndex from, LogIndex to, int maxBytes, List<Entry> entries);

    /// <summary>A durable snapshot covers the entries up to <paramref name="index"/>, so they may be deleted.</summary>
    void TrimTo(LogIndex index);

    /// <summary>A leader's snapshot was installed. The log restarts, empty, after <paramref name="index"/>.</summary>
    void Reset(LogIndex index, Term term, long token);
}

/// <summary>Receives a store's completions. The store's own thread may call it, so it posts to the mailbox.</summary>
public interface ILogStoreObserver
{
    /// <summary>All appends with this token or a lower one are durable.</summary>
    void Persisted(long token);

    /// <summary>A snapshot written through <see cref="ISnapshotWriter"/> is durable under its final name.</summary>
    void SnapshotPersisted(SnapshotMetadata metadata);

    /// <summary>
    /// There was no space for a snapshot, and nothing of it is kept. The log continues. Another snapshot can be started
    /// once there is space.
    /// </summary>
    void SnapshotAborted(SnapshotMetadata metadata);

    /// <summary>The newest snapshot is damaged on disk. The older one stays, and the next one replaces it.</summary>
    /// <param name="finding">A sentence that names the file and the damage.</param>
    void SnapshotDamaged(string finding)
    {
    }

    /// <summary>Somebody has deleted, moved or overwritten a file that the next start needs.</summary>
    void FileLost(string path)
    {
    }

    /// <summary>New files have replaced all lost ones, so the next start finds what it needs.</summary>
    void FilesReplaced()
    {
    }

    /// <summary>Only a new snapshot can replace lost files. This is repeated each second until one does.</summary>
    void SnapshotNeeded()
    {
    }

    /// <summary>
    /// A write or sync failed. This is final: no completion follows, and the replica must stop. Retrying a failed sync
    /// could report success for lost data.
    /// </summary>
    void Failed(StorageException error);

    /// <summary>
    /// Free disk space fell below the reserve plus the room for another snapshot (true), or is above it again (false).
    /// </summary>
    void DiskLow(bool low);
}

/// <summary>The durable snapshots of one replica. A restart begins with the newest.</summary>
public interface ISnapshotStore
{
    /// <summary>The newest whole snapshot, or null.</summary>
    SnapshotMetadata? Latest { get; }

    /// <summary>Tells the store how many bytes a snapshot would take now, so that it keeps room for one.</summary>
    void Expect(long bytes)
    {
    }

    /// <summary>
    /// Lets the store make room for the next snapshot. It may drop its oldest one, but first checks the newest.
    /// </summary>
    /// <param name="isNewestIntact">Whether the newest one is intact, so that the log before it may go.</param>
    /// <returns>False while the store is at work. The replica asks again in a later turn.</returns>
    bool TryPrepare(out bool isNewestIntact)
    {
        isNewestIntact = false;
        return true;
    }

    /// <summary>
    /// Starts to write a snapshot into a separate file. Waits for an earlier one until that is committed or abandoned.
    /// </summary>
    ISnapshotWriter Create(SnapshotMetadata metadata);

    /// <summary>
    /// Reads a snapshot's chunks in the order and size in which they were written, and checks each. A chunk is valid
    /// until the next one is read.
    /// </summary>
    /// <exception cref="StorageException">The file is missing or fails a checksum.</exception>
    IEnumerable<ReadOnlyMemory<byte>> ReadChunks(SnapshotMetadata metadata);
}

/// <summary>Takes a snapshot's chunks. Called in the replica's turn; another thread writes them.</summary>
public interface ISnapshotWriter
{
    /// <summary>The longest chunk.</summary>
    const int MaxChunkBytes = 64 << 20;

    /// <summary>
    /// Bytes that were handed over and are not written yet. The replica pauses while there are too many.
    /// </summary>
    long PendingBytes { get; }

    /// <summary>Queues one chunk, of <see cref="MaxChunkBytes"/> at most; the bytes are copied.</summary>
    void Write(ReadOnlySpan<byte> chunk);

    /// <summary>
    /// Does the same with a chunk in two parts. The second part is not copied, because nobody will change it.
    /// </summary>
    void Write(ReadOnlySpan<byte> chunk, ReadOnlyMemory<byte> rest) => Write([.. chunk, .. rest.Span]);

    /// <summary>
    /// No more chunks: sync, rename, sync the directory, then <see cref="ILogStoreObserver.SnapshotPersisted"/>.
    /// </summary>
    void Commit();

    /// <summary>Abandons the snapshot and deletes what was written.</summary>
    void Abort();
}

/// <summary>
/// The storage cannot be used or trusted. The message names the file and says what the operator can do.
/// </summary>
public sealed class StorageException : IOException
{
    /// <summary>Creates an exception that says what failed, where, and what to do.</summary>
    public StorageException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception that says what failed, where, what to do, and its cause.</summary>
    public StorageException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
