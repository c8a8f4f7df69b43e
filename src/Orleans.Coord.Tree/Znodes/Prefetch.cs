using System.Numerics;
using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Reads the records of the znodes that the next requests name, before these are served. In a large tree, most records
/// are not in the processor's cache. A processor waits for many places in memory about as long as for one, if none
/// depends on another. So each step reads for all requests what the step before has found. The tree stays as it is.
/// </summary>
public sealed class Prefetch
{
    /// <summary>The most requests at a time.</summary>
    public const int MaxRequests = 32;

    // A long path may name many folders, and finding them takes time.
    private const int MaxPathBytes = 256;

    private readonly ZnodeTree _tree;
    private readonly ZnodeStore _store;
    private readonly Place[] _places = new Place[MaxRequests];
    private int _count;

    internal Prefetch(ZnodeTree tree, ZnodeStore store) => (_tree, _store) = (tree, store);

    /// <summary>Whether the tree is so large that this makes requests faster.</summary>
    public bool IsWorthwhile => _store.Bytes >= FromBytes;

    /// <summary>The size of all records from which on this is worthwhile. Smaller trees stay in the cache.</summary>
    public long FromBytes { get; set; } = 8 << 20;

    /// <summary>The sum of some bytes that were read. Without it, the compiler would leave the reading out.</summary>
    internal int Sum { get; private set; }

    /// <summary>Notes a request. At most <see cref="MaxRequests"/> before <see cref="Run"/>.</summary>
    /// <param name="op">The operation.</param>
    /// <param name="body">Its body, readable or not.</param>
    public void Add(OpCode op, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        if (op == OpCode.Numbered)
        {
            op = WrappedRequest.Read(op, ref reader).Op;
        }

        ReadOnlySpan<byte> path = Operation.Of(op).BeginsWithPath ? reader.ReadBuffer() : default;
        if (path is not [(byte)'/', ..] || path.Length > MaxPathBytes)
        {
            return;
        }

        int last = path.LastIndexOf((byte)'/');
        if (_tree.FindFolder(path[..last]) is { } folder)
        {
            ulong hash = folder.Names.HashOf(path[(last + 1)..]);
            _places[_count++] = new Place { Bucket = folder.BucketOf(hash), Hash = hash };
        }
    }

    /// <summary>Reads what the noted requests need, and forgets them.</summary>
    /// <returns>How many of them probably name an existing znode.</returns>
    public int Run()
    {
        Span<Place> places = _places.AsSpan(0, _count);
        int sum = 0;
        foreach (ref Place place in places)
        {
            sum += place.Bucket.Touch(place.Hash);
        }

        int found = 0;
        foreach (ref Place place in places)
        {
            place.Slot = place.Bucket.Guess(place.Hash);
            found += place.Slot >= 0 ? 1 : 0;
        }

        foreach (ref Place place in places)
        {
            place.Cell = place.Slot >= 0 ? _store.Registry[place.Slot] : 0;
        }

        foreach (ref Place place in places)
        {
            sum += place.Cell != 0 ? _store.Touch(place.Cell) : 0;
        }

        Sum = sum;
        places.Clear();
        _count = 0;
        return found;
    }

    /// <summary>Reads the records of up to 64 neighbouring slots, for a snapshot. They may be far apart.</summary>
    /// <param name="first">The first slot.</param>
    /// <param name="wanted">A bit for each slot to read, the lowest one first.</param>
    internal void ReadSlots(int first, ulong wanted)
    {
        int sum = 0;
        for (; wanted != 0; wanted &= wanted - 1)
        {
            int slot = first + BitOperations.TrailingZeroCount(wanted);
            sum += slot < _tree.HighWater && _store.Registry[slot] is not 0 and long cell ? _store.Touch(cell) : 0;
        }

        Sum = sum;
    }

    [StructLayout(LayoutKind.Auto)]
    private struct Place
    {
        public ChildBucket Bucket;
        public ulong Hash;
        public int Slot;
        public long Cell;
    }
}
