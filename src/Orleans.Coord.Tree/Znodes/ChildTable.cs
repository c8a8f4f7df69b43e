using System.Numerics;

namespace Orleans.Coord.Tree;

/// <summary>
/// The children of one znode, and sums over all that is below it. A table of up to <see cref="ChildBucket.MaxCount"/>
/// children is one bucket, its own. A larger one has many buckets. The first bits of a child's hash choose the bucket,
/// and a full bucket is split. So no step ever moves many children, however large the table is (extendible hashing;
/// Fagin, Nievergelt, Pippenger, Strong 1979). The hash is no secret, so a client can choose names that all belong into
/// one bucket. If there are too many buckets for the number of children, a full bucket is not split, and overflows
/// into a search tree. The same happens once the last entries have moved many children, because a client can prepare
/// thousands of full buckets. Lists are in the table's order, which depends on names and on the table's
/// history, never on the process: clients are promised no order (ZooKeeper promises none).
/// </summary>
/// <param name="store">Where the znodes are.</param>
/// <param name="owner">The slot of the znode whose children they are.</param>
/// <param name="above">The table that this znode is in; null for the root.</param>
/// <param name="pathHash">The hash of its path.</param>
internal sealed class ChildTable(ZnodeStore store, int owner, ChildTable? above, ulong pathHash) : ChildBucket
{
    // Evenly distributed names never need one bucket for every 16 children.
    private const int ChildrenPerBucket = 16;

    // Moving a child of an overflow may compare its name with a dozen others, if a client has chosen equal hashes.
    private const int MovesPerOverflowed = 8;
    private const int MovesPerLongName = 64;

    // A step is small if it can put at most so many children into an overflow.
    private const int FewMoved = 32;

    // A table shrinks in one step, and a client can make all its children overflow then.
    private const int MostRebuilt = 25_000;
    private const byte MaxDepth = CoordLimits.MaxPathNames - 1;

    // Its length is a power of two. A bucket that was split less often than others occupies several slots in a row.
    private ChildBucket[]? _buckets;

    // The child that a path has led through last; −1 for none.
    private int _entered = -1;

    // The table that a walk has reached from here last. It is still in the tree as long as it has children.
    private ChildTable? _next;
    private bool _isUntidy;

    /// <summary>The table that the owner is in; null for the root.</summary>
    public ChildTable? Above { get; } = above;

    /// <summary>The slot of the znode whose children they are.</summary>
    public int Owner { get; } = owner;

    /// <summary>The hash of its path.</summary>
    public ulong PathHash { get; } = pathHash;

    /// <summary>Bytes of its path, without the root's slash.</summary>
    public int PathLength { get; } = above is null ? 0 : above.PathLength + 1 + store.NameOf(owner).Length;

    /// <summary>Names in its path. Folders from before the limits count as the deepest possible one.</summary>
    public byte Depth { get; } = (byte)(above is null ? 0 : Math.Min(above.Depth + 1, MaxDepth));

    public ChildNames Names => new(store, PathHash);

    /// <summary>Deleted children, for lists that are still being read while entries are applied.</summary>
    public DepartedChildren? Departed { get; set; }

    /// <summary>Number of children.</summary>
    public int Count { get; private set; }

    /// <summary>Whether a child has had a name above 255 bytes. Then even a short list may be large.</summary>
    public bool HasLongNames { get; set; }

    /// <summary>Its place in <see cref="RecentFolders"/>, if it is there.</summary>
    public ushort RecentPlace { get; set; }

    /// <summary>Number of znodes below: children, their children, and so on.</summary>
    public int Below { get; set; }

    /// <summary>Bytes of data of all znodes below.</summary>
    public long BytesBelow { get; set; }

    /// <summary>
    /// Bytes of the paths of all znodes below. It may wrap around if there are far more than one write can remove.
    /// </summary>
    public uint PathBytesBelow { get; set; }

    /// <summary>The same for the names in these paths.</summary>
    public uint NamesBelow { get; set; }

    /// <summary>Places for buckets; 1 if the table is its own.</summary>
    public int Places => _buckets is null ? 1 : _buckets.Length;

