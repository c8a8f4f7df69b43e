namespace Orleans.Coord.Wal;

/// <summary>
/// A disk in a store of records, for a replica whose machine need not keep anything. Each sync updates one head record,
/// guarded by its etag. That is the fence: a new owner rewrites the head under a higher epoch, and then no sync of an
/// earlier owner can succeed. Blocks are written before the head names them, never changed, and deleted after the head
/// has stopped naming them. While the store does not answer, callers wait, as with a slow disk.
/// </summary>
public sealed class RecordDisk : IDisk, IDisposable
{
    internal const string HeadName = "head";

    /// <summary>What an error of the store itself has in place of a file's path.</summary>
    internal const string StoreName = "the record store";

    // Blocks that an owner may write before it must write the head again.
    private const int ReservedBlocks = 256;
    private const int CleaningMs = 1000;

    // Blocks that are written at once. A database has a limited number of connections for all replicas.
    private const int BlocksAtOnce = 8;

    // No client waits for a snapshot, but all wait for the log, which shares the database with it.
    private const int OtherBlocksAtOnce = 2;

    private readonly IRecordStore _store;
    private readonly Action<Exception?> _availability;
    private readonly BlockCache _cache = new();

    // Held while a head record is on its way: only one at a time.
    private readonly Lock _publishing = new();
    private readonly ManualResetEventSlim _givenUp = new();
    private readonly Queue<BlockRun> _deletions = new();
    private readonly List<BlockRun> _garbage = [];
    private readonly List<BlockRun> _replaced = [];

    // Blocks that are written, or being written, and that no file has yet.
    private readonly SortedSet<long> _inDoubt = [];
    private Dictionary<string, RecordFile> _files = [];
    private string _owner;
    private Timer? _cleaner;
    private StoredRecord? _head;
    private long _epoch;
    private long _sequence;
    private long _nextBlock;
    private long _reservedEnd;
    private bool _changed;
    private int _cleaning;
    private int _failures;
    private volatile DiskException? _lost;

    /// <summary>A disk in a store. Nobody owns it until <see cref="TryLock"/>.</summary>
    /// <param name="store">The replica's records.</param>
    /// <param name="owner">The name of the future owner, for the message that the previous owner gets.</param>
    /// <param name="availability">Called with the reason when the store stops answering, and with null when it answers
    /// again. The waiting threads call it.</param>
    public RecordDisk(IRecordStore store, string owner, Action<Exception?>? availability = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        _store = store;
        _owner = owner;
        _availability = error =>
        {
            IsAnswering = error is null;
            availability?.Invoke(error);
        };
    }

    /// <summary>Whether somebody else has taken over the disk. This owner then writes nothing more.</summary>
    public bool IsLost => _lost is not null;

    /// <summary>Whether the store answered the last request.</summary>
    public bool IsAnswering { get; private set; } = true;

    /// <summary>Whether the store has this disk already. Waits while the store does not answer.</summary>
    public bool WasEverOwned() => Ask(() => _store.Read(HeadName)) is not null;

    /// <summary>Size of a block.</summary>
    internal int BlockBytes { get; init; } = 64 << 10;

    /// <summary>
    /// A file with more than this to sync seals its blocks. Less than this goes into the head record, which each sync
    /// writes anyway.
    /// </summary>
    internal int MaxPatchBytes { get; init; } = 16 << 10;

    /// <summary>The first wait before the store is asked again.</summary>
    internal int FirstPauseMs { get; init; } = 20;

    /// <summary>The longest such wait.</summary>
    internal int LongestPauseMs { get; init; } = 1000;

    /// <summary>Up to this backlog, blocks are deleted one by one, so that the log is not delayed.</summary>
    internal int ManyToDelete { get; init; } = 4096;

    /// <summary>
    /// Asked once <see cref="TryLock"/> has read who owns the disk, because that read may have waited for long.
    /// </summary>
    public Func<bool>? MayTakeOver { get; set; }

