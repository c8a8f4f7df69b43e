using System.Numerics;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// The paths that many sessions watch, by their hashes. Members exchange these, so that each knows in advance what a
/// write costs the others. Counts are rounded down to a multiple of 16. Each watcher of a long path costs more, so
/// fewer of them make a crowd. Recursive watchers of nested folders add up. So they count in fours, and in a deep
/// folder each of them counts.
/// </summary>
public sealed class WatchCrowds
{
    internal const int MostWritten = 4096;

    private const int Step = 16;
    private const int RecursiveStep = 4;
    private const int ShallowNames = 8;
    private const int CrowdBytes = sizeof(long) + sizeof(int);

    // An estimate reads at most this much of a write's paths. Each operation counts as PartBytes more.
    private const int MostPathBytes = 512 << 10;
    private const int PartBytes = 16;

    // The lowest bit of a key says whether the watches are recursive.
    private const ulong Recursive = 1;

    private readonly SplitDictionary<int> _watchers = new();
    private bool _hasRecursive;

    /// <summary>The number of crowds and of their groups.</summary>
    public int Count => _watchers.Count;

    /// <summary>Whether a crowd has grown since the last <see cref="WriteTo"/>.</summary>
    public bool HasGrown { get; private set; }

    // Each group counts as a crowd, so other members learn of it too.
    private CrowdGroups Groups => field ??= new(Add);

    /// <summary>Appends up to 4,096 crowds of 12 bytes each. If there are more, it leaves small ones out.</summary>
    public void WriteTo(JuteWriter output)
    {
        ArgumentNullException.ThrowIfNull(output);
        HasGrown = false;

        // Sorting would take too long. So crowds of the same magnitude count as equal.
        Span<int> places = stackalloc int[8 * sizeof(int)];
        places.Clear();
        foreach (Dictionary<ulong, int> part in _watchers.Parts)
        {
            foreach (int watchers in part.Values)
            {
                places[BitOperations.Log2((uint)watchers)]++;
            }
        }

        for (int magnitude = places.Length - 1, left = MostWritten; magnitude >= 0; magnitude--)
        {
            places[magnitude] = Math.Min(places[magnitude], left);
            left -= places[magnitude];
        }

        foreach (Dictionary<ulong, int> part in _watchers.Parts)
        {
            foreach ((ulong key, int watchers) in part)
            {
                if (places[BitOperations.Log2((uint)watchers)]-- > 0)
                {
                    output.WriteLong((long)key);
                    output.WriteInt(watchers);
                }
            }
        }
    }

    /// <summary>Whether <see cref="WriteTo"/> can have written so many bytes.</summary>
    public static bool IsValidLength(int bytes) => bytes % CrowdBytes == 0 && bytes <= MostWritten * CrowdBytes;

    /// <summary>Replaces the crowds with those that others have written. The largest one at each path counts.</summary>
    public void ReadFrom(IEnumerable<byte[]> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        _watchers.Clear();
        _hasRecursive = false;
        foreach (byte[] written in members)
        {
            for (var reader = new JuteReader(written); reader.Rest.Length >= CrowdBytes;)
            {
                ref int watchers = ref At((ulong)reader.ReadLong());
                watchers = Math.Max(watchers, reader.ReadInt());
            }
        }
    }

    /// <summary>Estimates a write's events in these crowds. One of a long path counts as several.</summary>
    /// <param name="machine">The tree.</param>
    /// <param name="op">The operation on the wire.</param>
    /// <param name="body">Its body, readable or not.</param>
    /// <param name="most">Where to stop counting. It is also the result for more than about 512 KiB of paths.</param>
    public int EventsOf(CoordStateMachine machine, OpCode op, ReadOnlySpan<byte> body, int most)
    {
        ArgumentNullException.ThrowIfNull(machine);
        if (Count == 0)
        {
            return 0;
        }

        var reader = new JuteReader(body);
        op = op == OpCode.Numbered ? WrappedRequest.Read(op, ref reader).Op : op;
        int bytesLeft = MostPathBytes;
        long events = op == OpCode.Multi ? 0 : EventsOfPart(machine.Tree, op, reader, ref bytesLeft);
        while (op == OpCode.Multi && events < most && MultiHeader.TryReadNext(ref reader, out OpCode part))
        {
            events += EventsOfPart(machine.Tree, part, reader, ref bytesLeft);
            if (!Operation.Of(part).MayStandInMulti || !MultiHeader.Skip(part, ref reader))
            {
                break;
            }
        }

        return (int)Math.Min(events, most);
    }

    /// <summary>Estimates the events of a session's end, from a sample of all its ephemerals.</summary>
    /// <param name="machine">The tree.</param>
    /// <param name="sessionId">The session.</param>
    /// <param name="most">The highest result.</param>
    public int EventsOfEnd(CoordStateMachine machine, long sessionId, int most)
    {
        const int SampleBytes = 1024;
        const int BytesPerName = 8;
        ArgumentNullException.ThrowIfNull(machine);
        var sample = new EphemeralSample(machine, sessionId);
        if (Count == 0 || sample.Count == 0)
        {
            return 0;
        }

        (long events, int paths) = (0, 0);
        for (int bytes = 0; paths < sample.Count && bytes < SampleBytes; paths++)
        {
            byte[] path = sample[paths].FullPath();
            events += EventsAt(OpCode.Delete, path, path.Length, unnamed: 0);
            bytes += Math.Max(path.Length, BytesPerName * sample[paths].Depth);
        }

        return (int)Math.Min(most, Math.Min(events, int.MaxValue) * sample.Total / paths);
    }

