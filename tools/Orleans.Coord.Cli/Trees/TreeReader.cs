using System.Runtime.CompilerServices;

namespace Orleans.Coord.Cli;

/// <summary>
/// Walks a subtree, many znodes at a time, and holds only those that it has read ahead. The result is not a snapshot:
/// others may write meanwhile. Znodes that are deleted meanwhile are left out.
/// </summary>
internal sealed class TreeReader(Link link, CancellationToken cancellation)
{
    /// <summary>The parent of the server's own znodes.</summary>
    public const string Reserved = "/zookeeper";

    /// <summary>Whether to read data as well.</summary>
    public bool WithData { get; init; }

    /// <summary>Whether to read access control lists as well.</summary>
    public bool WithAcl { get; init; }

    /// <summary>How many levels to read below the root; by default all.</summary>
    public int Depth { get; init; } = int.MaxValue;

    /// <summary>Whether to skip the server's own znodes.</summary>
    public bool SkipReserved { get; init; }

    /// <summary>Shows the progress.</summary>
    public ProgressLine? Progress { get; init; }

    /// <summary>All that <see cref="WalkAsync"/> finds, for commands that need the whole subtree at once.</summary>
    /// <exception cref="CliException">The root does not exist.</exception>
    public async Task<List<TreeNode>> ReadAsync(string root) => await WalkAsync(root).ToListAsync(cancellation);

    /// <summary>The root and all below it, parents before children, siblings by name.</summary>
    /// <exception cref="CliException">The root does not exist.</exception>
    public async IAsyncEnumerable<TreeNode> WalkAsync(string root)
    {
        long found = 0;
        string? gone = null;
        await foreach (List<TreeNode> batch in Batches.Of(ListAsync(root, cancellation), BytesToRead))
        {
            TreeNode?[] read = await Task.WhenAll(batch.Select(CompleteAsync));
            foreach ((TreeNode listed, TreeNode? node) in batch.Zip(read))
            {
                if (gone is not null && Znodes.IsWithin(listed.Path, gone))
                {
                    continue;
                }

                if (node is null)
                {
                    gone = listed.Path;
                    continue;
                }

                found++;
                yield return node;
            }

            Progress?.Show(found);
        }

        if (found == 0)
        {
            throw new CliException($"There is no znode {root}.");
        }
    }

    private int BytesToRead(TreeNode node) => WithData ? node.Stat.DataLength : 0;

    // The stack has what is still to come, in order. Each round lists the first znodes on it that are not listed yet,
    // whatever their parents are, so a narrow tree keeps as many requests under way as a wide one.
    private async IAsyncEnumerable<TreeNode> ListAsync(string root, [EnumeratorCancellation] CancellationToken stop)
    {
        var coming = new Stack<Step>([new Step(null, new Siblings(null, [root]))]);
        while (coming.Count > 0)
        {
            stop.ThrowIfCancellationRequested();
            List<Task<(TreeNode? Node, Siblings? Children)>> round = [];
            for (int asked = 0; asked < Batches.MaxCount && coming.TryPeek(out Step step);)
            {
                if (step.Listed is not null)
                {
                    round.Add(Task.FromResult<(TreeNode?, Siblings?)>((coming.Pop().Listed, null)));
                }
                else if (step.Unlisted!.Next() is not { } path)
                {
                    coming.Pop();
                }
                else if (!SkipReserved || path != Reserved || path == root || link.Settings.Root.Length > 0)
                {
                    round.Add(ListOneAsync(path, Znodes.Depth(path) - Znodes.Depth(root) < Depth));
                    asked++;
                }
            }

            foreach ((TreeNode? node, Siblings? children) in Enumerable.Reverse(await Task.WhenAll(round)))
            {
                if (children is not null)
                {
                    coming.Push(new Step(null, children));
                }

                if (node is not null)
                {
                    coming.Push(new Step(node, null));
                }
            }

            while (coming.TryPeek(out Step step) && step.Listed is { } next)
            {
                coming.Pop();
                yield return next;
            }
        }
    }

    private async Task<(TreeNode? Node, Siblings? Children)> ListOneAsync(string path, bool descends)
    {
        try
        {
            ZnodeChildren? children =
                await link.AskAsync((client, limit) => client.TryGetChildrenAsync(path, limit), cancellation);
            return children is null
                ? (null, null)
                : (new TreeNode(path, children.Stat, default),
                    descends && children.Names.Count > 0 ? new Siblings(path, [.. children.Names]) : null);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return (await StatOfDeniedAsync(path) is { } stat ? new(path, stat, default, IsDenied: true) : null, null);
        }
    }

    private async Task<Stat?> StatOfDeniedAsync(string path)
    {
        try
        {
            return await link.AskAsync((client, limit) => client.ExistsAsync(path, limit), cancellation);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            // Only older servers show the metadata of a znode that the caller may not read.
            return default(Stat);
        }
    }

    // Null if the znode is gone. Its copy must not exist without its list, because it would be open to everybody.
    private async Task<TreeNode?> CompleteAsync(TreeNode node)
    {
        if (node.IsDenied || (BytesToRead(node) == 0 && !WithAcl))
        {
            return node;
        }

        try
        {
            return await link.AskAsync(
                async (client, limit) =>
                {
                    Task<ZnodeData>? data = BytesToRead(node) > 0 ? client.GetAsync(node.Path, limit) : null;
                    Task<ZnodeAcl>? acl = WithAcl ? client.GetAclAsync(node.Path, limit) : null;
                    await Task.WhenAll(data ?? Task.CompletedTask, acl ?? Task.CompletedTask);
                    return node with
                    {
                        Stat = data?.Result.Stat ?? node.Stat,
                        Data = data?.Result.Data ?? default,
                        Acl = acl?.Result.Entries,
                    };
                },
                cancellation);
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.NoAuth)
        {
            return e.Code == CoordErrorCode.NoNode ? null : node with { IsDenied = true };
        }
    }

    /// <summary>What comes next in a walk: a znode that is listed already, or siblings that are not.</summary>
    private readonly record struct Step(TreeNode? Listed, Siblings? Unlisted);

    /// <summary>The children of one znode, by name. Without a parent, the names are whole paths.</summary>
    private sealed class Siblings(string? parent, string[] names)
    {
        private int _next;

        public string? Next()
        {
            if (_next == 0)
            {
                Array.Sort(names, StringComparer.Ordinal);
            }

            return _next == names.Length ? null : parent is null ? names[_next++] : Znodes.Join(parent, names[_next++]);
        }
    }
}
