using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// The watches of the sessions whose connections this replica serves. Their paths need not exist. One session may set
/// several kinds at one path.
/// </summary>
public sealed class WatchTable
{
    internal const WatchKinds DataKinds = WatchKinds.Data | WatchKinds.Persistent | WatchKinds.PersistentRecursive;
    internal const WatchKinds ChildKinds = WatchKinds.Child | WatchKinds.Persistent;

    private const int BytesPerWatch = 256;
    private const int ShortPathBytes = 32;
    private const int NamesPerWatch = 32;
    private const int Few = 64;

    // Thousands of connections may end in one turn. The watches beyond these wait for later turns.
    private const int MostRemovedAtOnce = 10_000;

    // Other clients' writes may wait behind thousands of hopeless requests. So these remove at most about this
    // many watches in each turn.
    private const int MostRemovedInVain = 512;

    private readonly WatchIndex _paths = new();
    private readonly Dictionary<long, Watcher> _bySession = new(IdComparer.Instance);
    private readonly Queue<Watcher> _leaving = [];

    // For each hash, the number of paths with recursive watches. So one pass over a znode's path finds those above
    // it. Paths may share a hash, so the guess must be checked.
    private readonly SplitDictionary<(int Paths, WatchedPath? Guess)> _recursive = new();
    private readonly WatchRoom _room = new();
    private int _removedAtOnce;

    // What was removed lately for watches that still had no room afterwards.
    private int _removedInVain;

    // The paths whose spent watches are not removed yet, and what removing all of them costs, in watches.
    private readonly Queue<(WatchedPath Path, int Cost)> _spent = [];
    private readonly List<Watcher> _found = [];
    private int _spentCost;

    internal WatchTable() => Firing = new WatchFiring(this, _paths);

    /// <summary>
    /// Finds where a session's client comes from, by the session's id. Sessions of one origin cannot take all watches.
    /// Sessions without an origin share one.
    /// </summary>
    public Func<long, object?>? Origins { get => _room.Origins; set => _room.Origins = value; }

    /// <summary>How many watches there may be.</summary>
    public WatchLimits Limits { get; set; } = new();

    /// <summary>Bytes that all watches take, estimated.</summary>
    public long Bytes => _room.Bytes;

    /// <summary>Whether spent watches, or those of departed sessions, wait for <see cref="RemoveSome"/>.</summary>
    public bool IsRemoving => _leaving.Count > 0 || _spent.Count > 0;

    /// <summary>Number of pairs of session and path. All counts include those that wait for removal.</summary>
    public int Count => _room.Count;

    /// <summary>Number of paths watched.</summary>
    public int PathCount => _paths.Count;

    /// <summary>Number of sessions with watches.</summary>
    public int SessionCount => _bySession.Count;

    /// <summary>The sessions with watches. Do not keep the list across a change.</summary>
    public IReadOnlyCollection<long> SessionIds => _bySession.Keys;

    /// <summary>Turns an entry's changes into events.</summary>
    internal WatchFiring Firing { get; }

    /// <summary>What removing marked watches has cost so far. Reads that set watches pay their part.</summary>
    internal long RemovalWork { get; private set; }

    /// <summary>Whether any session watches recursively.</summary>
    internal bool HasRecursive => _recursive.Count > 0;

