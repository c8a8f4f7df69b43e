using System.Runtime.CompilerServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Finds a snapshot's znodes by their slots. Nearly all slots are dense, so they are in an array. A forged snapshot
/// cannot make the array large: a dictionary has the slots that are far beyond the number of znodes.
/// </summary>
internal sealed class SlotMap
{
    private const int PlacesPerZnode = 4;
    private const int MinPlaces = 1024;

    private readonly Dictionary<int, int> _far = new(BytesComparer.Instance);

    // Each place contains a position plus one, because 0 means none.
    private int[] _near = new int[MinPlaces];
    private int _count;

    /// <summary>Makes space for a number of znodes.</summary>
    public void Reserve(int count) => Array.Resize(ref _near, Math.Max(count, _near.Length));

    /// <summary>Adds a znode. Returns false if there is one with this slot.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryAdd(int slot, int position)
    {
        if (TryGet(slot, out _))
        {
            return false;
        }

        _count++;
        if (slot >= _near.Length && slot / PlacesPerZnode < _count)
        {
            Reserve((int)Math.Min(2L * slot, Array.MaxLength));
        }

        if ((uint)slot < (uint)_near.Length)
        {
            _near[slot] = position + 1;
        }
        else
        {
            _far.Add(slot, position);
        }

        return true;
    }

    /// <summary>Finds a znode's position.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryGet(int slot, out int position)
    {
        position = (uint)slot < (uint)_near.Length ? _near[slot] - 1 : -1;
        return position >= 0 || (_far.Count > 0 && _far.TryGetValue(slot, out position));
    }
}
