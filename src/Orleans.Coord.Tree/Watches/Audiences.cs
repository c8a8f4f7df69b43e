namespace Orleans.Coord.Tree;

/// <summary>
/// The sessions that wait for certain events at a path. One entry may have thousands of events for the same path, and
/// thousands of sessions may watch it for other events. So the entry looks at those sessions only once.
/// </summary>
internal sealed class Audiences(WatchIndex paths)
{
    // A cache never pays off for one session. For a few sessions, it pays off only after a few look-ups.
    private const int Few = 16;

    private readonly List<Watcher> _few = [];
    private Dictionary<(WatchedPath Path, WatchKinds Kinds), List<Watcher>>? _known;
    private int _questions;

    /// <summary>How often this entry has looked at a session that waits for other events.</summary>
    public long Passed { get; private set; }

    /// <summary>Forgets everything, because watches may have been added.</summary>
    public void Clear() => (_known, _questions, Passed) = (null, 0, 0);

    /// <summary>The sessions that have one of these kinds of watch. The list is valid until the next call.</summary>
    public List<Watcher> Of(WatchedPath path, WatchKinds kinds)
    {
        int all = paths.CountAt(path);
        if (all <= 1 || (++_questions <= Few && all <= Few))
        {
            return Fill(_few, path, kinds);
        }

        _known ??= [];
        if (!_known.TryGetValue((path, kinds), out List<Watcher>? audience))
        {
            return _known[(path, kinds)] = Fill([], path, kinds);
        }

        if (kinds == WatchKinds.PersistentRecursive)
        {
            // No event spends such a watch.
            audience.RemoveAll(static watcher => watcher.HasLeft);
            return audience;
        }

        return Keep(audience, path, kinds);
    }

    private List<Watcher> Fill(List<Watcher> audience, WatchedPath path, WatchKinds kinds)
    {
        paths.List(path, kinds, audience);
        Passed += paths.CountAt(path) - audience.Count;
        return audience;
    }

    private List<Watcher> Keep(List<Watcher> audience, WatchedPath path, WatchKinds kinds)
    {
        int kept = 0;
        for (int i = 0; i < audience.Count; i++)
        {
            Watcher watcher = audience[i];
            if (!watcher.HasLeft && (paths.KindsOf(watcher, path) & kinds) != 0)
            {
                audience[kept++] = watcher;
            }
        }

        Passed += audience.Count - kept;
        audience.RemoveRange(kept, audience.Count - kept);
        return audience;
    }
}