    private bool HasTooManyBuckets => _buckets is not null && Count < _buckets.Length
        && Count <= (HasLongNames ? ZnodeStore.MaxMoved / MovesPerLongName : MostRebuilt);

    /// <summary>The bucket at a place; the same one may be at several in a row.</summary>
    public ChildBucket this[int place] => _buckets is null ? this : _buckets[place];

    /// <summary>Finds a child by its name; −1 if there is none.</summary>
    public int Find(ReadOnlySpan<byte> name)
    {
        ChildNames names = Names;
        ulong hash = names.HashOf(name);
        return BucketOf(hash).Look(name, hash, names);
    }

    /// <summary>
    /// Finds a child that a path leads through; −1 if there is none. A client can make a search slow at every level of
    /// a deep path. But the next path through this table mostly has the same child, and needs no search.
    /// </summary>
    public int Enter(ReadOnlySpan<byte> name)
    {
        if (_entered >= 0 && store.IsNamed(_entered, name))
        {
            return _entered;
        }

        int slot = Find(name);
        _entered = slot < 0 ? _entered : slot;
        return slot;
    }

    /// <summary>
    /// Finds the table of a child's children; null if there is none. With the remembered table, the processor can go on
    /// to the next folder while it still waits for this child's record.
    /// </summary>
    public ChildTable? Descend(ReadOnlySpan<byte> name) =>
        _next is { Count: > 0 } next && store.IsNamed(next.Owner, name) ? next
        : Enter(name) is >= 0 and int slot ? _next = store.TableBelow(slot)
        : null;

    /// <summary>Makes space for a number of children at once.</summary>
    public void Reserve(int count)
    {
        const int Filled = MaxCount * 2 / 3;
        if (count <= MaxCount)
        {
            MakeRoom(count);
        }
        else if (Count == 0)
        {
            _buckets = new ChildBucket[BitOperations.RoundUpToPowerOf2((uint)(count / Filled) + 1)];
            for (int i = 0; i < _buckets.Length; i++)
            {
                _buckets[i] = new ChildBucket();
                _buckets[i].MakeRoom(count / _buckets.Length);
            }
        }
    }

    /// <summary>Adds a child, which must not exist yet.</summary>
    public void Add(int slot) => Add(slot, Names.HashOf(slot));

    /// <summary>Adds a child, which must not exist yet.</summary>
    /// <param name="slot">The child.</param>
    /// <param name="hash">The hash of its path.</param>
    public void Add(int slot, ulong hash)
    {
        if (HasLongNames)
        {
            store.LargeBodyOf(slot)?.PathHash = hash;
        }

        ChildNames names = Names;
        ChildBucket bucket = BucketOf(hash);
        if (bucket.IsFull && MaySplit(bucket) && TrySplit(bucket, hash))
        {
            bucket = BucketOf(hash);
        }

        bucket.Put(slot, hash, names);
        Count++;
    }

    /// <summary>Adds a child. Returns false if there is one of the same name.</summary>
    /// <param name="slot">The child.</param>
    /// <param name="hash">The hash of its path.</param>
    public bool TryAdd(int slot, ulong hash)
    {
        if (BucketOf(hash).MayHave(hash) && Find(store.NameOf(slot)) >= 0)
        {
            return false;
        }

        Add(slot, hash);
        return true;
    }

    /// <summary>Removes a child that is there.</summary>
    public void Remove(int slot) => Remove(slot, Names.HashOf(slot));

    /// <summary>Removes a child that is there.</summary>
    /// <param name="slot">The child.</param>
    /// <param name="hash">The hash of its path.</param>
    public void Remove(int slot, ulong hash)
    {
        ChildBucket bucket = BucketOf(hash);
        store.CopiedBytes += bucket.BytesToCopy;
        bucket.Take(slot, hash);
        _entered = _entered == slot ? -1 : _entered;
        _next = _next?.Owner == slot ? null : _next;
        Count--;
        if (Count == 0)
        {
            _buckets = null;
            LeaveUntidy();
        }
        else if (HasTooManyBuckets && (Count <= FewMoved ? store.MayMove : store.MayMoveMany))
        {
            Rebuild(_buckets!);
        }
        else if (HasTooManyBuckets && !_isUntidy)
        {
            _isUntidy = true;
            store.Untidy.Add(this);
        }
    }

