namespace Orleans.Coord.Tree;

/// <summary>
/// The sessions that wait for certain events at a path. One entry may have thousands of events for the same path, and
/// thousands of its watchers may have left just now. So the entry looks at those sessions only once.
/// </summary>
internal sealed class Audiences(WatchIndex paths)
{
    // Passing fewer sessions again costs less than keeping a list.
    private const int Few = 4;

    private readonly List<Watcher> _found = [];
    private Dictionary<(WatchedPath Path, WatchKinds Kinds), List<Watcher>>? _known;

    /// <summary>How often this entry has looked at a session that no longer waits for the event.</summary>
    public long Passed { get; private set; }

    /// <summary>Some paths at which entries have passed sessions that have left. The reader clears it.</summary>
    public HashSet<WatchedPath> PassedPaths { get; } = [];

    /// <summary>Forgets the entry, because watches may have been added.</summary>
    public void Clear() => (_known, Passed) = (null, 0);

    /// <summary>The sessions that have one of these kinds of watch. The list is valid until the next call.</summary>
    public List<Watcher> Of(WatchedPath path, WatchKinds kinds)
    {
        kinds &= ~paths.SpentAt(path);
        if (_known is null || !_known.TryGetValue((path, kinds), out List<Watcher>? audience))
        {
            int passed = paths.List(path, kinds, _found);
            Passed += passed;
            if (passed > 0 && PassedPaths.Count < CoordLimits.MaxPathNames)
            {
                PassedPaths.Add(path);
            }

            return passed <= Few ? _found : (_known ??= [])[(path, kinds)] = [.. _found];
        }

        if (kinds == WatchKinds.PersistentRecursive)
        {
            // No event spends such a watch.
            audience.RemoveAll(static watcher => watcher.HasLeft);
            return audience;
        }

        return Keep(audience, path, kinds);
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
