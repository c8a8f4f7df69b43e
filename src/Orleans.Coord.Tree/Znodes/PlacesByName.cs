using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The place of each child of an ordered bucket. The places are filled from the first on. When a child leaves, the last
/// one takes its place without a search, because its name may be far longer.
/// </summary>
internal sealed class PlacesByName
{
    private readonly SortedDictionary<byte[], StrongBox<int>> _byName =
        new(Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y)));

    private readonly List<StrongBox<int>> _byPlace = [];

    /// <summary>A child's place; −1 if there is none.</summary>
    public int Find(ReadOnlySpan<byte> name) => _byName.GetValueOrDefault(name.ToArray())?.Value ?? -1;

    /// <summary>Gives a new child the next place, and returns it.</summary>
    public int Add(ReadOnlySpan<byte> name)
    {
        var place = new StrongBox<int>(_byPlace.Count);
        _byName.Add(name.ToArray(), place);
        _byPlace.Add(place);
        return place.Value;
    }

    /// <summary>Removes a child that is there. Returns its place, which now belongs to the last child.</summary>
    public int Remove(ReadOnlySpan<byte> name)
    {
        byte[] key = name.ToArray();
        int hole = _byName[key].Value;
        _byName.Remove(key);
        _byPlace[hole] = _byPlace[^1];
        _byPlace[hole].Value = hole;
        _byPlace.RemoveAt(_byPlace.Count - 1);
        if (Sparse.Is(_byPlace.Count, _byPlace.Capacity))
        {
            _byPlace.TrimExcess();
        }

        return hole;
    }
}
