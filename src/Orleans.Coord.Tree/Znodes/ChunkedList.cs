namespace Orleans.Coord.Tree;

/// <summary>
/// A list for millions of items. An array grows all at once, and all clients would wait for a large one. This list
/// grows and shrinks by one small chunk. It is a mutable struct: keep it in a field, and never copy it.
/// </summary>
internal struct ChunkedList<T>()
{
    private const int ChunkBits = 10;
    private const int ChunkSize = 1 << ChunkBits;

    // It starts small, because most lists stay small.
    private T[] _first = [];

    // The chunks after the first one.
    private T[]?[] _others = [];

    public int Count { get; private set; }

    /// <summary>The place of an item, valid until the next change.</summary>
    public readonly ref T this[int index] => ref index < ChunkSize
        ? ref _first[index]
        : ref _others[(index >> ChunkBits) - 1]![index & (ChunkSize - 1)];

    public void Add(T item)
    {
        if (Count == _first.Length || Count % ChunkSize == 0)
        {
            MakeRoom();
        }

        this[Count++] = item;
    }

    public T RemoveLast()
    {
        ref T place = ref this[Count - 1];
        T item = place;
        place = default!;
        Count--;
        // One empty chunk stays, so a list that grows and shrinks by a few items allocates nothing.
        if (Count % ChunkSize == 0 && Count >> ChunkBits < _others.Length)
        {
            _others[Count >> ChunkBits] = null;
        }

        return item;
    }

    /// <summary>Shrinks a list that has become <see cref="Sparse"/>. Otherwise it keeps up to two chunks.</summary>
    public void Trim()
    {
        if (Sparse.Is(Count, _first.Length))
        {
            Array.Resize(ref _first, _first.Length / 2);
            _others = [];
        }
    }

    private void MakeRoom()
    {
        int other = (Count >> ChunkBits) - 1;
        if (other < 0)
        {
            Array.Resize(ref _first, Math.Max(_first.Length, Math.Max(2, 2 * Count)));
            return;
        }

        if (other == _others.Length)
        {
            Array.Resize(ref _others, (2 * other) + 1);
        }

        _others[other] ??= new T[ChunkSize];
    }
}
