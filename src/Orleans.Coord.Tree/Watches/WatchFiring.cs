using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Turns the changes of one entry into events, within <see cref="WatchTable.MaxEvents"/>. One trigger makes at most one
/// event for each session.
/// </summary>
internal sealed class WatchFiring
{
    // An event of a long path counts as several.
    private const int BytesPerEvent = 64;

    // Judging a long list for many identities takes as long as hundreds of events, and ten times as long if the code
    // has hardly run before.
    private const int CostOfJudging = 4;

    // Even the shortest list must be fetched from memory, and its verdict must be kept.
    private const int EventsOfVerdict = 3;
    private const int ManyJudged = 1024;
    private const int WatchersPerVisit = 8;
    private const int PathBytesPerVisit = 128;

    // Events keep ZooKeeper's order at least until an entry has used this part of its limit.
    private const int PartInOrder = 8;

    // Beyond this part of the limit, an entry leaves the removal of spent watches to later turns.
    private const int PartRemovedAtOnce = 64;

    private readonly WatchTable _table;
    private readonly WatchIndex _paths;
    private readonly WatchersAbove _above;
    private readonly Audiences _audiences;

    // Whether sessions may read znodes with these lists. Each entry asks only once.
    private readonly Dictionary<(Watcher, AclList), bool> _judged = [];
    private readonly EventRun _run = new();

    // The recursive watchers of the entry's last change, and the list that they were judged by.
    private (long Above, AclList Acl)? _told;

    // The parents whose repeated events are put off, and how many each has.
    private Dictionary<WatchedPath, Repeats>? _repeats;
    private long _trigger;
    private long _entry;
    private int _events;
    private int _share;
    private long _visits;
    private long _pathBytes;
    private long _passed;

    public WatchFiring(WatchTable table, WatchIndex paths) =>
        (_table, _paths, _above, _audiences) = (table, paths, new WatchersAbove(FindRecursive), new Audiences(paths));

    // How many more events the entry may have. It is negative beyond the limit.
    private int Room => _table.MaxEvents - _events - _run.Cost;

    /// <inheritdoc cref="Audiences.PassedPaths"/>
    public HashSet<WatchedPath> PassedPaths => _audiences.PassedPaths;

    /// <summary>Returns the work spent on departed watchers since the last call, in visits.</summary>
    public long TakePassed()
    {
        (long passed, _passed) = (_passed, 0);
        return passed / WatchersPerVisit;
    }

    /// <summary>A new entry is about to report what it did.</summary>
    public void BeginEntry()
    {
        _entry++;
        _events = 0;
        _run.BeginEntry();
        _above.Clear();
        if (_judged.Count > 0)
        {
            _judged.Clear();
            if (_judged.Capacity > ManyJudged)
            {
                _judged.TrimExcess();
            }
        }

        _share = 1 + (_table.MaxEvents / Math.Max(1, _table.SessionCount));
    }

    /// <summary>Reports the events that sessions share. Call it after the entry's last trigger.</summary>
    public void EndTriggers(ApplyResult result)
    {
        EndRun(result);
        if (_repeats is not null)
        {
            foreach ((WatchedPath parent, Repeats repeats) in _repeats)
            {
                FireRepeats(parent, repeats, reserve: 0, result);
            }

            _repeats = null;
        }
    }

    /// <summary>Ends the entry. Returns its work besides the events, in visits.</summary>
    public long EndEntry()
    {
        long visits = _audiences.Passed + _visits + (_pathBytes / PathBytesPerVisit);
        _passed += _audiences.Passed;
        _audiences.Clear();
        (_visits, _pathBytes) = (0, 0);
        return visits;
    }

    /// <summary>
    /// Reports to all sessions that watch for this, and spends their one-shot watches. If an entry has more events than
    /// it may, the sessions with more than their share lose their watches, and the result names them. Their connections
    /// close, and they arm their watches again.
    /// </summary>
    /// <param name="type">What happened to the znode itself.</param>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The znode's list. Sessions that may not read the znode are not told (CVE-2024-23944).</param>
    /// <param name="result">Where to append.</param>
    public void Fire(WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ApplyResult result)
    {
        if (_table.Count == 0)
        {
            return;
        }

        WatchedPath? watched = _paths.Find(path);
        bool isDeleted = type == WatchEventType.NodeDeleted;
        if (isDeleted && watched is { } parent && _repeats is not null && _repeats.Remove(parent, out Repeats repeats))
        {
            FireRepeats(parent, repeats, reserve: _table.MaxEvents / 2, result);
        }

        _trigger++;
        byte[]? shared = null;
        bool isShared = TryShare(type, path, acl, result);
        if (watched is not null)
        {
            FireAt(type, path, watched.Value, WatchTable.DataKinds, WatchKinds.Data, acl, ref shared, result);
        }

        if (!isShared)
        {
            FireRecursive(type, path, acl, ref shared, result);
        }

        if (isDeleted && watched is not null)
        {
            FireAt(type, path, watched.Value, WatchTable.ChildKinds, WatchKinds.Child, acl, ref shared, result);
        }
    }

