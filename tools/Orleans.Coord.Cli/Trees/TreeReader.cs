namespace Orleans.Coord.Cli;

/// <summary>
/// Reads a subtree, many znodes at a time. The result is not a snapshot: others may write meanwhile. Znodes that are
/// deleted meanwhile are left out.
/// </summary>
internal sealed class TreeReader(Link link, CancellationToken cancellation)
{
    /// <summary>The parent of the server's own znodes.</summary>
    public const string Reserved = "/zookeeper";

    private const int Batch = 256;

    /// <summary>Whether to read data as well.</summary>
    public bool WithData { get; init; }

    /// <summary>How many levels to read below the root; by default all.</summary>
    public int Depth { get; init; } = int.MaxValue;

    /// <summary>Whether to skip the server's own znodes.</summary>
    public bool SkipReserved { get; init; }

    /// <summary>Shows the progress.</summary>
    public ProgressLine? Progress { get; init; }

    /// <summary>The root and all below it, parents before children, siblings by name.</summary>
    /// <exception cref="CliException">The root does not exist.</exception>
    public async Task<List<TreeNode>> ReadAsync(string root)
    {
        var found = new List<TreeNode>();
        var waiting = new Queue<string>([root]);
        while (waiting.Count > 0)
        {
            List<string> paths = [];
            while (paths.Count < Batch && waiting.TryDequeue(out string? path))
            {
                paths.Add(path);
            }

            (TreeNode? Node, IReadOnlyList<string> Names)[] read = await Task.WhenAll(paths.Select(ReadOneAsync));
            foreach ((TreeNode? node, IReadOnlyList<string> names) in read)
            {
                if (node is null)
                {
                    continue;
                }

                found.Add(node);
                if (Znodes.Depth(node.Path) - Znodes.Depth(root) < Depth)
                {
                    Enqueue(waiting, node.Path, names);
                }
            }

            Progress?.Show(found.Count);
        }

        if (found.Count == 0)
        {
            throw new CliException($"There is no znode {root}.");
        }

        found.Sort(static (a, b) => Znodes.Compare(a.Path, b.Path));
        return found;
    }

    private void Enqueue(Queue<string> waiting, string parent, IReadOnlyList<string> names)
    {
        foreach (string name in names)
        {
            string path = Znodes.Join(parent, name);
            if (!SkipReserved || path != Reserved || link.Settings.Root.Length > 0)
            {
                waiting.Enqueue(path);
            }
        }
    }

    private async Task<(TreeNode? Node, IReadOnlyList<string> Names)> ReadOneAsync(string path)
    {
        try
        {
            (ZnodeChildren? children, ZnodeData? data) = await link.AskAsync(
                async (client, limit) =>
                {
                    Task<ZnodeData?> reading =
                        WithData ? client.TryGetAsync(path, limit) : Task.FromResult<ZnodeData?>(null);
                    Task<ZnodeChildren?> listing = client.TryGetChildrenAsync(path, limit);
                    await Task.WhenAll(listing, reading);
                    return (await listing, await reading);
                },
                cancellation);
            return children is null || (WithData && data is null)
                ? (null, [])
                : (new TreeNode(path, data?.Stat ?? children.Stat, data?.Data ?? default), children.Names);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            Stat? stat = await link.AskAsync((client, limit) => client.ExistsAsync(path, limit), cancellation);
            return (stat is { } there ? new TreeNode(path, there, default, IsDenied: true) : null, []);
        }
    }
}
