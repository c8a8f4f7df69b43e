using System.Numerics;
using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Reads the records of the znodes that the next requests name, before these are served. In a large tree, most records
/// are not in the processor's cache. A processor waits for many places in memory about as long as for one, if none
/// depends on another. So each step reads for all requests what the step before has found. The tree stays as it is.
/// The requests then get their znodes from here, so that no path is looked up twice.
/// </summary>
public sealed class Prefetch
{
    /// <summary>The most requests at a time.</summary>
    public const int MaxRequests = 32;

    // A long path may name many folders, and finding them takes time.
    private const int MaxPathBytes = 256;

    private readonly ZnodeTree _tree;
    private readonly ZnodeStore _store;
    private readonly FolderFinder _folders;
    private readonly Place[] _places = new Place[MaxRequests];
    private readonly byte[] _paths = new byte[MaxRequests * MaxPathBytes];
    private int _count;

    // After a run, the places between these two wait for their requests.
    private int _next;
    private int _found;

    internal Prefetch(ZnodeTree tree, ZnodeStore store, FolderFinder folders) =>
        (_tree, _store, _folders) = (tree, store, folders);

    /// <summary>Whether the tree is so large that this makes requests faster.</summary>
    public bool IsWorthwhile => _store.Bytes >= FromBytes;

    /// <summary>The size of all records from which on this is worthwhile. Smaller trees fit an L2 cache.</summary>
    public long FromBytes { get; set; } = 512 << 10;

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

        int start = _count == 0 ? 0 : _places[_count - 1].End;
        path.CopyTo(_paths.AsSpan(start));
        ref Place place = ref _places[_count++];
        (place.Start, place.Slash, place.End) = (start, start + path.LastIndexOf((byte)'/'), start + path.Length);
        Forget();
    }

    /// <summary>Reads what the noted requests need.</summary>
    /// <returns>How many of them probably name an existing znode.</returns>
    public int Run()
    {
        Span<Place> places = _places.AsSpan(0, _count);
        int sum = FindBuckets(places);
        foreach (ref Place place in places)
        {
            sum += place.Bucket?.Touch(place.Hash) ?? 0;
        }

        int found = 0;
        foreach (ref Place place in places)
        {
            place.Slot = place.Bucket?.Guess(place.Hash) ?? -1;
            place.Bucket = null;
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
        (_next, _found, _count) = (0, _count, 0);
        return found;
    }

    /// <summary>The slot of a znode, if it is the next one that the last run has found; otherwise −1.</summary>
    internal int Take(ReadOnlySpan<byte> path) => _next < _found ? TakeNext(path) : -1;

    /// <summary>Forgets what the last run has found. Call it when a znode leaves the tree.</summary>
    internal void Forget() => _found = 0;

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

#pragma warning disable CA1517 // The rule does not see the writes through `foreach (ref ...)`.
    private int FindBuckets(Span<Place> places)
#pragma warning restore CA1517
    {
        int sum = 0;
        RecentFolders? recent = _folders.Recent;
        if (recent is not null)
        {
            foreach (ref Place place in places)
            {
                place.Recent = RecentFolders.PlaceOf(FolderOf(place));
            }

            foreach (ref Place place in places)
            {
                sum += recent.Touch(place.Recent);
            }
        }

        foreach (ref Place place in places)
        {
            ReadOnlySpan<byte> path = FolderOf(place);
            if ((recent?.Find(path, place.Recent) ?? _folders.Find(_tree.Root, path)) is { } folder)
            {
                place.Hash = folder.Names.HashOf(NameOf(place));
                place.Bucket = folder.BucketOf(place.Hash);
            }
        }

        return sum;
    }

    private int TakeNext(ReadOnlySpan<byte> path)
    {
        ref Place place = ref _places[_next];
        if (!path.SequenceEqual(_paths.AsSpan(place.Start..place.End)))
        {
            return -1;
        }

        _next++;
        // The run has compared only a part of the name's hash.
        return place.Slot >= 0 && _store.IsNamed(place.Slot, NameOf(place)) ? place.Slot : -1;
    }

    private ReadOnlySpan<byte> FolderOf(in Place place) => _paths.AsSpan(place.Start..place.Slash);

    private ReadOnlySpan<byte> NameOf(in Place place) => _paths.AsSpan((place.Slash + 1)..place.End);

    [StructLayout(LayoutKind.Auto)]
    private struct Place
    {
        public int Recent;
        public ChildBucket? Bucket;
        public ulong Hash;
        public int Slot;
        public long Cell;

        // Where its path is in _paths.
        public int Start;
        public int Slash;
        public int End;
    }
}
