namespace Orleans.Coord.Wal;

/// <summary>
/// The names of one owner's block records that no file has. A record is inserted once, under a name that nobody else
/// tries, because Orleans' SQL tables take two inserts of one row. After that it is written over again and again, so
/// the store need not delete anything. Only its disk calls it, under the disk's gate.
/// </summary>
internal sealed class BlockPool
{
    private readonly long _epoch;
    private readonly long _formerEpoch;

    // What the head lists as unused. A record stays here while it is written, until a file has it.
    private readonly SortedSet<BlockId> _unused = [];

    // Of those: the ones that must be read before they are written over, the ones with a known etag, and the old ones.
    private readonly SortedSet<BlockId> _unread = [];
    private readonly SortedSet<BlockId> _ready = [];
    private readonly SortedSet<BlockId> _toDelete = [];
    private readonly Dictionary<BlockId, string> _etags = [];

    // New names that are written, or being written, and that no file has yet.
    private readonly SortedSet<long> _inDoubt = [];
    private long _next;
    private long _reservedEnd;
    private long _uses;

    /// <summary>Takes over what the former owner has left.</summary>
    /// <param name="head">That owner's last head.</param>
    /// <param name="epoch">The new owner's.</param>
    public BlockPool(HeadRecord head, long epoch)
    {
        (_formerEpoch, _epoch) = (head.Epoch, epoch);
        PackedSince = head.PackedSince > 0 ? head.PackedSince : _epoch;

        // It may have written blocks without ever naming them.
        HashSet<BlockId> named = [.. head.Files.Values.SelectMany(static file => file.Blocks)];
        var inDoubt = new BlockRun(new(head.Epoch, head.FirstInDoubt), head.ReservedEnd - head.FirstInDoubt);
        Release(head.Garbage.Append(inDoubt).SelectMany(static run => run.Blocks).Except(named));
    }

    /// <inheritdoc cref="HeadRecord.PackedSince"/>
    public long PackedSince { get; }

    /// <inheritdoc cref="HeadRecord.FirstInDoubt"/>
    public long FirstInDoubt => _inDoubt.Count > 0 ? _inDoubt.Min : _next;

    /// <summary>The end of the new names that the next head should reserve.</summary>
    public long WantedEnd => _next + 32;

    /// <summary>What the next head lists as unused.</summary>
    public IEnumerable<BlockId> Unused => _unused;

    /// <summary>How many records of the first format wait for their deletion.</summary>
    public int ToDelete => _toDelete.Count;

    /// <summary>Whether reading unused records may spare the store a new one.</summary>
    public bool ShouldRead => _ready.Count == 0 && _unread.Count > 0;

    /// <summary>
    /// Whether a record has the second format, and may be written over. Those of the first are deleted, because a
    /// deposed owner of that format may still delete them, whatever they hold by then.
    /// </summary>
    public bool IsPacked(BlockId id) => id.Epoch >= PackedSince;

    /// <summary>A head that reserves new names up to here is in the store.</summary>
    public void Reserved(long end) => _reservedEnd = end;

    /// <summary>A record to write, and its etag if it exists. Null if a head must reserve new names first.</summary>
    public (BlockId Id, string? Etag)? TryTake()
    {
        // The lowest comes first, so that a file's blocks form few runs, and the head stays small.
        if (Take(_ready, 1) is [var used] && _etags.Remove(used, out string? etag))
        {
            return (used with { Use = ++_uses }, etag);
        }

        if (_next >= _reservedEnd)
        {
            return null;
        }

        _inDoubt.Add(_next);
        return (new BlockId(_epoch, _next++) { Use = ++_uses }, null);
    }

    /// <summary>A file has the record from the next head on.</summary>
    public void Named(BlockId id, string etag)
    {
        Settle(id);
        _unused.Remove(id.Record);
        if (IsPacked(id))
        {
            _etags[id.Record] = etag;
        }
    }

    /// <summary>No head in the store gives these records to a file, and no head that is on its way.</summary>
    public void Release(IEnumerable<BlockId> blocks)
    {
        foreach (BlockId id in blocks.Select(static id => id.Record))
        {
            Settle(id);
            _unused.Add(id);
            if (_etags.Remove(id, out string? etag))
            {
                Found(id, etag);
            }
            else
            {
                (IsPacked(id) ? _unread : _toDelete).Add(id);
            }
        }
    }

    /// <summary>Records to read. Each comes back by <see cref="Found"/> or <see cref="Release"/>.</summary>
    public BlockId[] TakeUnread(int most) => Take(_unread, most);

    /// <summary>Records to delete. They come back in the same ways.</summary>
    public BlockId[] TakeToDelete(int most) => Take(_toDelete, most);

    /// <summary>An unused record has this etag; null if it is gone, or not ours to write.</summary>
    public void Found(BlockId id, string? etag)
    {
        if (etag is null && IsPacked(id) && id.Epoch == _formerEpoch)
        {
            // The former owner may wake and still insert it. It stays listed, so the next owner looks again.
            return;
        }

        if (etag is null || MovingHead.IsWorn(etag))
        {
            _unused.Remove(id);
            return;
        }

        _etags[id] = etag;
        _ready.Add(id);
    }

    private static BlockId[] Take(SortedSet<BlockId> set, int most)
    {
        BlockId[] taken = [.. set.Take(most)];
        set.ExceptWith(taken);
        return taken;
    }

    private void Settle(BlockId id)
    {
        if (id.Epoch == _epoch)
        {
            _inDoubt.Remove(id.Number);
        }
    }
}
