namespace Orleans.Coord.Tree;

/// <summary>
/// The cell of each znode by slot number, so that a snapshot can walk them in slices. It has chunks, so growing never
/// copies everything. A deleted znode keeps slot and cell until the entry is over, because watches and an undo still
/// need them. Freed slots are used again, the last freed first.
/// </summary>
internal sealed class ZnodeRegistry
{
    private const int ChunkBits = 13;
    private const int ChunkSize = 1 << ChunkBits;
    private const int FirstChunk = 16;

    // Cells begin at multiples of four. So four bytes for each znode cover an arena of 16 GiB.
    private const int LowBits = 32 + CellArena.UnitBits;

    private readonly List<int> _dead = [];
    private ChunkedList<int> _free = new();
    private uint[][] _chunks = [new uint[FirstChunk]];

    // A fifth byte for each znode, once the arena is larger.
    private byte[] _high = [];

    /// <summary>Number of living znodes.</summary>
    public int Count { get; private set; }

    /// <summary>One more than the highest slot ever used.</summary>
    public int HighWater { get; private set; }

    /// <summary>Slots of the znodes that the entry has deleted, in that order. One may be alive again.</summary>
    public List<int> Dead => _dead;

    /// <summary>The cell of a znode, dead or alive; 0 for a free slot. The slot must have been used before.</summary>
    public long this[int slot]
    {
        get
        {
            long cell = (long)_chunks[slot >> ChunkBits][slot & (ChunkSize - 1)] << CellArena.UnitBits;
            return (uint)slot < (uint)_high.Length ? cell | ((long)_high[slot] << LowBits) : cell;
        }

        set
        {
            _chunks[slot >> ChunkBits][slot & (ChunkSize - 1)] = (uint)(value >> CellArena.UnitBits);
            if (slot < _high.Length || value >> LowBits != 0)
            {
                SetHigh(slot, value >> LowBits);
            }
        }
    }

    /// <summary>Gives a new znode its slot.</summary>
    public int Take()
    {
        Count++;
        if (_free.Count > 0)
        {
            return _free.RemoveLast();
        }

        EnsureRoom(HighWater);
        return HighWater++;
    }

    /// <summary>A znode is deleted.</summary>
    public void MarkDeleted(int slot)
    {
        Count--;
        _dead.Add(slot);
    }

    /// <summary>Its deletion is undone.</summary>
    public void Revive() => Count++;

    /// <summary>Frees the slot of a dead znode, once the entry is over.</summary>
    public void Free(int slot)
    {
        Invariant.Check(this[slot] != 0);
        this[slot] = 0;
        _free.Add(slot);
    }

    /// <summary>All dead znodes have been dealt with.</summary>
    public void ForgetDead()
    {
        const int Kept = 4096;
        _dead.Clear();
        if (_dead.Capacity > Kept)
        {
            _dead.Capacity = Kept;
        }
    }

    private void SetHigh(int slot, long bits)
    {
        Invariant.Check(bits <= byte.MaxValue);
        if (slot >= _high.Length)
        {
            Array.Resize(ref _high, (int)Math.Min(Array.MaxLength, 2L * HighWater));
        }

        _high[slot] = (byte)bits;
    }

    private void EnsureRoom(int slot)
    {
        int chunk = slot >> ChunkBits;
        if (chunk == _chunks.Length)
        {
            Array.Resize(ref _chunks, chunk * 2);
        }

        if (chunk > 0)
        {
            _chunks[chunk] ??= new uint[ChunkSize];
        }
        else if (slot == _chunks[0].Length)
        {
            Array.Resize(ref _chunks[0], slot * 2);
        }
    }
}