    /// <summary>Shrinks a table that was in <see cref="ZnodeStore.Untidy"/>, if it still needs that.</summary>
    public void Tidy()
    {
        LeaveUntidy();
        if (HasTooManyBuckets)
        {
            Rebuild(_buckets!);
        }
    }

    /// <summary>A child is deleted for good. Lists may still contain it.</summary>
    public void Depart(int slot) => Departed?.Depart(new Znode(store, slot));

    private static int PlaceOf(ulong pathHash, int places) =>
        (int)(pathHash >> (64 - BitOperations.Log2((uint)places)));

    /// <summary>The bucket for a path hash.</summary>
    public ChildBucket BucketOf(ulong pathHash) =>
        _buckets is { } buckets ? buckets[PlaceOf(pathHash, buckets.Length)] : this;

    private void LeaveUntidy()
    {
        if (_isUntidy)
        {
            _isUntidy = false;
            store.Untidy.Remove(this);
        }
    }

    // Earlier entries must not prevent an ordinary split. Otherwise one client could make others' buckets overflow.
    private bool MaySplit(ChildBucket full) => full.Overflowed <= FewMoved ? store.MayMove : store.MayMoveMany;

    // Splits a full bucket into two. Returns false if there would be too many buckets.
    private bool TrySplit(ChildBucket full, ulong pathHash)
    {
        ChildBucket[] buckets = _buckets ?? [this, this];
        int first = PlaceOf(pathHash, buckets.Length);
        int end = first + 1;
        while (first > 0 && ReferenceEquals(buckets[first - 1], full))
        {
            first--;
        }

        while (end < buckets.Length && ReferenceEquals(buckets[end], full))
        {
            end++;
        }

        if (end - first == 1)
        {
            if (buckets.Length * 2 > Count / ChildrenPerBucket)
            {
                return false;
            }

            buckets = Double(buckets);
            (first, end) = (first * 2, end * 2);
        }

        int middle = (first + end) / 2;
        var low = new ChildBucket();
        var high = new ChildBucket();
        ChildNames names = Names;
        foreach (Znode child in new ChildList(store, table: null, full))
        {
            ulong hash = names.HashOf(child.Slot);
            (PlaceOf(hash, buckets.Length) < middle ? low : high).Put(child.Slot, hash, names);
        }

        Invariant.Check(low.Held + high.Held == full.Held);
        buckets.AsSpan(first..middle).Fill(low);
        buckets.AsSpan(middle..end).Fill(high);
        CountMoves(full, isLargeStep: full.Overflowed > FewMoved);
        // The table's own bucket is not used any more.
        full.Clear();
        _buckets = buckets;
        return true;
    }

    private void CountMoves(ChildBucket bucket, bool isLargeStep)
    {
        long moves = bucket.Held + ((long)bucket.Overflowed * (HasLongNames ? MovesPerLongName : MovesPerOverflowed));
        store.Moved += moves;
        store.MovedInRow += isLargeStep && store.IsInEntry ? moves : 0;
    }

    private static ChildBucket[] Double(ChildBucket[] buckets)
    {
        var doubled = new ChildBucket[buckets.Length * 2];
        for (int i = 0; i < doubled.Length; i++)
        {
            doubled[i] = buckets[i / 2];
        }

        return doubled;
    }

    // Few children are left, so they get fewer buckets.
    private void Rebuild(ChildBucket[] buckets)
    {
        Invariant.Check(Held == 0);
        int count = Count;
        _buckets = null;
        Count = 0;
        Reserve(count);
        ChildBucket? last = null;
        foreach (ChildBucket bucket in buckets)
        {
            if (!ReferenceEquals(bucket, last))
            {
                last = bucket;
                CountMoves(bucket, isLargeStep: count > FewMoved);
                foreach (Znode child in new ChildList(store, table: null, bucket))
                {
                    Add(child.Slot);
                }
            }
        }

        Invariant.Check(Count == count);
    }
}
