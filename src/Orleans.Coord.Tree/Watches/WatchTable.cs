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

    // Even the shortest list must be fetched from memory, and its verdict must be kept.
    private const int EventsOfVerdict = 3;
    private const int ManyJudged = 1024;
    private const int WatchersPerVisit = 8;

    // Thousands of connections may end in one turn. The watches beyond these wait for later turns.
    private const int MostRemovedAtOnce = 10_000;

    private readonly WatchIndex _paths = new();
    private readonly Dictionary<long, Watcher> _bySession = [];
    private readonly Queue<Watcher> _leaving = [];

    // For each hash, the number of paths with recursive watches. So one pass over a znode's path finds those above
    // it. Paths may share a hash, so the guess must be checked.
    private readonly Dictionary<ulong, (int Paths, WatchedPath? Guess)> _recursive = new(BytesComparer.Instance);
    private readonly WatchersAbove _above;
    private readonly Audiences _audiences;

    // Whether sessions may read znodes with these lists. Each entry asks only once.
    private readonly Dictionary<(Watcher, AclList), bool> _judged = [];
    private readonly WatchRoom _room = new();
    private readonly EventRun _run = new();

    // The recursive watchers of the entry's last change, and the list that they were judged by.
    private (long Above, AclList Acl)? _told;
    private long _trigger;
    private long _entry;
    private int _events;
    private int _share;
    private long _visits;
    private long _passed;
    private int _removedAtOnce;

    internal WatchTable() => (_above, _audiences) = (new WatchersAbove(FindRecursive), new Audiences(_paths));

    /// <summary>
    /// Finds where a session's client comes from, by the session's id. Sessions of one origin cannot take all watches.
    /// Sessions without an origin share one.
    /// </summary>
    public Func<long, object?>? Origins { get => _room.Origins; set => _room.Origins = value; }

    /// <summary>How many watches there may be.</summary>
    public WatchLimits Limits { get; set; } = new();

    /// <summary>The paths that many sessions watch.</summary>
    public WatchCrowds Crowds { get; } = new();

    /// <summary>Bytes that all watches take, estimated.</summary>
    public long Bytes => _room.Bytes;

    /// <summary>Whether watches of departed sessions wait for <see cref="RemoveSome"/>.</summary>
    public bool IsRemoving => _leaving.Count > 0;

    /// <summary>Number of pairs of session and path.</summary>
    public int Count => _room.Count;

    /// <summary>
    /// Number of pairs that ZooKeeper would have in its table of data watches (all except pure child watches).
    /// </summary>
    public int DataWatchCount { get; private set; }

    /// <summary>Number of pairs that ZooKeeper would have in its table of child watches.</summary>
    public int ChildWatchCount { get; private set; }

    /// <summary>Number of paths watched.</summary>
    public int PathCount => _paths.Count;

    /// <summary>Number of sessions with watches.</summary>
    public int SessionCount => _bySession.Count;

    /// <summary>The sessions with watches. Do not keep the list across a change.</summary>
    public IReadOnlyCollection<long> SessionIds => _bySession.Keys;

    /// <summary>
    /// Copies of a session's paths. The table may change between the steps. The list then has every watch that stayed,
    /// and may have some that came or went.
    /// </summary>
    public IEnumerable<byte[]> PathsOf(long sessionId) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher)
            ? watcher.Paths.Keys.ToArray().Where(watcher.Paths.ContainsKey).Select(path => _paths[path].ToArray())
            : [];

    /// <summary>The sessions that watch a path, and with which kinds.</summary>
    public List<KeyValuePair<long, WatchKinds>> SessionsOf(byte[] path)
    {
        if (_paths.Find(path) is not { } watched)
        {
            return [];
        }

        var watchers = new List<Watcher>();
        _paths.List(watched, DataKinds | ChildKinds, watchers);
        return watchers.ConvertAll(one => KeyValuePair.Create(one.SessionId, _paths.KindsOf(one, watched)));
    }

    /// <summary>What a session has set at a path.</summary>
    public WatchKinds KindsOf(long sessionId, ReadOnlySpan<byte> path) =>
        _bySession.TryGetValue(sessionId, out Watcher? watcher) && _paths.Find(path) is { } watched
            ? _paths.KindsOf(watcher, watched)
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
        int count = CountAt(_paths.Find(path)) + CountAt(_paths.Find(path[..folder]));
        ulong hash = ZnodeTree.RootHash;
        int names = _recursive.Count > 0 ? CoordLimits.MaxPathNames : 0;
        for (ReadOnlySpan<byte> rest = path; names > 0 && rest.Length > 1; names--)
        {
            count += CountAt(_recursive.GetValueOrDefault(hash).Guess);
            hash = WatchersAbove.HashNext(hash, ref rest);
        }

        return count;
    }

    /// <summary>The work of a watch or an event grows with its path. So one of a long path counts as several.</summary>
    public static int CostOf(ReadOnlySpan<byte> path) => 1 + (path.Length / BytesPerWatch);

    private int CountAt(WatchedPath? path) => path is { } watched ? _paths.CountAt(watched) : 0;

    /// <summary>Whether a session may watch a path, which it may already do.</summary>
    public bool HasRoom(long sessionId, ReadOnlySpan<byte> path)
    {
        if (path.Length > CoordLimits.MaxWatchedPathBytes)
        {
            return false;
        }

        return _room.Allows(Limits, sessionId, _bySession.GetValueOrDefault(sessionId), path)
            || KindsOf(sessionId, path) != WatchKinds.None;
    }

    internal void Add(long sessionId, CallerIdentities who, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        Invariant.Check(kinds != WatchKinds.None);
        ref Watcher? watcher = ref CollectionsMarshal.GetValueRefOrAddDefault(_bySession, sessionId, out _);
        watcher ??= new Watcher(sessionId, _room.OriginOf(sessionId)) { Who = who };
        watcher.Who = who;
        WatchedPath watched = _paths.Intern(path);
        WatchKinds before = _paths.KindsOf(watcher, watched);
        if (before == WatchKinds.None)
        {
            _room.Note(watcher, path, 1);
        }

        Update(watcher, watched, before, before | kinds);
    }

    /// <summary>Removes kinds. Returns false if none of them was set.</summary>
    internal bool Remove(long sessionId, ReadOnlySpan<byte> path, WatchKinds kinds)
    {
        WatchKinds before = KindsOf(sessionId, path);
        if ((before & kinds) == 0)
        {
            return false;
        }

        Update(_bySession[sessionId], _paths.Find(path)!.Value, before, before & ~kinds);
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

    /// <summary>Removes watches of departed sessions, up to a number. One of a long path counts as several.</summary>
    public void RemoveSome(int most)
    {
        // Writes must pass these watches until they are gone. If they do, it pays to remove them faster.
        most = Math.Max(most, (int)Math.Min(_passed / WatchersPerVisit, MostRemovedAtOnce));
        (_removedAtOnce, _passed) = (0, 0);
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
        foreach ((WatchedPath watched, _) in watcher.Paths)
        {
            if (removed >= most)
            {
                break;
            }

            removed += CostOf(_paths[watched]);
            Update(watcher, watched, _paths.KindsOf(watcher, watched), WatchKinds.None);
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
        _run.BeginEntry();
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

    /// <summary>Reports the events that sessions share. Call it after the entry's last trigger.</summary>
    internal void EndRun(ApplyResult result)
    {
        _run.End(result);
        _told = null;
    }

    /// <summary>Ends the entry. Returns its work besides the events, in visits.</summary>
    internal long EndEntry()
    {
        long visits = _audiences.Passed + _visits;
        _passed += _audiences.Passed;
        _audiences.Clear();
        _visits = 0;
        return visits;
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
        WatchedPath? watched = _paths.Find(path);
        if (type != WatchEventType.NodeChildrenChanged)
        {
            bool isShared = TryShare(type, path, acl, result);
            if (watched is not null)
            {
                FireAt(type, path, watched.Value, DataKinds, WatchKinds.Data, acl, ref shared, result);
            }

            if (!isShared)
            {
                FireRecursive(type, path, acl, ref shared, result);
            }
        }

        if (watched is not null && type is (WatchEventType.NodeChildrenChanged or WatchEventType.NodeDeleted))
        {
            FireAt(type, path, watched.Value, ChildKinds, WatchKinds.Child, acl, ref shared, result);
        }

        return watched is not null;
    }

    // Adds a change to the run, if it has the same recursive watchers as the last one and the entry has room for it.
    private bool TryShare(WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ApplyResult result)
    {
        if (_told is not { } told || path.Length == 1)
        {
            return false;
        }

        List<Watcher> above = _above.Of(path);
        bool isSame = told == (_above.Version, acl) && _events + _run.Cost <= MaxEvents;
        foreach (Watcher watcher in isSame && !_run.IsOpen ? CollectionsMarshal.AsSpan(above) : [])
        {
            if (acl.IsPublic || _judged.GetValueOrDefault((watcher, acl)))
            {
                _run.Join(watcher, result);
            }
        }

        if (!isSame || !_run.IsOpen || _events + _run.Cost + _run.CostOf(path) > MaxEvents)
        {
            EndRun(result);
            return false;
        }

        _run.Add(_trigger, type, path, result);
        return true;
    }

    private void FireRecursive(
        WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ref byte[]? shared, ApplyResult result)
    {
        if (_recursive.Count == 0 || path.Length == 1)
        {
            return;
        }

        bool hasLeft = false;
        List<Watcher> above = _above.Of(path);
        _told = above.Count > 1 ? (_above.Version, acl) : null;
        foreach (Watcher watcher in above)
        {
            if (watcher.HasLeft || IsOverrun(watcher, path, acl, result))
            {
                hasLeft = true;
            }
            else
            {
                Tell(watcher, type, path, acl, ref shared, result);
            }
        }

        foreach (Watcher watcher in _above.Repeated)
        {
            result.Judged.Add((watcher.SessionId, WatchersAbove.ManyRepeats));
        }

        _above.Repeated.Clear();
        if (hasLeft)
        {
            // The entry's other events need not pass these sessions again.
            _above.Clear();
        }
    }

    private void FindRecursive(ReadOnlySpan<byte> folder, ulong hash, List<Watcher> found)
    {
        if (!_recursive.TryGetValue(hash, out (int Paths, WatchedPath? Guess) known))
        {
            return;
        }

        _visits += CostOf(folder) - 1;
        WatchedPath? watched =
            known.Guess is { } guess && folder.SequenceEqual(_paths[guess]) ? guess : _paths.Find(folder);
        if (watched is null)
        {
            return;
        }

        List<Watcher> audience = _audiences.Of(watched.Value, WatchKinds.PersistentRecursive);
        found.AddRange(audience);
        _visits += audience.Count / WatchersPerVisit;
        if (known.Guess is null && audience.Count > 0)
        {
            _recursive[hash] = known with { Guess = watched };
        }
    }

    private void FireAt(
        WatchEventType type,
        ReadOnlySpan<byte> path,
        WatchedPath watched,
        WatchKinds kinds,
        WatchKinds spent,
        AclList acl,
        ref byte[]? shared,
        ApplyResult result)
    {
        // Goes backwards, because the last watcher is the cheapest to remove.
        List<Watcher> audience = _audiences.Of(watched, kinds);
        for (int i = audience.Count - 1; i >= 0; i--)
        {
            Watcher watcher = audience[i];
            if (!IsOverrun(watcher, path, acl, result))
            {
                Tell(watcher, type, path, acl, ref shared, result);
                WatchKinds set = _paths.KindsOf(watcher, watched);
                Update(watcher, watched, set, set & ~spent);
            }
        }
    }

    private void Tell(
        Watcher watcher, WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ref byte[]? shared,
        ApplyResult result)
    {
        if (watcher.LastTrigger != _trigger && !_run.HasTold(watcher, _trigger) && MayRead(watcher, acl, result))
        {
            _run.Flush(watcher, result);
            shared ??= path.ToArray();
            _visits += CostOf(path) - 1;
            result.Events.Add(new WatchEvent(watcher.SessionId, type, shared));
        }

        watcher.LastTrigger = _trigger;
    }

    private bool MayRead(Watcher watcher, AclList acl, ApplyResult result)
    {
        if (acl.IsPublic)
        {
            return true;
        }

        ref bool may = ref CollectionsMarshal.GetValueRefOrAddDefault(_judged, (watcher, acl), out bool isKnown);
        may = isKnown ? may : AclRules.Allows(acl, Permissions.Read, watcher.Who.Encoded);
        _visits += isKnown ? 0 : EventsOfVerdict;
        int unseen = (isKnown ? 0 : EventsOfJudging(watcher, acl)) + (may ? 0 : 1);
        if (unseen > 0)
        {
            _visits += unseen;
            result.Judged.Add((watcher.SessionId, unseen));
        }

        return may;
    }

    // A watcher pays mainly for its own identities. The list's addresses cost little, because they stay in the cache.
    private static int EventsOfJudging(Watcher watcher, AclList acl)
    {
        const int AddressesPerEvent = 200;
        int addresses = acl.Index.IsLong ? acl.Index.AddressCount : 0;
        long identities = ReadWork.Judgement(acl, watcher.Who.Encoded) - (ReadWork.IndexStep * addresses);
        return (CostOfJudging * (int)(identities / ReadWork.Event)) + (addresses / AddressesPerEvent);
    }

    // Once the entry has reported all that it may, drops a session that would get more than an equal share.
    private bool IsOverrun(Watcher watcher, ReadOnlySpan<byte> path, AclList acl, ApplyResult result)
    {
        if (watcher.LastEntry != _entry)
        {
            watcher.LastEntry = _entry;
            watcher.Events = 0;
        }

        bool isJudged = acl.IsPublic || _judged.ContainsKey((watcher, acl));
        // The first verdict is free, so that one change can reach all sessions.
        int judging = isJudged ? 0 : (watcher.Events == 0 ? 0 : EventsOfVerdict) + EventsOfJudging(watcher, acl);
        int events = 1 + (path.Length / BytesPerEvent) + judging;
        watcher.Events += events;
        _events += events;
        if (_events + _run.Cost <= MaxEvents || watcher.Events <= _share)
        {
            return false;
        }

        result.Overrun.Add(watcher.SessionId);
        Forget(watcher.SessionId);
        return true;
    }

    private void Update(Watcher watcher, WatchedPath watched, WatchKinds before, WatchKinds after)
    {
        if (before == after)
        {
            return;
        }

        CountChange(watched, before, after);
        Crowds.Note(_paths, watched, before, after);
        if (after != WatchKinds.None)
        {
            _paths.Set(watcher, watched, after);
            return;
        }

        _room.Note(watcher, _paths[watched], -1);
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
        DataWatchCount += Has(after, DataKinds) - Has(before, DataKinds);
        ChildWatchCount += Has(after, ChildKinds) - Has(before, ChildKinds);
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
        ref (int Paths, WatchedPath? Guess) known =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_recursive, hash, out _);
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
        ulong hash = ZnodeTree.RootHash;
        for (ReadOnlySpan<byte> rest = path.SequenceEqual("/"u8) ? default : path; !rest.IsEmpty;)
        {
            hash = WatchersAbove.HashNext(hash, ref rest);
        }

        return hash;
    }
}