    /// <summary>Whether blocks are deleted in the background; tests call <see cref="DeleteSome"/> instead.</summary>
    internal bool DeletesByItself { get; init; } = true;

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults { get; init; }

    /// <summary>The newest head that the store has confirmed to this owner; null before the first.</summary>
    internal HeadWrite? Written { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Guards everything in memory. Nobody holds it while asking the store.</summary>
    internal Lock Gate { get; } = new();

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        // Paths are only names, so there is nothing to make.
    }

    /// <inheritdoc/>
    public IDiskFile Create(string path)
    {
        CheckOwned();
        lock (Gate)
        {
            var file = new RecordFile(this, path);
            if (!_files.TryAdd(path, file))
            {
                throw new DiskException(DiskError.Io, "create", path, "it exists already");
            }

            _changed = true;
            return file;
        }
    }

    /// <inheritdoc/>
    public IDiskFile Open(string path)
    {
        lock (Gate)
        {
            return _files.TryGetValue(path, out RecordFile? file)
                ? file
                : throw new DiskException(DiskError.NotFound, "open", path, "there is no such file");
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        lock (Gate)
        {
            return [.. _files.Keys.Where(path => Path.GetDirectoryName(path) == directory).Select(Path.GetFileName)!];
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        CheckOwned();
        lock (Gate)
        {
            if (!_files.Remove(from, out RecordFile? file))
            {
                throw new DiskException(DiskError.NotFound, "rename", from, "there is no such file");
            }

            Forget(to);
            file.Path = to;
            _files.Add(to, file);
            _changed = true;
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        CheckOwned();
        lock (Gate)
        {
            Forget(path);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path) => Publish(null, []);

    /// <inheritdoc/>
    public long FreeBytes(string directory) => long.MaxValue / 2;

    /// <summary>
    /// Takes over the disk from its current owner. Only the code that decides about the replica may call this. Returns
    /// null if somebody else took it over at the same moment, or <see cref="MayTakeOver"/> refuses. A disk that is
    /// owned already stays so, until whoever has claimed it disposes it.
    /// </summary>
    /// <param name="path">Not used.</param>
    /// <param name="owner">The owner that took it over instead.</param>
    public IDisposable? TryLock(string path, out string owner)
    {
        owner = "";
        if (_cleaner is not null)
        {
            return Stream.Null;
        }

        HeadRecord before = Take();
        if (MayTakeOver?.Invoke() == false)
        {
            owner = before.Owner;
            return null;
        }

        while (!TryPut(Claim()))
        {
            // The previous owner still writes, or somebody else has claimed the same epoch.
            HeadRecord now = Take();
            if (now.Epoch != before.Epoch)
            {
                owner = now.Owner;
                return null;
            }
        }

        BeginOwning();
        return this;
    }

    /// <summary>From now on a store that does not answer is an error, because this process is about to end.</summary>
    public void StopWaiting() => _givenUp.Set();

    /// <summary>Ends the background work. The store's record stays as the last sync left it.</summary>
    public void Dispose()
    {
        StopWaiting();
        _cleaner?.Dispose();
        _lost ??= new DiskException(DiskError.Io, "write", HeadName, "the disk was closed");
    }

    /// <summary>
    /// Takes over the disk only if its head is still the one that the caller has watched. So a silo that is slow to
    /// claim never deposes an owner that has written since.
    /// </summary>
    /// <param name="watched">The head as the caller has read it; null if there was none.</param>
    internal bool TryClaim(StoredRecord? watched)
    {
        Load(watched);
        if (!TryPut(Claim()))
        {
            return false;
        }

        BeginOwning();
        return true;
    }

    /// <summary>Rewrites the head although no file has changed. That proves that nobody has taken over.</summary>
    /// <param name="owner">Another text for the owner's name; null keeps it.</param>
    internal void Touch(string? owner = null)
    {
        lock (_publishing)
        {
            lock (Gate)
            {
                (_owner, _changed) = (owner ?? _owner, true);
            }

            Publish(null, []);
        }
    }

    /// <summary>
    /// Reads the head back. If a table has two rows for it, each owner's writes succeed, but readers get only one row.
    /// </summary>
    /// <exception cref="DiskException">They get another head than this owner's.</exception>
    internal void RequireOwnHead()
    {
        lock (_publishing)
        {
            CheckOwned();
            if (!Holds(Ask(() => _store.Read(HeadName)), _head!.Value.Bytes))
            {
                throw _lost = WhyLost();
            }
        }
    }

    internal void Changed() => _changed = true;

    internal void CheckOwned()
    {
        if (_lost is { } lost)
        {
            throw lost;
        }
    }

    internal void Sync(RecordFile file)
    {
        CheckOwned();
        int failures = _failures;
        ILookup<bool, (long Block, byte[] Content)> blocks =
            file.ToSeal().ToLookup(static one => one.Content.AsSpan().IndexOfAnyExcept((byte)0) < 0);
        List<(long Block, BlockId? Id)> written = [.. blocks[true].Select(static one => (one.Block, (BlockId?)null))];
        bool isLog = FileNames.IsSegment(Path.GetFileName(file.Path), out _);
        foreach ((long Block, byte[] Content)[] some in blocks[false].Chunk(isLog ? BlocksAtOnce : OtherBlocksAtOnce))
        {
            BlockId[] ids = WriteBlocks([.. some.Select(static one => one.Content)]);
            written.AddRange(some.Zip(ids, static (one, id) => (one.Block, (BlockId?)id)));
        }

        Publish(file, written, () => RequireStored(failures == _failures ? [] : written.Select(static one => one.Id)));
    }

    /// <summary>Reads a block. Returns false if its record does not exist.</summary>
    /// <param name="id">The block.</param>
    /// <param name="following">Those that the caller will probably read next. They come along.</param>
    /// <param name="content">The block's bytes.</param>
    internal bool TryFetch(BlockId id, Func<IEnumerable<BlockId>> following, out byte[] content)
    {
        if (_cache.TryGet(id, out content))
        {
            return true;
        }

        BlockId[] wanted = [id, .. following().Where(next => !_cache.TryGet(next, out _))];
        IReadOnlyList<StoredRecord?> found = Ask(() => _store.ReadAll([.. wanted.Select(block => block.Name)]));
        for (int i = wanted.Length - 1; i >= 0; i--)
        {
            content = found[i] is { } record && record.Bytes.Length == BlockBytes ? record.Bytes.ToArray() : [];
            if (content.Length > 0)
            {
                _cache.Add(wanted[i], content);
            }
        }

        return content.Length > 0;
    }

    /// <summary>
    /// Deletes blocks that no file uses. Returns false if there are none, or if the store does not answer.
    /// </summary>
    internal bool DeleteSome()
    {
        const int MostRuns = 100;
        BlockRun[] runs;
        int atOnce;
        lock (Gate)
        {
            atOnce = _deletions.Sum(static run => run.Count) < ManyToDelete ? 1 : BlocksAtOnce + OtherBlocksAtOnce;
            runs = [.. _deletions.Take(atOnce == 1 ? 1 : MostRuns)];
        }

        try
        {
            foreach (string[] names in runs.SelectMany(NamesOf).Chunk(atOnce).TakeWhile(_ => !IsLost))
            {
                _store.DeleteAll(names);
            }
        }
        catch (IOException)
        {
            return false;
        }

        lock (Gate)
        {
            foreach (BlockRun run in runs)
            {
                _deletions.Dequeue();
                _garbage.Remove(run);
            }
        }

        return runs.Length > 0;
    }

    private static IEnumerable<string> NamesOf(BlockRun run)
    {
        for (long k = 0; k < run.Count; k++)
        {
            yield return (run.First with { Number = run.First.Number + k }).Name;
        }
    }

    // No head may be written meanwhile: a file that is half reopened lacks its newest bytes.
    private void BeginOwning()
    {
        foreach (RecordFile file in _files.Values)
        {
            file.Reopen();
        }

        int period = DeletesByItself ? CleaningMs : Timeout.Infinite;
        _cleaner = new Timer(_ => Clean(), null, period, period);
    }

    // Loads what the store contains.
    private HeadRecord Take() => Load(Ask(() => _store.Read(HeadName)));

    private HeadRecord Load(StoredRecord? record)
    {
        HeadRecord head = record is { } found ? HeadRecord.Decode(found.Bytes, this) : new HeadRecord();
        lock (Gate)
        {
            _epoch = head.Epoch + 1;
            _sequence = head.Sequence;
            _head = record;
            _files = new Dictionary<string, RecordFile>(head.Files);
            _garbage.Clear();
            _garbage.AddRange(head.Garbage);
            _garbage.AddRange(InDoubt(head));
        }

        return head;
    }

    private byte[] Claim()
    {
        lock (Gate)
        {
            _deletions.Clear();
            _garbage.ForEach(_deletions.Enqueue);
            _reservedEnd = ReservedBlocks;
            _sequence++;
            return Encode(_reservedEnd);
        }
    }

    // Blocks that the previous owner may have written without ever naming them.
    private static IEnumerable<BlockRun> InDoubt(HeadRecord head)
    {
        HashSet<BlockId> named = [.. head.Files.Values.SelectMany(file => file.Blocks)];
        long first = head.FirstInDoubt;
        for (long number = first; number <= head.ReservedEnd; number++)
        {
            if (number == head.ReservedEnd || named.Contains(new BlockId(head.Epoch, number)))
            {
                if (number > first)
                {
                    yield return new BlockRun(new BlockId(head.Epoch, first), number - first);
                }

                first = number + 1;
            }
        }
    }

    private BlockId[] WriteBlocks(byte[][] contents)
    {
        BlockId[] ids = [];
        Ask(() =>
        {
            // Never uses a name twice: an attempt that seemed to fail may have left records.
            Abandon(ids);
            ids = [.. contents.Select(_ => NextBlock())];
            try
            {
                _store.CreateAll([.. ids.Zip(contents, static (id, bytes) => (id.Name, (ReadOnlyMemory<byte>)bytes))]);
                return true;
            }
            catch (RecordConflictException e)
            {
                // Some drivers repeat an insert whose answer was lost, which then conflicts with itself.
                throw new IOException(e.Message, e);
            }
        });
        foreach ((BlockId id, byte[] content) in ids.Zip(contents))
        {
            _cache.Add(id, content);
        }

        return ids;
    }

    private void Abandon(BlockId[] ids)
    {
        lock (Gate)
        {
            foreach (BlockId id in ids)
            {
                _inDoubt.Remove(id.Number);
                _replaced.Add(new BlockRun(id, 1));
            }
        }
    }

    private BlockId NextBlock()
    {
        while (true)
        {
            lock (Gate)
            {
                if (_nextBlock < _reservedEnd)
                {
                    _inDoubt.Add(_nextBlock);
                    return new BlockId(_epoch, _nextBlock++);
                }

                _changed = true;
            }

            Publish(null, []);
        }
    }

    // Makes names, lengths and a file's new bytes durable, in one update of the head record.
    private void Publish(RecordFile? file, IReadOnlyList<(long Block, BlockId? Id)> written, Action? check = null)
    {
        lock (_publishing)
        {
            CheckOwned();
            byte[] image;
            long reservedEnd;
            int replaced;
            lock (Gate)
            {
                _changed |= file?.Commit(written, _replaced) ?? false;
                foreach ((_, BlockId? id) in written)
                {
                    _inDoubt.Remove(id?.Number ?? -1);
                }

                if (!_changed)
                {
                    return;
                }

                _changed = false;
                replaced = _replaced.Count;
                _sequence++;
                reservedEnd = _nextBlock + ReservedBlocks;
                image = Encode(reservedEnd);
            }

            Put(image, check);
            lock (Gate)
            {
                _reservedEnd = reservedEnd;
                _replaced[..replaced].ForEach(_deletions.Enqueue);
                _garbage.AddRange(_replaced[..replaced]);
                _replaced.RemoveRange(0, replaced);
            }
        }
    }

    private byte[] Encode(long reservedEnd) => new HeadRecord
    {
        Epoch = _epoch,
        Sequence = _sequence,
        Owner = _owner,
        FirstInDoubt = _inDoubt.Count > 0 ? _inDoubt.Min : _nextBlock,
        ReservedEnd = reservedEnd,
        Garbage = [.. _garbage, .. _replaced],
        Files = _files,
    }.Encode();

    private void Put(byte[] image, Action? check)
    {
        try
        {
            if (!TryPut(image, check))
            {
                throw WhyLost();
            }
        }
        catch (DiskException e)
        {
            throw _lost = e;
        }
    }

    // Returns false if the head is not as this owner left it. The check runs before each attempt.
    private bool TryPut(byte[] image, Action? check = null)
    {
        for (int attempts = 0; ;)
        {
            try
            {
                return Ask(() =>
                {
                    // An earlier attempt may have arrived. But only a confirmed write shows that a standby has it too.
                    StoredRecord? head = attempts++ == 0 ? _head : _store.Read(HeadName);
                    if (head is null && attempts > 1)
                    {
                        // The first insert may still be on its way, and a table without a unique key would take both.
                        return false;
                    }

                    if (!Holds(head, _head?.Bytes ?? default) && !Holds(head, image)
                        && !(Plants.Built && (Faults & WalFaults.NoFence) != 0))
                    {
                        return false;
                    }

                    check?.Invoke();
                    _head = new StoredRecord(image, _store.Write(HeadName, image, head?.Etag));
                    Written = new HeadWrite(_epoch, _sequence, Environment.TickCount64);
                    return true;
                });
            }
            catch (RecordConflictException)
            {
                // The next attempt finds out who has written it.
            }
        }
    }

    private static bool Holds(StoredRecord? record, ReadOnlyMemory<byte> bytes) =>
        record.GetValueOrDefault().Bytes.Span.SequenceEqual(bytes.Span);

    // A failure may have been a failover that lost the newest blocks. The head's etag would not show that.
    private void RequireStored(IEnumerable<BlockId?> blocks)
    {
        if (blocks.Any(block => block is { } id && _store.Read(id.Name) is null))
        {
            throw WhyLost();
        }
    }

    // Each new owner raises the epoch. Only two founders share one.
    private DiskException WhyLost() =>
        Ask(() => _store.Read(HeadName)) is { } found && HeadRecord.Decode(found.Bytes, this) is var head
        && (head.Epoch > _epoch || (head.Epoch == _epoch && head.Owner != _owner))
            ? new(DiskError.TakenOver, "write", HeadName, $"{head.Owner} has taken this replica over")
            : new(DiskError.RolledBack, "write", HeadName, "the record is older than this silo left it");

    private T Ask<T>(Func<T> question)
    {
        bool told = false;
        for (int pause = FirstPauseMs; ; pause = Math.Min(2 * pause, LongestPauseMs))
        {
            try
            {
                T answer = question();
                if (told)
                {
                    _availability(null);
                }

                return answer;
            }
            catch (RecordConflictException) when (told)
            {
                // A conflict shows that the store answers again.
                _availability(null);
                throw;
            }
            catch (IOException e) when (e is not DiskException)
            {
                if (!told)
                {
                    told = true;
                    Interlocked.Increment(ref _failures);
                    _availability(e);
                }

                if (_givenUp.Wait(pause))
                {
                    throw new DiskException(DiskError.Io, "reach", StoreName, e.Message);
                }
            }
        }
    }

    private void Forget(string path)
    {
        if (_files.Remove(path, out RecordFile? file))
        {
            _replaced.AddRange(file.Runs());
            _changed = true;
        }
    }

    private void Clean()
    {
        if (Interlocked.Exchange(ref _cleaning, 1) != 0)
        {
            return;
        }

        while (!_givenUp.IsSet && !IsLost && DeleteSome())
        {
        }

        Volatile.Write(ref _cleaning, 0);
    }
}
