using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Follows a group by the server's history, so that a join costs the same few requests whatever the group's size.
/// </summary>
/// <param name="client">The watcher's session.</param>
/// <param name="path">The group's znode.</param>
/// <param name="read">Reads the members with these names, in order. It returns null if one has left.</param>
internal sealed class LargeGroup(
    ICoordClient client, string path, Func<IEnumerable<string>, Task<IReadOnlyList<GroupMember>?>> read)
{
    private static readonly Comparer<GroupMember> ById =
        Comparer<GroupMember>.Create(static (one, other) => string.CompareOrdinal(one.Id, other.Id));

    private readonly List<GroupMember> _members = [];

    // The group's stat at the moment that the list shows. All its fields are 0 if the group's znode was missing.
    private Stat? _shown;

    public async IAsyncEnumerable<IReadOnlyList<GroupMember>> WatchAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (WatchEvent what in
            client.WatchAsync(path, WatchScope.Znode, cancellationToken).ConfigureAwait(false))
        {
            bool isShown = what.Zxid > 0 && what.Zxid <= _shown?.Pzxid;
            if (!isShown && await TryRefreshAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return _members.ToArray();
            }
        }
    }

    // Returns false if nothing has changed, or if the group has changed again meanwhile. Another event then follows.
    private async Task<bool> TryRefreshAsync(CancellationToken cancellationToken)
    {
        Stat now = await client.InsistAsync(() => client.ExistsAsync(path, cancellationToken)).ConfigureAwait(false)
            ?? default;
        if (_shown is { } same && (same.Czxid, same.Pzxid) == (now.Czxid, now.Pzxid))
        {
            return false;
        }

        Dictionary<string, bool>? changes = _shown is { Czxid: > 0 } before && before.Czxid == now.Czxid
            ? await TryReadChangesAsync(before, now, cancellationToken).ConfigureAwait(false)
            : null;
        IEnumerable<string>? names = changes?.Where(static name => name.Value).Select(static name => name.Key);
        if (names is null)
        {
            ZnodeChildren? all = await client.ListAsync(path, cancellationToken).ConfigureAwait(false);
            (now, names) = (all?.Stat ?? default, all?.Names ?? []);
        }

        if (await read(names).ConfigureAwait(false) is not { } found
            || found.Any(member => member.FencingToken > now.Pzxid))
        {
            return false;
        }

        _members.RemoveAll(member => changes?.ContainsKey(member.Id) != false);
        foreach (GroupMember member in found)
        {
            _members.Insert(~_members.BinarySearch(member, ById), member);
        }

        _shown = now;
        return true;
    }

    // The names that have changed between two stats, and whether each is there afterwards; null if that is unknown.
    private async Task<Dictionary<string, bool>?> TryReadChangesAsync(
        Stat before, Stat after, CancellationToken cancellationToken)
    {
        var changes = new Dictionary<string, bool>(StringComparer.Ordinal);
        int cversion = before.Cversion;
        try
        {
            await foreach (WatchEvent change in
                client.ReadChangesAsync(path, before.Pzxid, cancellationToken).ConfigureAwait(false))
            {
                if (change.Zxid <= after.Pzxid && change.Path != path && Paths.ParentOf(change.Path) == path)
                {
                    changes[Paths.NameOf(change.Path)] = change.Kind != WatchEventKind.Deleted;
                    cversion = unchecked(cversion + (change.Kind == WatchEventKind.DataChanged ? 0 : 1));
                }
            }
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.HistoryLost or CoordErrorCode.Unimplemented)
        {
            return null;
        }

        // The history leaves out znodes that this session may not read, but the cversion counts them.
        return cversion == after.Cversion ? changes : null;
    }
}
