using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The watched paths, and who watches each. A million watches must not pause the silo. So there is no object for a
/// watch or for a path of normal length, and the hash table grows by one bucket at a time (Litwin, "Linear Hashing",
/// 1980). Each path has a block: its number, a word for each watcher, and its bytes. One write may pass a million
/// watchers that wait for other events, so the word has their kinds too.
/// </summary>
internal sealed class WatchIndex
{
    // A longer block gets an array, because its cell could waste more than the limit on bytes counts.
    private const int MaxBytesInCell = 1024;

    // A watcher's word has its number above these bits.
    private const int KindBits = 4;

    private readonly CellArena _cells = new();
    private readonly Numbered<byte[]> _longBlocks = new();
    private readonly Numbered<Watcher> _watchers = new();

    // There are as many buckets as records. Record 0 stands for none.
    private readonly PieceList<Record> _records = new();
    private readonly PieceList<int> _buckets = new();
    private int _firstFree;

    public WatchIndex()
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

    /// <summary>Fills a list with the connected watchers that have one of the kinds at a path.</summary>
    public void List(WatchedPath path, WatchKinds kinds, List<Watcher> found)
    {
        found.Clear();
        foreach (int word in WordsOf(_records[path.Number]))
        {
            if ((word & (int)kinds) != 0 && _watchers[word >> KindBits] is { HasLeft: false } watcher)
            {
                found.Add(watcher);
            }
        }
    }

    /// <summary>What a session has set at a path.</summary>
    public WatchKinds KindsOf(Watcher watcher, WatchedPath path) => watcher.Paths.TryGetValue(path, out int position)
        ? (WatchKinds)(WordsOf(_records[path.Number])[position] & ((1 << KindBits) - 1))
        : WatchKinds.None;

    /// <summary>Adds a session's watch at a path, or replaces its kinds.</summary>
    public void Set(Watcher watcher, WatchedPath path, WatchKinds kinds)
    {
        if (watcher.Paths.Count == 0)
        {
            watcher.Number = _watchers.Add(watcher);
        }

        ref Record record = ref _records[path.Number];
        ref int position = ref CollectionsMarshal.GetValueRefOrAddDefault(watcher.Paths, path, out bool isKnown);
        if (!isKnown)
        {
            if (record.Watchers == record.Capacity)
            {
                Resize(path.Number, 2 * record.Capacity);
            }

            position = record.Watchers++;
        }

        WordsOf(record)[position] = (watcher.Number << KindBits) | (int)kinds;
    }

    /// <summary>Removes a watch. The path goes with its last one.</summary>
    public void Remove(Watcher watcher, WatchedPath path)
    {
        Invariant.Check(watcher.Paths.Remove(path, out int position));
        ref Record record = ref _records[path.Number];
        Span<int> words = WordsOf(record);
        if (position < --record.Watchers)
        {
            words[position] = words[^1];
            _watchers[words[^1] >> KindBits]!.Paths[path] = position;
        }

        if (watcher.Paths.Count == 0)
        {
            _watchers.Remove(watcher.Number);
        }

        if (record.Watchers == 0)
        {
            Remove(path.Number);
        }
        else if (Sparse.Is(record.Watchers, record.Capacity))
        {
            Resize(path.Number, record.Capacity / 2);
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
        record = new Record { Hash = hash, Length = path.Length, Capacity = 1 };
        TakeBlock(number);
        path.CopyTo(BytesOf(record));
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
        ReturnBlock(record);
        record = new Record { Next = _firstFree };
        _firstFree = number;
        Count--;
    }

    private void Resize(int number, int capacity)
    {
        ref Record record = ref _records[number];
        Record old = record;
        record.Capacity = capacity;
        TakeBlock(number);
        WordsOf(old).CopyTo(WordsOf(record));
        BytesOf(old).CopyTo(BytesOf(record));
        ReturnBlock(old);
    }

    private void TakeBlock(int number)
    {
        ref Record record = ref _records[number];
        record.Address = record.IsLong ? _longBlocks.Add(new byte[record.BlockBytes]) : _cells.Take(record.BlockBytes);
        MemoryMarshal.Write(BlockOf(record), number);
    }

    private void ReturnBlock(in Record record)
    {
        if (record.IsLong)
        {
            _longBlocks.Remove((int)record.Address);
        }
        else if (_cells.Return(record.Address, record.BlockBytes))
        {
            _records[MemoryMarshal.Read<int>(_cells[record.Address])].Address = record.Address;
        }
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

    private Span<byte> BlockOf(in Record record) =>
        record.IsLong ? _longBlocks[(int)record.Address] : _cells[record.Address];

    private Span<byte> BytesOf(in Record record) => BlockOf(record).Slice(record.PathStart, record.Length);

    private Span<int> WordsOf(in Record record) =>
        record.Watchers == 0 ? [] : MemoryMarshal.Cast<byte, int>(BlockOf(record)).Slice(1, record.Watchers);

    private struct Record
    {
        // The block's cell, or the number of its array.
        public long Address;
        public int Length;
        public int Hash;

        // The next record of the bucket, or the next free one.
        public int Next;

        // The words in use, and all of them.
        public int Watchers;
        public int Capacity;

        public readonly int PathStart => sizeof(int) * (1 + Capacity);

        public readonly int BlockBytes => PathStart + Length;

        public readonly bool IsLong => BlockBytes > MaxBytesInCell;
    }
}
