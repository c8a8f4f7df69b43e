namespace Orleans.Coord.Wal;

/// <summary>
/// A disk in a store of records, for a replica whose machine need not keep anything. Each sync updates one head record,
/// guarded by its etag. That is the fence: a new owner rewrites the head under a higher epoch, and then no sync of an
/// earlier owner can succeed. Blocks are written before the head names them, and not changed until it has stopped
/// naming them. While the store does not answer, callers wait, as with a slow disk.
/// </summary>
/// <remarks>
/// It writes only the second format (<see cref="PackedRecord"/>). Nothing is copied: files of the first format stay
/// until the log has outgrown them, and their records are then deleted.
/// </remarks>
public sealed class RecordDisk : IDisk, IDisposable
{
    internal const string HeadName = "head";

    /// <summary>What an error of the store itself has in place of a file's path.</summary>
    internal const string StoreName = "the record store";

    private const int CleaningMs = 1000;

    // Blocks that are written at once. A database has a limited number of connections for all replicas.
    private const int BlocksAtOnce = 8;

    // No client waits for a snapshot, but all wait for the log, which shares the database with it.
    private const int OtherBlocksAtOnce = 4;

    // Up to this backlog, records of the first format are deleted one by one, so that the log is not delayed.
    private const int ManyToDelete = 256;

    // A reader of 0.6.0 fails if the record to which it was sent is gone. So that stays for some rounds of cleaning.
    private const int RoundsBeforeDeletion = 10;

    private readonly IRecordStore _store;
    private readonly Action<Exception?> _availability;
    private readonly BlockCache _cache = new();

    // Held while a head record is on its way: only one at a time.
    private readonly Lock _publishing = new();
    private readonly ManualResetEventSlim _givenUp = new();

    // Blocks that files have given up, and that the head in the store may still name.
    private readonly List<BlockId> _replaced = [];

    // The records that the head has left, each with the round of cleaning in which it did.
    private readonly Queue<(string Name, long Round)> _leftPlaces = [];
    private long _round;
    private long _movedAtSequence;
    private BlockPool _pool = new(new(), epoch: 1);
    private Dictionary<string, RecordFile> _files = [];
    private string _owner;
    private Timer? _cleaner;
    private StoredRecord? _head;
    private long _epoch;
    private long _sequence;
    private bool _changed;
    private int _cleaning;
    private int _failures;
    private volatile DiskException? _lost;

    /// <summary>A disk in a store. Nobody owns it until <see cref="TryLock"/>.</summary>
    /// <param name="store">The replica's records.</param>
    /// <param name="owner">The name of the future owner, for the message that the previous owner gets.</param>
    /// <param name="availability">Called with the reason of each failed call, and with null when the store answers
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

    /// <summary>Size of a block in a file of the first format. The blocks of newer files have half of it.</summary>
    internal int BlockBytes { get; init; } = 64 << 10;

    /// <summary>
    /// A file with more than this to sync seals its blocks. Less than this goes into the head record, which each sync
    /// writes anyway.
    /// </summary>
    internal int MaxPatchBytes { get; init; } = 16 << 10;

    /// <summary>
    /// After so many writes the head moves, and its old record is deleted. Null for a store that need not delete.
    /// </summary>
    internal int? WritesPerPlace { get; init; }

    /// <summary>
    /// If the last write of the head is older, another one comes before any block is written. This process may have
    /// stood still during a fail-over that a pooler has hidden. Null for no limit.
    /// </summary>
    internal int? HeadTrustedMs { get; init; }

    /// <summary>The first wait before the store is asked again.</summary>
    internal int FirstPauseMs { get; init; } = 20;

    /// <summary>The longest such wait.</summary>
    internal int LongestPauseMs { get; init; } = 1000;

    /// <summary>Whether <see cref="DeleteSome"/> runs in the background. Tests call it themselves.</summary>
    internal bool DeletesByItself { get; init; } = true;

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults { get; init; }

