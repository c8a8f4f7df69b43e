using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Follows a group on Orleans.Coord, and yields only lists that it really had. Events name the members that come and
/// go, so a change costs one round trip whatever the group's size. That round trip reads the new members, and then the
/// group's stat. Its answer comes after all events of a transaction, and its cversion shows whether any were missed.
/// After such a gap the server's history names the changes. If that fails too, the whole group is read.
/// </summary>
/// <param name="client">The watcher's session.</param>
/// <param name="path">The group's znode.</param>
/// <param name="read">Reads the members with these names. It returns null if one has left.</param>
internal sealed class GroupStates(
    ICoordClient client, string path, Func<IEnumerable<string>, Task<IReadOnlyList<GroupMember>?>> read)
{
    private readonly SortedList<string, GroupMember> _members = new(StringComparer.Ordinal);

    // The names that have changed since the last list, and whether each is there afterwards.
    private readonly Dictionary<string, bool> _changes = new(StringComparer.Ordinal);

    // The names that this session could not read. No event tells of a new right, so each round tries them again.
    private readonly HashSet<string> _unread = new(StringComparer.Ordinal);

    // The group's czxid, pzxid and cversion at the last list, and after the changes. They are 0 if it is missing.
    private Stat? _shown;
    private Stat _expected;

    // The events up to this zxid are noted already, because the history or the whole group was read.
    private long _caughtUpTo;
    private bool _hasGap;
    private bool _isDue;

    public async IAsyncEnumerable<IReadOnlyList<GroupMember>> ReadAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // A replaced client only reports that the children have changed, so with it each change is a gap.
        WatchBuffer? waiting = null;
        IAsyncEnumerable<WatchEvent> events = client is CoordClient own
            ? own.WatchBothScopesAsync(path, out waiting, cancellationToken)
            : client.WatchAsync(path, WatchScope.Znode, cancellationToken);
        await foreach (WatchEvent first in events.ConfigureAwait(false))
        {
            Note(first);
            waiting?.TakeAll().ForEach(Note);
            while (_isDue)
            {
                _isDue = false;
                if (await TryRefreshAsync(waiting, cancellationToken).ConfigureAwait(false))
                {
                    yield return _members.Values.ToArray();
                }

                waiting?.TakeAll().ForEach(Note);
            }
        }
    }

    private bool IsOfMember(WatchEvent what) => what.Path != path && Paths.ParentOf(what.Path) == path;

    private bool IsJoinOrLeave(WatchEvent what) =>
        what.Kind is WatchEventKind.Created or WatchEventKind.Deleted && what.Zxid > _caughtUpTo && IsOfMember(what);

    private bool ShowsGap(WatchEvent what) => what switch
    {
        // A resync has no zxid, and neither has an event that is delivered after a reconnect.
        { Zxid: <= 0 } => true,
        { Kind: WatchEventKind.DataChanged } => false,
        // Either the group itself came or went, or a member that this session may not read, which has no event.
        _ => what.Path == path && what.Zxid > _expected.Pzxid,
    };

    private void Note(WatchEvent what)
    {
        if (ShowsGap(what))
        {
            (_hasGap, _isDue) = (true, true);
        }
        else if (IsJoinOrLeave(what))
        {
            _changes[Paths.NameOf(what.Path)] = what.Kind == WatchEventKind.Created;
            _expected = _expected with { Pzxid = what.Zxid, Cversion = unchecked(_expected.Cversion + 1) };
            _isDue = true;
        }
        else if (what.Zxid > _caughtUpTo && IsOfMember(what))
        {
            // New data shows in the next list.
            _changes[Paths.NameOf(what.Path)] = true;
        }
    }

    // Returns false if nothing has changed, or if the group has changed again meanwhile. Another round then follows.
    private async Task<bool> TryRefreshAsync(WatchBuffer? waiting, CancellationToken cancellationToken)
    {
        bool hadGap = _hasGap;
        if (hadGap && !await TryCatchUpAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        foreach (string name in _unread)
        {
            _changes.TryAdd(name, true);
        }

        Task<IReadOnlyList<GroupMember>?> reading;
        Task<Stat>? looking;
        using (new RequestBatch(client))
        {
            reading = read(_changes.Where(static name => name.Value).Select(static name => name.Key));
            looking = hadGap ? null : LookAsync(cancellationToken);
        }

        looking?.Forget();
        IReadOnlyList<GroupMember>? found = await reading.ConfigureAwait(false);
        Stat? now = looking is null ? null : await looking.ConfigureAwait(false);
        List<WatchEvent> later = waiting?.TakeAll() ?? [];
        bool isReal = (now is not { } stat || AreChangesWhole(stat, later))
            && found is not null && found.All(member => member.FencingToken <= _expected.Pzxid);
        if (isReal)
        {
            Show(found!);
        }

        later.ForEach(Note);
        return isReal;
    }

    // Whether the changes miss nothing up to their zxid. Events that came later may explain the rest of the cversion.
    private bool AreChangesWhole(Stat now, List<WatchEvent> later)
    {
        int explained = later.Count(what => what.Zxid <= now.Pzxid && IsJoinOrLeave(what));
        if (now.Czxid != _expected.Czxid || now.Cversion != unchecked(_expected.Cversion + explained))
        {
            (_hasGap, _isDue) = (true, true);
            return false;
        }

        // The rest of the last transaction may also be new data, which alone would cause no further round.
        bool isHalf = later.Exists(what => what.Zxid == _expected.Pzxid && what.Zxid > _caughtUpTo && IsOfMember(what));
        _isDue |= isHalf;
        return !isHalf && !later.Exists(static what => what.Zxid <= 0);
    }

    private void Show(IReadOnlyList<GroupMember> found)
    {
        _unread.Clear();
        _unread.UnionWith(_changes.Where(static name => name.Value).Select(static name => name.Key));
        _unread.ExceptWith(found.Where(static member => member.FencingToken > 0).Select(static member => member.Id));
        foreach (GroupMember member in found)
        {
            _members[member.Id] = member;
            _changes.Remove(member.Id);
        }

        foreach (string gone in _changes.Keys)
        {
            _members.Remove(gone);
        }

        _changes.Clear();
        _shown = _expected;
    }

    // Returns false if nobody has come or gone since the last list. The gap then stays until somebody does.
    private async Task<bool> TryCatchUpAsync(CancellationToken cancellationToken)
    {
        if (_shown is { } shown)
        {
            Stat now = await LookAsync(cancellationToken).ConfigureAwait(false);
            _changes.Clear();
            (_expected, _caughtUpTo) = (shown, shown.Pzxid);
            if ((shown.Czxid, shown.Pzxid) == (now.Czxid, now.Pzxid))
            {
                return false;
            }

            _hasGap = shown.Czxid != now.Czxid
                || !await TryReadHistoryAsync(now, cancellationToken).ConfigureAwait(false);
        }

        if (_hasGap)
        {
            await ListAsync(cancellationToken).ConfigureAwait(false);
        }

        (_caughtUpTo, _hasGap, _isDue) = (_expected.Pzxid, false, false);
        return true;
    }

    private async Task<bool> TryReadHistoryAsync(Stat now, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (WatchEvent change in
                client.ReadChangesAsync(path, _expected.Pzxid, cancellationToken).ConfigureAwait(false))
            {
                // Later joins and leaves have events. Data may have been written during the gap.
                if (change.Zxid <= now.Pzxid || change.Kind == WatchEventKind.DataChanged)
                {
                    Note(change);
                }
            }
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.HistoryLost or CoordErrorCode.Unimplemented)
        {
            return false;
        }

        // The history leaves out znodes that this session may not read, but the cversion counts them.
        return _expected.Cversion == now.Cversion;
    }

    private async Task ListAsync(CancellationToken cancellationToken)
    {
        ZnodeChildren? all = await client.ListAsync(path, cancellationToken).ConfigureAwait(false);
        _expected = all?.Stat ?? default;
        _unread.Clear();
        _changes.Clear();
        foreach (string name in _members.Keys)
        {
            _changes[name] = false;
        }

        foreach (string name in all?.Names ?? [])
        {
            _changes[name] = true;
        }
    }

    private async Task<Stat> LookAsync(CancellationToken cancellationToken) =>
        await client.InsistAsync(() => client.ExistsAsync(path, cancellationToken)).ConfigureAwait(false) ?? default;
}