    /// <summary>A session's kinds at a path are about to change.</summary>
    internal void Note(WatchIndex paths, WatchedPath watched, WatchKinds before, WatchKinds after)
    {
        int all = paths.CountAt(watched);
        ReadOnlySpan<byte> path = paths[watched];
        int step = Math.Max(1, Step / WatchTable.CostOf(path));
        int moreRecursive = Has(after & WatchKinds.PersistentRecursive) - Has(before & WatchKinds.PersistentRecursive);
        int recursiveStep = moreRecursive == 0 ? step
            : path.Count((byte)'/') > ShallowNames ? 1 : Math.Min(step, RecursiveStep);
        if (all + 1 < recursiveStep)
        {
            return;
        }

        int recursive = paths.CountRecursiveAt(watched);
        if (Growth(recursive, moreRecursive, recursiveStep) is not 0 and int ofRecursive)
        {
            Add(RecursiveKey(path), ofRecursive);
            Groups.Note(path, isRecursive: true, ofRecursive, recursive + moreRecursive);
        }

        int moreOthers = Has(after) - Has(before) - moreRecursive;
        if (Growth(all - recursive, moreOthers, step) is not 0 and int ofOthers)
        {
            Add(Key(path), ofOthers);
            Groups.Note(path, isRecursive: false, ofOthers, all - recursive + moreOthers);
        }

        static int Has(WatchKinds kinds) => kinds == WatchKinds.None ? 0 : 1;
        static int Growth(int count, int more, int step) => step * (((count + more) / step) - (count / step));
    }

    /// <summary>
    /// Estimates the watchers of each znode whose path an operation does not name. The reader is a copy.
    /// </summary>
    internal int UnnamedWatchersOf(OpCode op, JuteReader reader)
    {
        const int SequentialFlag = 2;
        if (Count == 0)
        {
            return 0;
        }

        ReadOnlySpan<byte> path = new JuteReader(reader.Rest).ReadString();
        if (op == OpCode.RemoveRecursive)
        {
            return _watchers[CrowdGroups.KeyBelow(path)];
        }

        int watchers = Operation.Of(op).Creates ? _watchers[CrowdGroups.KeyOfSequence(path)] : 0;
        return watchers > 0 && (CreateRequest.Read(op, ref reader).Flags & SequentialFlag) != 0 ? watchers : 0;
    }

    private void Add(ulong key, int watchers)
    {
        HasGrown |= watchers > 0;
        if ((At(key) += watchers) == 0)
        {
            _watchers.Remove(key);
        }
    }

    private ref int At(ulong key)
    {
        _hasRecursive |= (key & Recursive) != 0;
        return ref _watchers.GetOrAdd(key);
    }

    // The reader is a copy. Each operation that changes a znode begins with its path.
    private long EventsOfPart(ZnodeTree tree, OpCode op, JuteReader reader, ref int bytesLeft)
    {
        ReadOnlySpan<byte> path = new JuteReader(reader.Rest).ReadString();
        bytesLeft -= PartBytes + path.Length;
        if (bytesLeft < 0)
        {
            return int.MaxValue;
        }

        (long znodes, int pathBytes, _) = WriteShape.ZnodesOf(tree, op, reader);
        return znodes * Math.Min(int.MaxValue, EventsAt(op, path, pathBytes, UnnamedWatchersOf(op, reader)));
    }

    private long EventsAt(OpCode op, ReadOnlySpan<byte> path, int pathBytes, long unnamed)
    {
        if (path.IsEmpty || op is OpCode.Check or OpCode.SetAcl)
        {
            return 0;
        }

        long watchers = unnamed + _watchers[Key(path)];
        watchers += op == OpCode.SetData ? 0 : _watchers[Key(path[..Math.Max(1, path.LastIndexOf((byte)'/'))])];
        ulong key = ZnodeTree.RootHash | Recursive;
        ReadOnlySpan<byte> rest = path;
        for (int names = 0; _hasRecursive && names <= CoordLimits.MaxPathNames; names++)
        {
            watchers += _watchers[key];
            if (rest.Length <= 1)
            {
                break;
            }

            key = NextKey(key, ref rest);
        }

        return WatchTable.CostOf(pathBytes, events: Math.Min(watchers, int.MaxValue));
    }

    // All members must get the same keys, so they contain no secret. A client gains nothing by a collision, because it
    // could watch the other path itself.
    private static ulong Key(ReadOnlySpan<byte> path) => TreeHash.Bytes(path, ZnodeTree.RootHash) & ~Recursive;

    private static ulong RecursiveKey(ReadOnlySpan<byte> path)
    {
        ulong key = ZnodeTree.RootHash | Recursive;
        // No estimate looks deeper.
        for (int names = 0; path.Length > 1 && names <= CoordLimits.MaxPathNames; names++)
        {
            key = NextKey(key, ref path);
        }

        return key;
    }

    private static ulong NextKey(ulong folder, ref ReadOnlySpan<byte> rest) =>
        TreeHash.Bytes(WatchersAbove.NextName(ref rest), folder) | Recursive;
}