    /// <summary>
    /// Copies of a session's paths. The table may change between the steps. The list then has every watch that stayed,
    /// and may have some that came or went.
    /// </summary>
    public IEnumerable<byte[]> PathsOf(long sessionId) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher)
            ? watcher.Paths.Keys.ToArray().Where(path => ArmedKindsOf(watcher, path) != WatchKinds.None)
                .Select(path => _paths[path].ToArray())
            : [];

    /// <summary>The sessions that watch a path, and with which kinds.</summary>
    public List<KeyValuePair<long, WatchKinds>> SessionsOf(byte[] path)
    {
        if (_paths.Find(path) is not { } watched)
        {
            return [];
        }

        var watchers = new List<Watcher>();
        _paths.List(watched, (DataKinds | ChildKinds) & ~_paths.SpentAt(watched), watchers);
        return watchers.ConvertAll(one => KeyValuePair.Create(one.SessionId, ArmedKindsOf(one, watched)));
    }

    /// <summary>What a session has set at a path.</summary>
    public WatchKinds KindsOf(long sessionId, ReadOnlySpan<byte> path) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher) && _paths.Find(path) is { } watched
            ? ArmedKindsOf(watcher, watched)
            : WatchKinds.None;

    private WatchKinds ArmedKindsOf(Watcher watcher, WatchedPath watched) =>
        _paths.KindsOf(watcher, watched) & ~_paths.SpentAt(watched);

    /// <summary>
    /// Estimates how many sessions a change of a znode would look at, to find those that get an event. The znode need
    /// not exist.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="withParent">Whether the parent's children change too.</param>
    internal int WatchersOf(ReadOnlySpan<byte> path, bool withParent = true)
    {
        // Two look-ups for each write pay off only if many sessions watch, or if each of them costs much.
        // Sessions that have left count too, because a write passes their watches until these are removed.
        const int Many = 16;
        if (SessionCount + _leaving.Count < (CostOf(path) > 1 ? 1 : Many) || path.IsEmpty)
        {
            return 0;
        }

        int folder = Math.Max(1, path.LastIndexOf((byte)'/'));
        int count = CountAt(_paths.Find(path)) + (withParent ? CountAt(_paths.Find(path[..folder])) : 0);
        ulong hash = ZnodeTree.RootHash;
        int names = _recursive.Count > 0 ? CoordLimits.MaxPathNames : 0;
        for (ReadOnlySpan<byte> rest = path; names > 0 && rest.Length > 1; names--)
        {
            count += CountAt(_recursive[hash].Guess);
            hash = WatchersAbove.HashNext(hash, ref rest);
        }

        return count;
    }

    /// <summary>The work of a watch or an event grows with its path. So one of a long path counts as several.</summary>
    public static int CostOf(ReadOnlySpan<byte> path) => 1 + (path.Length / BytesPerWatch);

    /// <summary>The same for many events of one path. Rounding each of them down could hide half of the work.</summary>
    internal static long CostOf(int pathBytes, long events) =>
        events + (events * ExtraBytesOf(pathBytes) / BytesPerWatch);

    /// <summary>The bytes of a path that the cost of one event does not include.</summary>
    internal static int ExtraBytesOf(int pathBytes) => Math.Max(0, pathBytes - ShortPathBytes);

    /// <summary>The work of setting or removing a watch, in the same unit. A recursive one hashes each name.</summary>
    internal static int CostOfChange(ReadOnlySpan<byte> path) => CostOf(path) + (path.Count((byte)'/') / NamesPerWatch);

    private int CountAt(WatchedPath? path) => path is { } watched ? _paths.CountAt(watched) : 0;

    /// <summary>Whether a session may watch a path, which it may already do.</summary>
    public bool HasRoom(long sessionId, ReadOnlySpan<byte> path) =>
        HasRoom(sessionId, path, mayRemove: _removedInVain < MostRemovedInVain);

    /// <summary>The same, but the caller decides whether watches of departed sessions may be removed for it.</summary>
    internal bool HasRoom(long sessionId, ReadOnlySpan<byte> path, bool mayRemove)
    {
        if (path.Length > CoordLimits.MaxWatchedPathBytes)
        {
            return false;
        }

        (bool mayHaveLeft, int removed) = (mayRemove && _leaving.Count > 0, 0);
        while (!_room.Allows(Limits, sessionId, _bySession.GetValueOrDefault(sessionId), path)
            && !HasPlace(sessionId, path))
        {
            if (_spent.Count > 0)
            {
                // A client may set a new watch as soon as an old one has fired.
                RemoveSpent(Few * CostOf(path));
            }
            else if (mayHaveLeft)
            {
                // The same after a reconnect. One step is enough, and a hopeless request must not take long.
                mayHaveLeft = false;
                removed = RemoveLeaving(Few * (3 + CostOf(path)));
                RemovalWork += (long)ReadWork.Watch * removed;
            }
            else
            {
                _removedInVain += removed;
                return false;
            }
        }

        return true;
    }

    private bool HasPlace(long sessionId, ReadOnlySpan<byte> path) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher) && _paths.Find(path) is { } watched
        && watcher.Paths.ContainsKey(watched);

    internal void Add(long sessionId, CallerIdentities who, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        Invariant.Check(kinds != WatchKinds.None);
        if (_spent.Count > 0 && _paths.Find(path) is { } known && (_paths.SpentAt(known) & kinds) != 0)
        {
            // The path's mark must not spend the new watch.
            RemoveSpentAt(known);
        }

        ref Watcher? watcher = ref CollectionsMarshal.GetValueRefOrAddDefault(_bySession, sessionId, out _);
        watcher ??= new Watcher(sessionId, _room.OriginOf(sessionId)) { Who = who };
        watcher.Who = who;
        WatchedPath watched = _paths.Intern(path);
        WatchKinds before = _paths.KindsOf(watcher, watched);
        if (before == WatchKinds.None)
        {
            _room.Note(watcher, path, 1, isShared: _paths.CountAt(watched) > 0);
        }

        Update(watcher, watched, before, before | kinds);
    }

    /// <summary>Removes kinds. Returns false if none of them was set.</summary>
    internal bool Remove(long sessionId, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        if ((KindsOf(sessionId, path) & kinds) == 0)
        {
            return false;
        }

        Spend(_bySession[sessionId], _paths.Find(path)!.Value, kinds);
        return true;
    }

    /// <summary>
    /// The session's connection is gone, and none of its watches fires any more. A few are removed at once, many by
    /// <see cref="RemoveSome"/>.
    /// </summary>
    internal void Forget(long sessionId)
    {
        if (_bySession.Remove(sessionId, out Watcher? watcher))
        {
            watcher.Leave();
            if (watcher.Bytes <= Few * BytesPerWatch && _removedAtOnce < MostRemovedAtOnce)
            {
                _removedAtOnce += RemoveOf(watcher, int.MaxValue);
            }
            else
            {
                _leaving.Enqueue(watcher);
            }
        }
    }

    /// <summary>
    /// Removes about this many spent watches, and as many of departed sessions. One of a long path counts as several.
    /// </summary>
    public void RemoveSome(int most)
    {
        RemoveSpent(most);
        // Writes must pass these watches until they are gone. If they do, it pays to remove them faster.
        most = Math.Max(most, (int)Math.Min(Firing.TakePassed(), MostRemovedAtOnce));
        (_removedAtOnce, _removedInVain) = (0, Math.Max(0, _removedInVain - MostRemovedInVain));
        RemoveLeaving(most - RemovePassed(most));
    }

    // The watches that writes have passed go first. Otherwise each write would pass them until all others are gone.
    // A path's number may belong to another path by now, which does no harm.
    private int RemovePassed(int most)
    {
        int removed = 0;
        foreach (WatchedPath watched in Firing.PassedPaths)
        {
            _paths.List(watched, removed < most ? DataKinds | ChildKinds : WatchKinds.None, _found, haveLeft: true);
            for (int i = _found.Count - 1; i >= 0 && removed < most; i--)
            {
                removed += CostOfChange(_paths[watched]);
                Spend(_found[i], watched, DataKinds | ChildKinds);
            }
        }

        _found.Clear();
        Firing.PassedPaths.Clear();
        return removed;
    }

    private int RemoveLeaving(int most)
    {
        int removed = 0;
        while (removed < most && _leaving.TryPeek(out Watcher? watcher))
        {
            removed += RemoveOf(watcher, most - removed);
            if (watcher.Paths.Count == 0)
            {
                _leaving.Dequeue();
            }
        }

        return removed;
    }

    private int RemoveOf(Watcher watcher, int most)
    {
        int removed = 0;
        while (removed < most && watcher.Remaining.MoveNext())
        {
            WatchedPath watched = watcher.Remaining.Current;
            removed += CostOfChange(_paths[watched]);
            Update(watcher, watched, _paths.KindsOf(watcher, watched), WatchKinds.None);
        }

        return removed;
    }

    /// <summary>
    /// The most events of one entry. Beyond it, the sessions with the most events lose their connections. Tests set
    /// less.
    /// </summary>
    public int MaxEvents { get; set; } = CoordLimits.MaxEntryEvents;

    /// <summary>Removes kinds of a watch, if it has them.</summary>
    internal void Spend(Watcher watcher, WatchedPath watched, WatchKinds spent)
    {
        WatchKinds set = _paths.KindsOf(watcher, watched);
        Update(watcher, watched, set, set & ~spent);
    }

    /// <summary>
    /// Spends a one-shot kind for all watchers of a path, and leaves their removal to <see cref="RemoveSome"/>.
    /// Removing a watch takes longer than reporting its event. Returns false if too many wait for that already.
    /// </summary>
    internal bool TryMarkSpent(WatchedPath watched, WatchKinds kind, int watchers)
    {
        ref WatchKinds spent = ref _paths.SpentAt(watched);
        long cost = (long)watchers * CostOf(_paths[watched]);
        if ((spent & kind) == 0 && _spentCost + cost <= MaxEvents)
        {
            spent |= kind;
            _spent.Enqueue((watched, (int)cost));
            _spentCost += (int)cost;
        }

        return (spent & kind) != 0;
    }

    // A path's number may belong to another path by now. That does no harm, because the mark goes with its path.
    private void RemoveSpent(int most)
    {
        while (most > 0 && _spent.TryDequeue(out (WatchedPath Path, int Cost) next))
        {
            _spentCost -= next.Cost;
            most -= 1 + RemoveSpentAt(next.Path);
        }
    }

    // Returns its cost, in watches.
    private int RemoveSpentAt(WatchedPath watched)
    {
        (WatchKinds spent, _paths.SpentAt(watched)) = (_paths.SpentAt(watched), WatchKinds.None);
        int cost = _paths.List(watched, spent, _found);
        for (int i = _found.Count - 1; i >= 0; i--)
        {
            cost += CostOf(_paths[watched]);
            Spend(_found[i], watched, spent);
        }

        _found.Clear();
        RemovalWork += (long)ReadWork.Event * cost;
        return cost;
    }

    /// <summary>Looks a folder up, if a path with recursive watches has its hash. Otherwise returns false.</summary>
    internal bool TryFindRecursive(ReadOnlySpan<byte> folder, ulong hash, out WatchedPath? watched)
    {
        watched = null;
        if (_recursive[hash] is not { Paths: > 0 } known)
        {
            return false;
        }

        watched = known.Guess is { } guess && folder.SequenceEqual(_paths[guess]) ? guess : _paths.Find(folder);
        if (known.Guess is null && watched is { } found && _paths.CountRecursiveAt(found) > 0)
        {
            _recursive.GetOrAdd(hash).Guess = found;
        }

        return true;
    }

    private void Update(Watcher watcher, WatchedPath watched, WatchKinds before, WatchKinds after)
    {
        if (before == after)
        {
            return;
        }

        CountChange(watched, before, after);
        if (after != WatchKinds.None)
        {
            _paths.Set(watcher, watched, after);
            return;
        }

        _room.Note(watcher, _paths[watched], -1, isShared: _paths.CountAt(watched) > 1);
        _paths.Remove(watcher, watched);
        if (watcher.Paths.Count == 0 && !watcher.HasLeft)
        {
            _bySession.Remove(watcher.SessionId);
        }
        else if (!watcher.HasLeft && Sparse.Is(watcher.Paths.Count, watcher.Paths.EnsureCapacity(0)))
        {
            watcher.Paths.TrimExcess();
        }
    }

    private void CountChange(WatchedPath watched, WatchKinds before, WatchKinds after)
    {
        int recursive = Has(after, WatchKinds.PersistentRecursive) - Has(before, WatchKinds.PersistentRecursive);
        // Only the first and the last watcher of a path count, because a deep path takes long to hash.
        if (recursive != 0 && _paths.CountRecursiveAt(watched) == (recursive > 0 ? 0 : 1))
        {
            CountRecursive(watched, recursive);
        }

        Invariant.Check(Count >= 0);

        static int Has(WatchKinds kinds, WatchKinds wanted) => (kinds & wanted) != 0 ? 1 : 0;
    }

    private void CountRecursive(WatchedPath watched, int more)
    {
        ulong hash = HashOf(_paths[watched]);
        ref (int Paths, WatchedPath? Guess) known = ref _recursive.GetOrAdd(hash);
        known.Paths += more;
        Invariant.Check(known.Paths >= 0);
        // The guess must not outlive its last watch.
        known.Guess = more > 0 ? known.Guess ?? watched : known.Guess == watched ? null : known.Guess;
        if (known.Paths == 0)
        {
            _recursive.Remove(hash);
        }
    }

    // Clients may name something that is not a path. It gets a hash of its own, and nothing is ever below it.
    private static ulong HashOf(ReadOnlySpan<byte> path)
    {
        if (path.IsEmpty || path.IndexOf("//"u8) >= 0)
        {
            return (ulong)BytesComparer.Instance.GetHashCode(path);
        }

        ulong hash = ZnodeTree.RootHash;
        for (ReadOnlySpan<byte> rest = path.SequenceEqual("/"u8) ? default : path; !rest.IsEmpty;)
        {
            hash = WatchersAbove.HashNext(hash, ref rest);
        }

        return hash;
    }
}
