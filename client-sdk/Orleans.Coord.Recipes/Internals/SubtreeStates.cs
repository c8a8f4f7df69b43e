using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Follows a subtree with one session, and yields only states that it really had. Znodes are read one by one, so a copy
/// can mix older and newer ones. But the event of a write arrives before any answer that shows the write. So after the
/// reads, the events that wait say what the copy misses. It is a real state if all the writes that it misses come after
/// all those that it shows.
/// </summary>
internal sealed class SubtreeStates(ICoordClient client, string path, int maxZnodes)
{
    private const int Together = 256;

    // The znodes to read in the next round.
    private readonly HashSet<string> _stale = new(StringComparer.Ordinal);
    private bool _isAllStale;
    private long _newestZxid;
    private ImmutableSortedDictionary<string, ZnodeData> _copy =
        ImmutableSortedDictionary.Create<string, ZnodeData>(StringComparer.Ordinal);

    /// <exception cref="InvalidOperationException">The subtree has too many znodes.</exception>
    public async IAsyncEnumerable<ImmutableSortedDictionary<string, ZnodeData>> ReadAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The buffer is large, because it must not overflow each time that the whole subtree is read.
        WatchBuffer? waiting = null;
        IAsyncEnumerable<WatchEvent> events = client is CoordClient own
            ? own.WatchSubtreeAsync(path, maxZnodes, out waiting, cancellationToken)
            : client.WatchAsync(path, WatchScope.Subtree, cancellationToken);
        await foreach (WatchEvent first in events.ConfigureAwait(false))
        {
            Note([first, .. waiting?.TakeAll() ?? []]);
            ImmutableSortedDictionary<string, ZnodeData>? lastWhole = null;
            while (_isAllStale || _stale.Count > 0)
            {
                bool isWhole = _isAllStale;
                await RefreshAsync(cancellationToken).ConfigureAwait(false);
                List<WatchEvent> later = waiting?.TakeAll() ?? [];
                (bool isReal, List<WatchEvent> missed) = Compare(later);
                // If connections break during each whole read, events prove nothing. Two equal reads in a row do.
                isReal |= isWhole && lastWhole is not null && StatsOf(lastWhole).SequenceEqual(StatsOf(_copy));
                lastWhole = isWhole ? _copy : null;
                if (isReal)
                {
                    // Otherwise the same znodes are read again. Two that always change together would else take turns.
                    _stale.Clear();
                    yield return _copy;
                }

                Note(missed);
            }
        }
    }

    private static IEnumerable<(string, Stat)> StatsOf(ImmutableSortedDictionary<string, ZnodeData> znodes) =>
        znodes.Select(static znode => (znode.Key, znode.Value.Stat));

    private void Note(List<WatchEvent> events)
    {
        foreach (WatchEvent what in events)
        {
            _isAllStale |= what.Kind == WatchEventKind.Resync;
            _newestZxid = Math.Max(_newestZxid, what.Zxid);
            _stale.Add(what.Path);
        }
    }

    // A resync has no zxid, and neither has an event of ZooKeeper before 3.9. They count as missed, and as early.
    private (bool IsReal, List<WatchEvent> Missed) Compare(List<WatchEvent> later)
    {
        var missed = new List<WatchEvent>();
        var behind = new HashSet<string>(StringComparer.Ordinal);
        foreach (WatchEvent what in later)
        {
            bool isShown = what.Zxid > 0 && !behind.Contains(what.Path)
                && (_copy.TryGetValue(what.Path, out ZnodeData? node)
                    ? what.Zxid <= node.Stat.Mzxid
                    : what.Kind != WatchEventKind.Created);
            if (isShown)
            {
                _newestZxid = Math.Max(_newestZxid, what.Zxid);
            }
            else
            {
                behind.Add(what.Path);
                missed.Add(what);
            }
        }

        return (missed.TrueForAll(what => what.Zxid > _newestZxid), missed);
    }

    private async Task RefreshAsync(CancellationToken cancellationToken)
    {
        bool all = _isAllStale;
        if (all)
        {
            (_isAllStale, _copy) = (false, _copy.Clear());
            _stale.Clear();
        }

        ImmutableSortedDictionary<string, ZnodeData>.Builder copy = _copy.ToBuilder();
        var unread = new Queue<string>(all ? [path] : _stale);
        while (unread.Count > 0 && (!all || copy.Count <= maxZnodes))
        {
            string[] paths = [.. Enumerable.Range(0, Math.Min(Together, unread.Count)).Select(_ => unread.Dequeue())];
            Task<ZnodeData?[]> reads = Task.WhenAll(paths.Select(one => client.ReadAsync(one, cancellationToken)));
            Task<ZnodeChildren?[]> lists =
                Task.WhenAll(all ? paths.Select(one => client.ListAsync(one, cancellationToken)) : []);
            await Task.WhenAll(reads, lists).ConfigureAwait(false);
            foreach ((string one, ZnodeData? node) in paths.Zip(await reads.ConfigureAwait(false)))
            {
                copy.Remove(one);
                if (node is not null)
                {
                    copy.Add(one, node);
                }
            }

            foreach ((string one, ZnodeChildren? children) in paths.Zip(await lists.ConfigureAwait(false)))
            {
                foreach (string name in children?.Names ?? [])
                {
                    unread.Enqueue(Paths.Join(one, name));
                }
            }
        }

        _copy = copy.Count <= maxZnodes
            ? copy.ToImmutable()
            : throw new InvalidOperationException($"There are more than {maxZnodes} znodes below {path}");
    }
}