    /// <summary>
    /// Reports a change of a znode's children. A persistent watch gets the same event for each child. If these repeats
    /// could exceed the limit, they come together later: at the end of the entry, or before the znode's deletion.
    /// </summary>
    /// <param name="path">The znode.</param>
    /// <param name="acl">The znode's list.</param>
    /// <param name="mostLeft">The most changes of children that the entry can have after this one.</param>
    /// <param name="result">Where to append.</param>
    /// <returns>Whether there were watches at this path.</returns>
    public bool FireChildren(ReadOnlySpan<byte> path, AclList acl, int mostLeft, ApplyResult result)
    {
        if (_table.Count == 0 || _paths.Find(path) is not { } parent)
        {
            return false;
        }

        if (_repeats is not null && _repeats.TryGetValue(parent, out Repeats repeats) && repeats.Acl == acl)
        {
            _repeats[parent] = repeats with { Count = repeats.Count + 1 };
            return true;
        }

        _trigger++;
        byte[]? shared = null;
        FireAt(
            WatchEventType.NodeChildrenChanged, path, parent, WatchTable.ChildKinds, WatchKinds.Child, acl, ref shared,
            result);
        if (_events + _run.Cost > _table.MaxEvents / PartInOrder
            && (long)_audiences.Of(parent, WatchKinds.Persistent).Count * mostLeft * EventsOf(path) > Room)
        {
            (_repeats ??= []).TryAdd(parent, new Repeats(acl, 0));
        }

        return true;
    }

    private static int EventsOf(ReadOnlySpan<byte> path) => 1 + (path.Length / BytesPerEvent);

    // Repeats tell a client nothing new. So if the entry has no room for them, they are left out, and nobody is cut.
    private void FireRepeats(WatchedPath parent, Repeats repeats, int reserve, ApplyResult result)
    {
        if (repeats.Count == 0 || Room <= reserve)
        {
            return;
        }

        EndRun(result);
        BeginRun(_audiences.Of(parent, WatchTable.ChildKinds), repeats.Acl, result);
        if (_run.IsOpen && _run.CostOf(_paths[parent], repeats.Count) <= Room - reserve)
        {
            byte[] path = _paths[parent].ToArray();
            for (int i = 0; i < repeats.Count; i++)
            {
                _run.Add(_trigger, WatchEventType.NodeChildrenChanged, path, result);
            }
        }

        EndRun(result);
    }

    // Adds a change to the run, if it has the same recursive watchers as the last one and the entry has room for it.
    private bool TryShare(WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ApplyResult result)
    {
        if (_told is not { } told || path.Length == 1)
        {
            return false;
        }

        List<Watcher> above = _above.Of(path);
        bool isSame = told == (_above.Version, acl) && Room >= 0;
        if (isSame && !_run.IsOpen)
        {
            BeginRun(above, acl, result);
        }

        if (!isSame || !_run.IsOpen || _run.CostOf(path) > Room)
        {
            EndRun(result);
            return false;
        }

        _run.Add(_trigger, type, path.ToArray(), result);
        return true;
    }

    // The watchers must have been judged by this list.
    private void BeginRun(List<Watcher> watchers, AclList acl, ApplyResult result)
    {
        foreach (Watcher watcher in watchers)
        {
            if (acl.IsPublic || _judged.GetValueOrDefault((watcher, acl)))
            {
                _run.Join(watcher, result);
            }
        }
    }

    private void EndRun(ApplyResult result)
    {
        _run.End(result);
        _told = null;
    }

    private void FireRecursive(
        WatchEventType type, ReadOnlySpan<byte> path, AclList acl, ref byte[]? shared, ApplyResult result)
    {
        if (!_table.HasRecursive || path.Length == 1)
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
        if (!_table.TryFindRecursive(folder, hash, out WatchedPath? watched))
        {
            return;
        }

        _visits += WatchTable.CostOf(folder) - 1;
        if (watched is null)
        {
            return;
        }

        List<Watcher> audience = _audiences.Of(watched.Value, WatchKinds.PersistentRecursive);
        found.AddRange(audience);
        _visits += audience.Count / WatchersPerVisit;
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
        List<Watcher> audience = _audiences.Of(watched, kinds);
        bool isMarked = audience.Count > 0 && _events + audience.Count > _table.MaxEvents / PartRemovedAtOnce
            && _table.TryMarkSpent(watched, spent, audience.Count);

        // Goes backwards, because the last watcher is the cheapest to remove.
        for (int i = audience.Count - 1; i >= 0; i--)
        {
            Watcher watcher = audience[i];
            if (IsOverrun(watcher, path, acl, result))
            {
                continue;
            }

            Tell(watcher, type, path, acl, ref shared, result);
            if (!isMarked)
            {
                _table.Spend(watcher, watched, spent);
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
            _pathBytes += WatchTable.ExtraBytesOf(path.Length);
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
        int events = EventsOf(path) + judging;
        watcher.Events += events;
        _events += events;
        if (Room >= 0 || watcher.Events <= _share)
        {
            return false;
        }

        result.Overrun.Add(watcher.SessionId);
        _table.Forget(watcher.SessionId);
        return true;
    }

    private readonly record struct Repeats(AclList Acl, int Count);
}
