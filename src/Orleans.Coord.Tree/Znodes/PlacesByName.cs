using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The place of each child in a bucket's overflow. The places are filled from the first on. When a child leaves, the
/// last one takes its place without a search, because its name may be far longer. A search compares hashes first, and
/// reads a name only if they are equal.
/// </summary>
internal sealed class PlacesByName(ChildNames names)
{
    private readonly SortedDictionary<Key, StrongBox<int>> _byName = new(Comparer<Key>.Create((x, y) =>
        x.Hash != y.Hash ? x.Hash.CompareTo(y.Hash) : x.NameIn(names).SequenceCompareTo(y.NameIn(names))));

    private ChunkedList<StrongBox<int>> _byPlace = new();

    /// <summary>Number of children.</summary>
    public int Count => _byPlace.Count;

    /// <summary>The child at each place.</summary>
    public OverflowPlaces Places { get; } = new();

    /// <summary>The children, with the hashes of their paths.</summary>
    public IEnumerable<(int Slot, ulong Hash)> All => _byName.Keys.Select(static key => (key.Slot, key.Hash));

    /// <summary>A child's place; −1 if there is none.</summary>
    public int Find(ReadOnlySpan<byte> name, ulong hash) =>
        _byName.GetValueOrDefault(new Key(hash, Slot: -1, name.ToArray()))?.Value ?? -1;

    /// <summary>Gives a new child the next place.</summary>
    public void Add(int slot, ulong hash)
    {
        var place = new StrongBox<int>(_byPlace.Count);
        _byName.Add(new Key(hash, slot), place);
        _byPlace.Add(place);
        Places.Add(slot + 1);
    }

    /// <summary>Removes a child that is there. Its place now belongs to the last child.</summary>
    public void Remove(int slot, ulong hash)
    {
        var key = new Key(hash, slot);
        int hole = _byName[key].Value;
        Invariant.Check(Places[hole] == slot + 1);
        Places.RemoveAt(hole);
        _byName.Remove(key);
        _byPlace[hole] = _byPlace[^1];
        _byPlace[hole].Value = hole;
        _byPlace.RemoveLast();
        _byPlace.Trim();
    }

    // A child, or the name that a search wants.
    private readonly record struct Key(ulong Hash, int Slot, byte[]? Wanted = null)
    {
        public ReadOnlySpan<byte> NameIn(ChildNames names) => Wanted ?? names[Slot];
    }
}
