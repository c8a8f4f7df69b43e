using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The watches of the sessions whose connections this replica serves. Their paths need not exist. One session may set
/// several kinds at one path, and one trigger makes at most one event for each session.
/// </summary>
public sealed class WatchTable
{
    private const WatchKinds DataKinds = WatchKinds.Data | WatchKinds.Persistent | WatchKinds.PersistentRecursive;
    private const WatchKinds ChildKinds = WatchKinds.Child | WatchKinds.Persistent;

    // An event of a long path counts as several.
    private const int BytesPerEvent = 64;
    private const int BytesPerWatch = 256;

    // Judging a long list for many identities takes as long as hundreds of events, and ten times as long if the code
    // has hardly run before.
    private const int CostOfJudging = 4;
    private const int ManyJudged = 1024;

    private readonly Dictionary<byte[], List<Watcher>> _byPath = new(BytesComparer.Instance);
    private readonly Dictionary<long, Watcher> _bySession = [];
    private readonly Queue<Watcher> _leaving = [];

    // For each path's hash, the number of recursive watches there. So one pass over a znode's path finds those above
    // it.
    private readonly Dictionary<ulong, int> _recursive = new(BytesComparer.Instance);
    private readonly WatchersAbove _above;
    private readonly Audiences _audiences = new();

    // Whether sessions may read znodes with these lists. Each entry asks only once.
    private readonly Dictionary<(Watcher, AclList), bool> _judged = [];
    private long _bytes;
    private long _trigger;
    private long _entry;
    private int _events;
    private int _share;

    /// <summary>An empty table.</summary>
    public WatchTable() => _above = new WatchersAbove(FindRecursive);

    /// <summary>How many watches there may be.</summary>
    public WatchLimits Limits { get; set; } = new();

    /// <summary>Bytes that all watches take, estimated.</summary>
    public long Bytes => _bytes;

    /// <summary>Whether watches of departed sessions wait for <see cref="RemoveSome"/>.</summary>
    public bool IsRemoving => _leaving.Count > 0;

    /// <summary>Number of pairs of session and path.</summary>
    public int Count { get; private set; }

    /// <summary>
    /// Number of pairs that ZooKeeper would have in its table of data watches (all except pure child watches).
    /// </summary>
    public int DataWatchCount { get; private set; }

    /// <summary>Number of pairs that ZooKeeper would have in its table of child watches.</summary>
    public int ChildWatchCount { get; private set; }

    /// <summary>Number of paths watched.</summary>
    public int PathCount => _byPath.Count;

    /// <summary>Number of sessions with watches.</summary>
    public int SessionCount => _bySession.Count;

    /// <summary>The sessions with watches. Do not keep the list across a change.</summary>
    public IReadOnlyCollection<long> SessionIds => _bySession.Keys;

    /// <summary>The watched paths. Do not keep the list across a change.</summary>
    public IReadOnlyCollection<byte[]> Paths => _byPath.Keys;

