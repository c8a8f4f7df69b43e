using System.Collections.Immutable;

namespace Orleans.Coord.Recipes;

/// <summary>
/// The names of a znode's children, in order, for a caller that asks again and again. A long list is read once, and
/// then brought up to date from the server's history of changes. So the cost of a call does not grow with the list.
/// ZooKeeper has no history, so there each call lists all children. Safe for concurrent use.
/// </summary>
internal sealed class SortedChildren(string path, IComparer<string> order)
{
    // Up to this length, a list is as cheap to read as its changes.
    private const int ShortList = 32;

    private volatile Known? _known;
    private volatile Watch? _watch;

    /// <summary>The current names; null if the znode does not exist.</summary>
    public async Task<ImmutableSortedSet<string>?> ReadAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        // The answer covers at least this zxid. A later call may see some changes twice, which does no harm.
        long zxid = client.LastZxid;
        ImmutableSortedSet<string>? names = _known is { } known && known.Client == client && client.HasChangeHistory
            ? await TryUpdateAsync(known, cancellationToken).ConfigureAwait(false)
            : null;
        names ??= (await client.ListAsync(path, cancellationToken).ConfigureAwait(false))?.Names
            .ToImmutableSortedSet(order);
        _known = names?.Count > ShortList ? new(client, zxid, names) : null;
        return names;
    }

    /// <summary>The names, and their next change. It lists them only if the last call's watch has fired.</summary>
    public async Task<Watched<ImmutableSortedSet<string>?>> WatchAsync(
        ICoordClient client, CancellationToken cancellationToken)
    {
        if (_watch is not { List.Changed.IsCompleted: false } watch || watch.Client != client)
        {
            Watched<ZnodeChildren?> list =
                await client.ListAndWatchAsync(path, cancellationToken).ConfigureAwait(false);
            _watch = watch = new(client, new(list.Value?.Names.ToImmutableSortedSet(order), list.Changed));
        }

        return watch.List;
    }

    /// <summary>Makes the next call list the children. The history leaves out znodes that cannot be read.</summary>
    public void Forget() => _known = null;

    private async Task<ImmutableSortedSet<string>?> TryUpdateAsync(Known known, CancellationToken cancellationToken)
    {
        ImmutableSortedSet<string> names = known.Names;
        try
        {
            await foreach (WatchEvent change in
                known.Client.ReadChangesAsync(path, known.Zxid, cancellationToken).ConfigureAwait(false))
            {
                if (change.Kind != WatchEventKind.DataChanged && Paths.ParentOf(change.Path) == path)
                {
                    string name = Paths.NameOf(change.Path);
                    names = change.Kind == WatchEventKind.Created ? names.Add(name) : names.Remove(name);
                }
            }
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.HistoryLost or CoordErrorCode.Unimplemented)
        {
            return null;
        }

        return names.IsEmpty ? null : names;
    }

    private sealed record Known(ICoordClient Client, long Zxid, ImmutableSortedSet<string> Names);

    private sealed record Watch(ICoordClient Client, Watched<ImmutableSortedSet<string>?> List);
}
