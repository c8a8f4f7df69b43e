using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The watched paths, and who watches each. A million watches must not pause the silo. So there is no object for a
/// watch or for a path of normal length, and the hash table grows by one bucket at a time (Litwin, "Linear Hashing",
/// 1980). Each path has a block: its number, a word for each watcher, and its bytes. The word has the watcher's
/// kinds too, and the words are sorted by them. So a write never looks at watchers that wait for other events.
/// </summary>
internal sealed class WatchIndex
{
    // A longer block gets an array, because its cell could waste more than the limit on bytes counts.
    private const int MaxBytesInCell = 1024;

    // A watcher's word has its number above these bits.
    private const int KindBits = 4;
    private const int AllKinds = (1 << KindBits) - 1;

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

    /// <summary>How many of them watch recursively.</summary>
    public int CountRecursiveAt(WatchedPath path) => WordsOf(_records[path.Number]) is { IsEmpty: false } words
        ? words.Length - CountUpTo(words, (int)WatchKinds.PersistentRecursive - 1)
        : 0;

    /// <summary>Lists the watchers that have one of the kinds at a path: the connected ones, or the others.</summary>
    /// <returns>How many such watchers it has left out.</returns>
    public int List(WatchedPath path, WatchKinds kinds, List<Watcher> found, bool haveLeft = false)
    {
        found.Clear();
        int seen = 0;
        for (ReadOnlySpan<int> rest = WordsOf(_records[path.Number]); !rest.IsEmpty;)
        {
            int alike = CountUpTo(rest, rest[0] & AllKinds);
            foreach (int word in (rest[0] & (int)kinds) != 0 ? rest[..alike] : [])
            {
                seen++;
                if (_watchers[word >> KindBits] is { } watcher && watcher.HasLeft == haveLeft)
                {
                    found.Add(watcher);
                }
            }

            rest = rest[alike..];
        }

        return seen - found.Count;
    }

    /// <summary>The one-shot kinds that have fired for all watchers of a path, but are still in their words.</summary>
    public ref WatchKinds SpentAt(WatchedPath path) => ref _records[path.Number].Spent;

    /// <summary>What a session has set at a path, including what is <see cref="SpentAt">spent</see>.</summary>
    public WatchKinds KindsOf(Watcher watcher, WatchedPath path) => watcher.Paths.TryGetValue(path, out int position)
        ? (WatchKinds)(WordsOf(_records[path.Number])[position] & AllKinds)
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

        Span<int> words = WordsOf(record);
        position = MoveGap(path, words, position, (int)kinds);
        words[position] = (watcher.Number << KindBits) | (int)kinds;
    }

    /// <summary>Removes a watch. The path goes with its last one.</summary>
    public void Remove(Watcher watcher, WatchedPath path)
    {
        Invariant.Check(watcher.Paths.Remove(path, out int position));
        ref Record record = ref _records[path.Number];
        MoveGap(path, WordsOf(record), position, kinds: AllKinds + 1);
        record.Watchers--;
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

    // How many words have these kinds or lower ones.
    private static int CountUpTo(ReadOnlySpan<int> words, int kinds)
    {
        // Most paths have only one kind of watcher.
        int low = (words[^1] & AllKinds) <= kinds ? words.Length : 0;
        for (int high = words.Length; low < high;)
        {
            int middle = (low + high) / 2;
            (low, high) = (words[middle] & AllKinds) <= kinds ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    // Moves a free position to where these kinds belong, and returns it. One word moves for each other kind on the way.
    private int MoveGap(WatchedPath path, Span<int> words, int gap, int kinds)
    {
        while (true)
        {
            int before = gap > 0 ? words[gap - 1] & AllKinds : kinds;
            int after = gap + 1 < words.Length ? words[gap + 1] & AllKinds : kinds;
            if (before <= kinds && kinds <= after)
            {
                return gap;
            }

            int next = before > kinds
                ? CountUpTo(words[..gap], before - 1)
                : gap + CountUpTo(words[(gap + 1)..], after);
            words[gap] = words[next];
            _watchers[words[gap] >> KindBits]!.Paths[path] = gap;
            gap = next;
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
        public WatchKinds Spent;

        public readonly int PathStart => sizeof(int) * (1 + Capacity);

        public readonly int BlockBytes => PathStart + Length;

        public readonly bool IsLong => BlockBytes > MaxBytesInCell;
    }
}