    /// <summary>A session's paths. Do not keep the list across a change.</summary>
    public IReadOnlyCollection<byte[]> PathsOf(long sessionId) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher) ? watcher.Paths.Keys : [];

    /// <summary>The sessions that watch a path, and with which kinds.</summary>
    public List<KeyValuePair<long, WatchKinds>> SessionsOf(byte[] path)
    {
        var sessions = new List<KeyValuePair<long, WatchKinds>>();
        if (_byPath.TryGetValue(path, out List<Watcher>? watchers))
        {
            foreach (Watcher watcher in watchers)
            {
                if (watcher.HasLeft)
                {
                    continue;
                }

                sessions.Add(new(watcher.SessionId, watcher.Paths[path].Kinds));
            }
        }

        return sessions;
    }

    /// <summary>What a session has set at a path.</summary>
    public WatchKinds KindsOf(long sessionId, ReadOnlySpan<byte> path) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher)
        && watcher.Paths.BySpan().TryGetValue(path, out (WatchKinds Kinds, int) watch)
            ? watch.Kinds
            : WatchKinds.None;

    /// <summary>
    /// Estimates how many sessions a change of a znode would look at, to find those that get an event. The znode need
    /// not exist.
    /// </summary>
    internal int WatchersOf(ReadOnlySpan<byte> path)
    {
        // Two look-ups for each write pay off only if there are many watches.
        const int Few = 16;
        if (SessionCount < Few || path.IsEmpty)
        {
            return 0;
        }

        int folder = Math.Max(1, path.LastIndexOf((byte)'/'));
        int count = CountAt(path) + CountAt(path[..folder]);
        ulong hash = ZnodeTree.RootHash;

        // Each look-up hashes a folder's whole path. No new znode has a longer one than the limit.
        int names = _recursive.Count > 0 && path.Length <= CoordLimits.MaxPathBytes ? CoordLimits.MaxPathNames : 0;
        for (int start = 1; names > 0 && start < path.Length; names--)
        {
            count += _recursive.ContainsKey(hash) ? CountAt(path[..Math.Max(1, start - 1)]) : 0;
            int length = path[start..].IndexOf((byte)'/');
            length = length < 0 ? path.Length - start : length;
            hash = TreeHash.Bytes(path.Slice(start, length), hash);
            start += length + 1;
        }

        return count;
    }

    /// <summary>Each step with a watch hashes its path. So the watch of a long path counts as several.</summary>
    internal static int CostOf(ReadOnlySpan<byte> path) => 1 + (path.Length / BytesPerWatch);

    private int CountAt(ReadOnlySpan<byte> path) =>
        _byPath.BySpan().TryGetValue(path, out List<Watcher>? watchers) ? watchers.Count : 0;

    /// <summary>Whether a session may watch a path, which it may already do.</summary>
    public bool HasRoom(long sessionId, ReadOnlySpan<byte> path)
    {
        _bySession.TryGetValue(sessionId, out Watcher? watcher);
        int own = watcher?.Paths.Count ?? 0;
        bool hasRoom = own < Limits.MaxOfSession && WatchLimits.Allows(Limits.Max, Count + 1, own)
            && WatchLimits.Allows(Limits.MaxBytes, _bytes + WatchBytes(path), watcher?.Bytes ?? 0);
        return hasRoom || KindsOf(sessionId, path) != WatchKinds.None;
    }

    internal void Add(long sessionId, CallerIdentities who, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        Invariant.Check(kinds != WatchKinds.None);
        ref Watcher? watcher = ref CollectionsMarshal.GetValueRefOrAddDefault(_bySession, sessionId, out _);
        watcher ??= new Watcher(sessionId) { Who = who };
        watcher.Who = who;
        var paths = watcher.Paths.BySpan();
        if (paths.TryGetValue(path, out byte[]? key, out (WatchKinds Kinds, int Position) before))
        {
            watcher.Paths[key] = (before.Kinds | kinds, before.Position);
        }
        else
        {
            var byPath = _byPath.BySpan();
            if (!byPath.TryGetValue(path, out key, out List<Watcher>? watchers))
            {
                key = path.ToArray();
                _byPath.Add(key, watchers = new List<Watcher>(1));
            }

            watcher.Paths.Add(key, (kinds, watchers.Count));
            watchers.Add(watcher);
            watcher.Bytes += WatchBytes(key);
            _bytes += WatchBytes(key);
        }

        CountChange(path, before.Kinds, before.Kinds | kinds);
    }

    /// <summary>Removes kinds. Returns false if none of them was set.</summary>
    internal bool Remove(long sessionId, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        WatchKinds before = KindsOf(sessionId, path);
        if ((before & kinds) == 0)
        {
            return false;
        }

        Watcher watcher = _bySession[sessionId];
        bool found = _byPath.BySpan().TryGetValue(path, out byte[]? key, out _);
        Invariant.Check(found);
        Update(watcher, key!, before, before & ~kinds);
        return true;
    }

    /// <summary>
    /// The session's connection is gone, and none of its watches fires any more. A few are removed at once, many by
    /// <see cref="RemoveSome"/>.
    /// </summary>
    internal void Forget(long sessionId)
    {
        const int Few = 64;
        if (_bySession.Remove(sessionId, out Watcher? watcher))
        {
            watcher.HasLeft = true;
            if (watcher.Bytes <= Few * BytesPerWatch)
            {
                RemoveOf(watcher, int.MaxValue);
            }
            else
            {
                _leaving.Enqueue(watcher);
            }
        }
    }

    /// <summary>Removes watches of departed sessions, up to a number. One of a long path counts as several.</summary>
    public void RemoveSome(int most)
    {
        while (most > 0 && _leaving.TryPeek(out Watcher? watcher))
        {
            most -= RemoveOf(watcher, most);
            if (watcher.Paths.Count == 0)
            {
                _leaving.Dequeue();
            }
        }
    }

    private int RemoveOf(Watcher watcher, int most)
    {
        int removed = 0;
        // A dictionary may lose entries while it is enumerated. Each call starts from the beginning: skipping the
        // removed entries costs next to nothing beside the removals.
        foreach ((byte[] path, (WatchKinds kinds, _)) in watcher.Paths)
        {
            if (removed >= most)
            {
                break;
            }

            Update(watcher, path, kinds, WatchKinds.None);
            removed += CostOf(path);
        }

        return removed;
    }

    /// <summary>
    /// The most events of one entry. Beyond it, the sessions with the most events lose their connections. Tests set
    /// less.
    /// </summary>
    public int MaxEvents { get; set; } = CoordLimits.MaxEntryEvents;

    /// <summary>A new entry is about to report what it did.</summary>
    internal void BeginEntry()
    {
        _entry++;
        _events = 0;
        _above.Clear();
        if (_judged.Count > 0)
        {
            _judged.Clear();
            // Tells the capacity, also before .NET 9.
            if (_judged.EnsureCapacity(0) > ManyJudged)
            {
                _judged.TrimExcess();
            }
        }

        _share = 1 + (MaxEvents / Math.Max(1, SessionCount));
    }

    /// <summary>The entry has reported everything. Returns how often it has looked at a session in vain.</summary>
    internal long EndEntry()
    {
        long passed = _audiences.Passed;
        _audiences.Clear();
        return passed;
    }

    /// <summary>
    /// Reports to all sessions that watch for this, and spends their one-shot watches. If an entry has more events than
    /// it may, the sessions with more than their share lose their watches, and the result names them. Their connections
    /// close, and they arm their watches again.
    /// </summary>
    /// <param name="type">What happened.</param>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The znode's list. Sessions that may not read the znode are not told (CVE-2024-23944).</param>
    /// <param name="result">Where to append.</param>
    /// <returns>Whether there were watches at this very path.</returns>
    internal bool Fire(WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ApplyResult result)
    {
        if (Count == 0)
        {
            return false;
        }

        _trigger++;
        byte[]? shared = null;
        bool isWatched = _byPath.BySpan().TryGetValue(path, out byte[]? key, out List<Watcher>? watchers);
        if (type != WatchEventType.NodeChildrenChanged)
        {
            if (isWatched)
            {
                FireAt(type, key!, watchers!, DataKinds, WatchKinds.Data, acl, ref shared, result);
            }

            FireRecursive(type, path, acl, ref shared, result);
        }

        if (isWatched && type is (WatchEventType.NodeChildrenChanged or WatchEventType.NodeDeleted))
        {
            FireAt(type, key!, watchers!, ChildKinds, WatchKinds.Child, acl, ref shared, result);
        }

        return isWatched;
    }

    private void FireRecursive(
        WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ref byte[]? shared, ApplyResult result)
    {
        if (_recursive.Count == 0 || path.Length == 1)
        {
            return;
        }

        bool hasLeft = false;
        foreach (Watcher watcher in _above.Of(path))
        {
            if (watcher.HasLeft || IsOverrun(watcher, path, result))
            {
                hasLeft = true;
            }
            else
            {
                Tell(watcher, type, path, acl, ref shared, result);
            }
        }

        if (hasLeft)
        {
            // The entry's other events need not pass these sessions again.
            _above.Clear();
        }
    }

    private void FindRecursive(ReadOnlySpan<byte> folder, ulong hash, List<Watcher> found)
    {
        if (_recursive.ContainsKey(hash)
            && _byPath.BySpan().TryGetValue(folder, out byte[]? key, out List<Watcher>? watchers))
        {
            found.AddRange(_audiences.Of(key, watchers, WatchKinds.PersistentRecursive));
        }
    }

    private void FireAt(
        WatchEventType type,
        byte[] path,
        List<Watcher> watchers,
        WatchKinds kinds,
        WatchKinds spent,
        AclList acl,
        ref byte[]? shared,
        ApplyResult result)
    {
        // Goes backwards, because the last watcher is the cheapest to remove.
        List<Watcher> audience = _audiences.Of(path, watchers, kinds);
        for (int i = audience.Count - 1; i >= 0; i--)
        {
            Watcher watcher = audience[i];
            if (!IsOverrun(watcher, path, result))
            {
                Tell(watcher, type, path, acl, ref shared, result);
                WatchKinds set = watcher.Paths[path].Kinds;
                Update(watcher, path, set, set & ~spent);
            }
        }
    }

    private void Tell(
        Watcher watcher, WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ref byte[]? shared,
        ApplyResult result)
    {
        if (watcher.LastTrigger != _trigger && MayRead(watcher, acl))
        {
            shared ??= path.ToArray();
            result.Events.Add(new WatchEvent(watcher.SessionId, type, shared));
        }

        watcher.LastTrigger = _trigger;
    }

    private bool MayRead(Watcher watcher, AclList acl)
    {
        if (acl.IsOpen)
        {
            return true;
        }

        ref bool may = ref CollectionsMarshal.GetValueRefOrAddDefault(_judged, (watcher, acl), out bool isKnown);
        if (!isKnown)
        {
            Charge(watcher, (int)(CostOfJudging * ReadWork.Judgement(acl, watcher.Who) / ReadWork.Event));
            may = AclRules.Allows(acl, Permissions.Read, watcher.Who.Encoded);
        }

        return may;
    }

    // Once the entry has reported all that it may, drops a session that has had more than an equal share.
    private bool IsOverrun(Watcher watcher, ReadOnlySpan<byte> path, ApplyResult result)
    {
        if (watcher.LastEntry != _entry)
        {
            watcher.LastEntry = _entry;
            watcher.Events = 0;
        }

        Charge(watcher, 1 + (path.Length / BytesPerEvent));
        if (_events <= MaxEvents || watcher.Events <= _share)
        {
            return false;
        }

        result.Overrun.Add(watcher.SessionId);
        Forget(watcher.SessionId);
        return true;
    }

    private void Charge(Watcher watcher, int events)
    {
        watcher.Events += events;
        _events += events;
    }

    private void Update(Watcher watcher, byte[] path, WatchKinds before, WatchKinds after)
    {
        if (before == after)
        {
            return;
        }

        CountChange(path, before, after);
        if (after != WatchKinds.None)
        {
            WatchOf(watcher, path).Kinds = after;
            return;
        }

        watcher.Paths.Remove(path, out (WatchKinds, int Position) removed);
        watcher.Bytes -= WatchBytes(path);
        _bytes -= WatchBytes(path);
        if (watcher.Paths.Count == 0 && !watcher.HasLeft)
        {
            _bySession.Remove(watcher.SessionId);
        }
        else if (!watcher.HasLeft && Sparse.Is(watcher.Paths.Count, watcher.Paths.EnsureCapacity(0)))
        {
            watcher.Paths.TrimExcess();
        }

        List<Watcher> watchers = _byPath[path];
        Invariant.Check(watchers[removed.Position] == watcher);
        if (watchers[^1] != watcher)
        {
            watchers[removed.Position] = watchers[^1];
            WatchOf(watchers[^1], path).Position = removed.Position;
        }

        watchers.RemoveAt(watchers.Count - 1);
        if (watchers.Count == 0)
        {
            _byPath.Remove(path);
        }
        else if (Sparse.Is(watchers.Count, watchers.Capacity))
        {
            watchers.TrimExcess();
        }
    }

    private static ref (WatchKinds Kinds, int Position) WatchOf(Watcher watcher, byte[] path) =>
        ref CollectionsMarshal.GetValueRefOrNullRef(watcher.Paths, path);

    // Two table entries, a list of watchers, and the path, which all its watchers share.
    private static long WatchBytes(ReadOnlySpan<byte> path) => 250 + path.Length;

    private void CountChange(ReadOnlySpan<byte> path, WatchKinds before, WatchKinds after)
    {
        Count += Has(after, (WatchKinds)~0) - Has(before, (WatchKinds)~0);
        DataWatchCount += Has(after, DataKinds) - Has(before, DataKinds);
        ChildWatchCount += Has(after, ChildKinds) - Has(before, ChildKinds);
        int recursive = Has(after, WatchKinds.PersistentRecursive) - Has(before, WatchKinds.PersistentRecursive);
        if (recursive != 0)
        {
            CountRecursive(path, recursive);
        }

        Invariant.Check(Count >= 0);

        static int Has(WatchKinds kinds, WatchKinds wanted) => (kinds & wanted) != 0 ? 1 : 0;
    }

    private void CountRecursive(ReadOnlySpan<byte> path, int more)
    {
        ulong hash = HashOf(path);
        ref int count = ref CollectionsMarshal.GetValueRefOrAddDefault(_recursive, hash, out _);
        count += more;
        Invariant.Check(count >= 0);
        if (count == 0)
        {
            _recursive.Remove(hash);
        }
    }

    // The path hash that a znode there would have. Clients may name something that is not a path; nothing is ever below
    // it.
    private static ulong HashOf(ReadOnlySpan<byte> path)
    {
        ulong hash = ZnodeTree.RootHash;
        for (int start = 1; start < path.Length;)
        {
            int length = path[start..].IndexOf((byte)'/');
            length = length < 0 ? path.Length - start : length;
            hash = TreeHash.Bytes(path.Slice(start, length), hash);
            start += length + 1;
        }

        return hash;
    }
}
