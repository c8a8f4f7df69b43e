using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The watched paths, and who watches each. A million watches must not pause the silo. So there is no object for a
/// watch or for a path of normal length, and the hash table grows by one bucket at a time (Litwin, "Linear Hashing",
/// 1980). The watchers of a path form a list, whose links are in <see cref="Watcher.Paths"/>.
/// </summary>
internal sealed class WatchedPaths
{
    // A longer path gets an array, because its cell could waste more than the limit on bytes counts.
    private const int MaxBytesInCell = 1024 - sizeof(int);

    private readonly CellArena _cells = new();
    private readonly Numbered<byte[]> _longPaths = new();
    private readonly Numbered<Watcher> _watchers = new();

    // There are as many buckets as records. Record 0 stands for none.
    private readonly PieceList<Record> _records = new();
    private readonly PieceList<int> _buckets = new();
    private int _firstFree;

    public WatchedPaths()
    {
        _records.Add(default);
        _buckets.Add(0);
    }

    /// <summary>The number of paths.</summary>
    public int Count { get; private set; }

    /// <summary>A path's bytes. They are valid until the next change.</summary>
    public ReadOnlySpan<byte> this[WatchedPath path] => BytesOf(_records[path.Number]);

    /// <summary>Returns null if nobody watches the path.</summary>
    public WatchedPath? Find(ReadOnlySpan<byte> path) => Find(path, BytesComparer.Instance.GetHashCode(path));

    /// <summary>Finds or adds a path. The caller must give a new one a watcher.</summary>
    public WatchedPath Intern(ReadOnlySpan<byte> path)
    {
        int hash = BytesComparer.Instance.GetHashCode(path);
        return Find(path, hash) ?? Add(path, hash);
    }

    /// <summary>The number of a path's watchers. A removed path has none, until the next path is added.</summary>
    public int CountAt(WatchedPath path) => _records[path.Number].Watchers;

    /// <summary>Fills a list with the connected watchers that have one of the kinds at a path, oldest first.</summary>
    public void List(WatchedPath path, WatchKinds kinds, List<Watcher> found)
    {
        found.Clear();
        for (Watcher? watcher = _watchers[_records[path.Number].Newest]; watcher is not null;)
        {
            Watch watch = watcher.At(path);
            if (!watcher.HasLeft && (watch.Kinds & kinds) != 0)
            {
                found.Add(watcher);
            }

            watcher = _watchers[watch.Older];
        }

        found.Reverse();
    }

    /// <summary>Finds or adds a session's watch at a path. A new one has no kinds yet.</summary>
    public ref Watch Join(Watcher watcher, WatchedPath path)
    {
        if (watcher.Paths.Count == 0)
        {
            watcher.Number = _watchers.Add(watcher);
        }

        ref Watch watch = ref CollectionsMarshal.GetValueRefOrAddDefault(watcher.Paths, path, out bool isKnown);
        if (!isKnown)
        {
            ref Record record = ref _records[path.Number];
            _watchers[record.Newest]?.At(path).Newer = watcher.Number;
            (watch.Older, record.Newest) = (record.Newest, watcher.Number);
            record.Watchers++;
        }

        return ref watch;
    }

    /// <summary>Removes a watch. The path goes with its last one.</summary>
    public void Leave(Watcher watcher, WatchedPath path)
    {
        Invariant.Check(watcher.Paths.Remove(path, out Watch watch));
        ref Record record = ref _records[path.Number];
        ref int link = ref _watchers[watch.Newer] is { } newer ? ref newer.At(path).Older : ref record.Newest;
        link = watch.Older;
        _watchers[watch.Older]?.At(path).Newer = watch.Newer;
        if (watcher.Paths.Count == 0)
        {
            _watchers.Remove(watcher.Number);
        }

        if (--record.Watchers == 0)
        {
            Remove(path.Number);
        }
    }

    private WatchedPath? Find(ReadOnlySpan<byte> path, int hash)
    {
        for (int number = BucketOf(hash); number != 0;)
        {
            ref Record record = ref _records[number];
            if (record.Hash == hash && path.SequenceEqual(BytesOf(record)))
            {
                return new WatchedPath(number);
            }

            number = record.Next;
        }

        return null;
    }

    private WatchedPath Add(ReadOnlySpan<byte> path, int hash)
    {
        int number = _firstFree != 0 ? _firstFree : Grow();
        ref Record record = ref _records[number];
        _firstFree = record.Next;
        record = new Record { Hash = hash, Length = path.Length };
        if (path.Length > MaxBytesInCell)
        {
            record.Address = _longPaths.Add(path.ToArray());
        }
        else
        {
            record.Address = _cells.Take(sizeof(int) + path.Length);
            MemoryMarshal.Write(_cells[record.Address], number);
            path.CopyTo(_cells[record.Address][sizeof(int)..]);
        }

        PutIntoBucket(number);
        Count++;
        return new WatchedPath(number);
    }

    private void Remove(int number)
    {
        ref Record record = ref _records[number];
        ref int link = ref BucketOf(record.Hash);
        while (link != number)
        {
            link = ref _records[link].Next;
        }

        link = record.Next;
        if (record.Length > MaxBytesInCell)
        {
            _longPaths.Remove((int)record.Address);
        }
        else if (_cells.Return(record.Address, sizeof(int) + record.Length))
        {
            _records[MemoryMarshal.Read<int>(_cells[record.Address])].Address = record.Address;
        }

        record = new Record { Next = _firstFree };
        _firstFree = number;
        Count--;
    }

    // Adds a record and a bucket, and returns their number. The bucket takes its paths from one older bucket.
    private int Grow()
    {
        int added = _records.Count;
        _records.Add(default);
        _buckets.Add(0);
        ref int split = ref _buckets[WithoutTopBit(added)];
        (int number, split) = (split, 0);
        while (number != 0)
        {
            int next = _records[number].Next;
            PutIntoBucket(number);
            number = next;
        }

        return added;
    }

    private void PutIntoBucket(int number)
    {
        ref Record record = ref _records[number];
        ref int first = ref BucketOf(record.Hash);
        (record.Next, first) = (first, number);
    }

    private ref int BucketOf(int hash)
    {
        int bucket = hash & ((int)BitOperations.RoundUpToPowerOf2((uint)_buckets.Count) - 1);
        return ref _buckets[bucket < _buckets.Count ? bucket : WithoutTopBit(bucket)];
    }

    private static int WithoutTopBit(int bucket) => bucket - (1 << BitOperations.Log2((uint)bucket));

    private ReadOnlySpan<byte> BytesOf(in Record record) => record.Length > MaxBytesInCell
        ? _longPaths[(int)record.Address]
        : _cells[record.Address].Slice(sizeof(int), record.Length);

    private struct Record
    {
        // The path's cell, or the number of its array.
        public long Address;
        public int Length;
        public int Hash;

        // The next record of the bucket, or the next free one.
        public int Next;

        // The number of the watcher that came last.
        public int Newest;
        public int Watchers;
    }
}