    /// <summary>The newest head that the store has confirmed to this owner; null before the first.</summary>
    internal HeadWrite? Written { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Whether it has any file, in whichever folder.</summary>
    internal bool HasFiles
    {
        get
        {
            lock (Gate)
            {
                return _files.Count > 0;
            }
        }
    }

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
        path = Stored(path);
        lock (Gate)
        {
            var file = new RecordFile(this, path, hasSmallBlocks: true);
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
            return _files.TryGetValue(Stored(path), out RecordFile? file)
                ? file
                : throw new DiskException(DiskError.NotFound, "open", path, "there is no such file");
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        string folder = Stored(directory).TrimEnd('/') + '/';
        lock (Gate)
        {
            return [.. _files.Keys.Where(path => path.StartsWith(folder, StringComparison.Ordinal))
                .Select(path => path[folder.Length..]).Where(static name => !name.Contains('/'))];
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        CheckOwned();
        (from, to) = (Stored(from), Stored(to));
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
            Forget(Stored(path));
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path) => Publish();

    /// <inheritdoc/>
    public long FreeBytes(string directory) => long.MaxValue / 2;

    /// <summary>
    /// Takes over the disk from its current owner. Only the code that decides about the replica may call this. Returns
    /// null if somebody else took it over at the same moment. A disk that is owned already stays so, until whoever has
    /// claimed it disposes it.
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
    /// <param name="above">What the new head must exceed, if the store has gone back.</param>
    internal bool TryClaim(StoredRecord? watched, (long Epoch, long Sequence) above = default)
    {
        Load(watched, above);
        if (!TryPut(Claim()))
        {
            return false;
        }

        BeginOwning();
        return true;
    }

    /// <summary>Makes a file of the present head readable, without a claim. The file must never change.</summary>
    internal void Look(string path)
    {
        Take();
        _files.GetValueOrDefault(Stored(path))?.Reopen();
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

            Publish();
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
            if (!Holds(Ask(ReadHead), _head!.Value.Bytes))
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
        List<SealedBlock> written = [];
        foreach ((long, byte[])[] some in blocks[false].Chunk(file.IsLog ? BlocksAtOnce : OtherBlocksAtOnce))
        {
            written.AddRange(WriteBlocks(some));
        }

        Publish(
            () =>
            {
                written.ForEach(one => _pool.Named(one.Id, one.Etag));
                return file.Commit(
                    [
                        .. blocks[true].Select(static one => (one.Block, (BlockId?)null)),
                        .. written.Select(static one => (one.Block, (BlockId?)one.Id)),
                    ],
                    _replaced);
            },
            () => RequireStored(failures == _failures ? [] : written));
    }

    /// <summary>Reads a block; null if its record does not exist, or holds something else.</summary>
    /// <param name="id">The block.</param>
    /// <param name="following">Those that the caller will probably read next. They come along.</param>
    /// <param name="bytes">The size of each.</param>
    internal byte[]? Fetch(BlockId id, Func<IEnumerable<BlockId>> following, int bytes)
    {
        if (_cache.TryGet(id, out byte[] cached))
        {
            return cached;
        }

        BlockId[] wanted = [id, .. following().Where(next => !_cache.TryGet(next, out _))];
        IReadOnlyList<StoredRecord?> found = Ask(() => _store.ReadAll([.. wanted.Select(block => block.Name)]));
        byte[]? content = null;
        for (int i = wanted.Length - 1; i >= 0; i--)
        {
            content = ContentOf(wanted[i], found[i]) is { } read && read.Length == bytes ? read : null;
            if (content is not null)
            {
                _cache.Add(wanted[i], content);
            }
        }

        return content;
    }

    /// <summary>
    /// Makes some unused records ready to be written over, or deletes some of the first format. Returns false if there
    /// are none, or if the store does not answer.
    /// </summary>
    internal bool DeleteSome()
    {
        try
        {
            return ReadUnused() || Visit(
                () => _pool.TakeToDelete(_pool.ToDelete < ManyToDelete ? 1 : BlocksAtOnce),
                ids =>
                {
                    _store.DeleteAll([.. ids.Select(static id => id.Name)]);
                    return new string?[ids.Length];
                });
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>One round of cleaning: deletes the records that the head has left some rounds ago.</summary>
    internal void DeleteLeftPlaces()
    {
        List<string> names = [];
        lock (Gate)
        {
            _round++;
            while (_leftPlaces.TryPeek(out var place) && place.Round + RoundsBeforeDeletion <= _round)
            {
                names.Add(_leftPlaces.Dequeue().Name);
            }
        }

        try
        {
            // If the store has gone back, the first record may lead to them again.
            if (names.Count > 0 && Written is { } written && ReadHead() is { } found
                && HeadRecord.Peek(found.Bytes) is var head && head.Epoch == _epoch
                && head.Sequence >= written.Sequence)
            {
                _store.DeleteAll(names);
            }
        }
        catch (IOException)
        {
            names.ForEach(Left);
        }
    }

    private void Left(string place)
    {
        lock (Gate)
        {
            if (WritesPerPlace is not null)
            {
                _leftPlaces.Enqueue((place, _round));
            }
        }
    }

    private bool ReadUnused() => Visit(
        () => _pool.TakeUnread(BlocksAtOnce),
        ids => [.. ids.Zip(
            _store.ReadAll([.. ids.Select(static id => id.Name)]),
            (id, record) => ContentOf(id, record) is null ? null : record?.Etag)]);

    // Takes unused records out of the pool, and gives them back with the etags that the store has for them afterwards.
    private bool Visit(Func<BlockId[]> take, Func<BlockId[], string?[]> etagsOf)
    {
        BlockId[] ids;
        lock (Gate)
        {
            ids = take();
        }

        try
        {
            string?[] etags = ids.Length == 0 ? [] : etagsOf(ids);
            lock (Gate)
            {
                ids.Zip(etags).ToList().ForEach(one => _pool.Found(one.First, one.Second));
            }
        }
        catch (IOException)
        {
            Release(ids);
            throw;
        }

        return ids.Length > 0;
    }

    // What a later owner has written is not there for this one. So a deposed owner never writes over it.
    private byte[]? ContentOf(BlockId id, StoredRecord? record) =>
        record is not { } found ? null
        : !_pool.IsPacked(id) ? found.Bytes.ToArray()
        : PackedRecord.Unpack(found.Bytes.Span) is var (epoch, content) && epoch <= _epoch ? content
        : null;

    private void BeginOwning()
    {
        foreach (RecordFile file in _files.Values)
        {
            file.Reopen();
        }

        // The former owner's last segment is never written again, so its newest bytes would stay in the head.
        foreach (RecordFile file in _files.Values.ToArray())
        {
            file.ReleaseWriters();
        }

        int period = DeletesByItself ? CleaningMs : Timeout.Infinite;
        _cleaner = new Timer(_ => Clean(), null, period, period);
    }

    // Loads what the store contains.
    private HeadRecord Take() => Load(Ask(ReadHead));

    private HeadRecord Load(StoredRecord? record, (long Epoch, long Sequence) above = default)
    {
        HeadRecord head = record is { } found ? HeadRecord.Decode(found.Bytes, this) : new HeadRecord();
        lock (Gate)
        {
            _epoch = Math.Max(head.Epoch, above.Epoch) + 1;
            _sequence = _movedAtSequence = Math.Max(head.Sequence, above.Sequence);
            _head = record;
            _files = FilesOf(head);
            _pool = new BlockPool(head, _epoch);
        }

        return head;
    }

    // Silos on Windows and on Linux share one log, so a name must not depend on the silo that has made it.
    private static string Stored(string path) => path.Replace('\\', '/');

    // Releases up to 0.5.0 stored Windows' separator. If a silo on Linux has files here too, those have the log.
    private static Dictionary<string, RecordFile> FilesOf(HeadRecord head) =>
        head.Files.Keys.All(static path => path.Contains('\\'))
            ? head.Files.ToDictionary(static file => Stored(file.Key), static file => file.Value)
            : new(head.Files);

    private byte[] Claim()
    {
        lock (Gate)
        {
            _pool.Reserved(_pool.WantedEnd);
            _sequence++;
            return Encode(_pool.WantedEnd);
        }
    }

    private SealedBlock[] WriteBlocks((long Block, byte[] Content)[] blocks)
    {
        byte[][] records = [.. blocks.Select(one => PackedRecord.Pack(_epoch, one.Content))];
        int attempts = 0;
        SealedBlock[] written = Ask(() =>
        {
            if (attempts++ > 0 || Environment.TickCount64 - Written?.AtMs > HeadTrustedMs)
            {
                // This silo may be deposed. Or the store has gone back to a head that still needs the unused records.
                Touch();
            }

            List<(BlockId Id, string? Etag)> taken = [];
            try
            {
                taken.AddRange(blocks.Select(_ => NextBlock()));
                IReadOnlyList<string> etags = _store.WriteAll(
                    [.. taken.Select((one, i) => (one.Id.Name, (ReadOnlyMemory<byte>)records[i], one.Etag))]);
                return blocks.Select((one, i) => new SealedBlock(one.Block, taken[i].Id, etags[i])).ToArray();
            }
            catch (Exception e) when (e is IOException or RecordConflictException)
            {
                // The next attempt takes other records, because this one may still arrive. A conflict comes from a
                // deposed owner, or from a driver that repeats a write whose answer was lost.
                Release(taken.Select(static one => one.Id));
                throw e as IOException ?? new IOException(e.Message, e);
            }
        });
        foreach ((SealedBlock one, (_, byte[] content)) in written.Zip(blocks))
        {
            _cache.Add(one.Id, content);
        }

        return written;
    }

    private void Release(IEnumerable<BlockId> ids)
    {
        lock (Gate)
        {
            _pool.Release(ids);
        }
    }

    private (BlockId Id, string? Etag) NextBlock()
    {
        while (true)
        {
            bool shouldRead;
            lock (Gate)
            {
                shouldRead = _pool.ShouldRead;
                if (!shouldRead && _pool.TryTake() is { } taken)
                {
                    return taken;
                }
            }

            if (shouldRead)
            {
                ReadUnused();
            }
            else
            {
                Touch();
            }
        }
    }

    // Makes names, lengths and a file's new bytes durable, in one update of the head record.
    private void Publish(Func<bool>? commit = null, Action? check = null)
    {
        lock (_publishing)
        {
            CheckOwned();
            byte[] image;
            long reservedEnd;
            int replaced;
            lock (Gate)
            {
                _changed |= commit?.Invoke() ?? false;
                if (!_changed)
                {
                    return;
                }

                _changed = false;
                replaced = _replaced.Count;
                _sequence++;
                reservedEnd = _pool.WantedEnd;
                image = Encode(reservedEnd);
            }

            Put(image, check);
            lock (Gate)
            {
                _pool.Reserved(reservedEnd);
                _pool.Release(_replaced[..replaced]);
                _replaced.RemoveRange(0, replaced);
            }
        }
    }

    private byte[] Encode(long reservedEnd) => new HeadRecord
    {
        Epoch = _epoch,
        Sequence = _sequence,
        Owner = _owner,
        PackedSince = _pool.PackedSince,
        FirstInDoubt = _pool.FirstInDoubt,
        ReservedEnd = reservedEnd,
        Garbage = BlockRun.Of(_pool.Unused.Concat(_replaced)),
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
                    StoredRecord? head = attempts++ == 0 ? _head : ReadHead();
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
                    bool moves = _sequence - _movedAtSequence >= WritesPerPlace;

                    // A move that fails is not repeated, because it takes four calls where a write takes one.
                    _movedAtSequence = moves ? _sequence : _movedAtSequence;
                    _head = MovingHead.Write(_store, image, head, moves, Left);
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

    private StoredRecord? ReadHead() => MovingHead.Read(_store);

    private static bool Holds(StoredRecord? record, ReadOnlyMemory<byte> bytes) =>
        record.GetValueOrDefault().Bytes.Span.SequenceEqual(bytes.Span);

    // A failure may have been a failover that lost the newest blocks. The head's etag would not show that.
    private void RequireStored(List<SealedBlock> blocks)
    {
        if (blocks.Exists(block => _store.Read(block.Id.Name)?.Etag != block.Etag))
        {
            throw WhyLost();
        }
    }

    // Each new owner raises the epoch. Only two founders share one.
    private DiskException WhyLost() =>
        Ask(ReadHead) is { } found && HeadRecord.Decode(found.Bytes, this) is var head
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
                told = true;
                Interlocked.Increment(ref _failures);
                _availability(e);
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
            file.IsDeleted = true;
            _replaced.AddRange(file.Blocks);
            _changed = true;
        }
    }

    private void Clean()
    {
        if (Interlocked.Exchange(ref _cleaning, 1) != 0)
        {
            return;
        }

        DeleteLeftPlaces();
        while (!_givenUp.IsSet && !IsLost && DeleteSome())
        {
        }

        Volatile.Write(ref _cleaning, 0);
    }

    private readonly record struct SealedBlock(long Block, BlockId Id, string Etag);
}
