namespace Orleans.Coord.Cli;

/// <summary>Remembers the subtree as a watch last saw it, to show what each change has changed.</summary>
internal sealed class KnownTree
{
    private const int PreviewColumns = 40;

    private readonly Dictionary<string, (long Czxid, long Mzxid, string Preview)> _known = new(StringComparer.Ordinal);

    /// <summary>Replaces the known tree with the current one.</summary>
    /// <returns>The differences between the two.</returns>
    public List<(WatchEventKind Kind, string Path, string What)> Replace(IReadOnlyList<TreeNode> nodes)
    {
        var changes = new List<(WatchEventKind, string, string)>();
        var present = nodes.ToDictionary(static node => node.Path, StringComparer.Ordinal);
        foreach (string gone in _known.Keys.Where(path => !present.ContainsKey(path)).Order(StringComparer.Ordinal))
        {
            changes.Add((WatchEventKind.Deleted, gone, Forget(gone)));
        }

        foreach (TreeNode node in nodes)
        {
            bool isNew = !_known.TryGetValue(node.Path, out var known) || known.Czxid != node.Stat.Czxid;
            if (isNew || known.Mzxid != node.Stat.Mzxid)
            {
                changes.Add((
                    isNew ? WatchEventKind.Created : WatchEventKind.DataChanged,
                    node.Path,
                    Learn(node.Path, new(node.Data, node.Stat))));
            }
        }

        return changes;
    }

    /// <summary>Stores a znode's new state, and describes the change.</summary>
    public string Learn(string path, ZnodeData node)
    {
        string preview = DataText.Preview(node.Data, PreviewColumns);
        bool isKnown = _known.TryGetValue(path, out var before) && before.Czxid == node.Stat.Czxid;
        _known[path] = (node.Stat.Czxid, node.Stat.Mzxid, preview);
        string kind = Znodes.Kind(node.Stat) is "persistent" ? "" : Znodes.Kind(node.Stat) + ", ";
        string version = $"{kind}version {node.Stat.Version}";
        string was = isKnown && before.Preview != preview ? before.Preview + " -> " : "";
        return $"{version}: {was}{preview}";
    }

    /// <summary>Forgets a znode, and describes its last state.</summary>
    public string Forget(string path) => _known.Remove(path, out var known) ? $"was {known.Preview}" : "";
}
