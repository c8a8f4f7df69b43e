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

    /// <summary>Leaves out the root's children up to this name; null for none.</summary>
    public string? After { get; init; }

    /// <summary>Whether to skip the server's own znodes.</summary>
    public bool SkipReserved { get; init; }

    /// <summary>Gets the subtrees that are left out as <see cref="ClusterData"/>; null to read them too.</summary>
    public List<string>? Spared { get; init; }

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
        Progress?.Show(found);
        await foreach (List<TreeNode> batch in Batches.Of(ListAsync(root), BytesToRead))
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
    private async IAsyncEnumerable<TreeNode> ListAsync(string root)
    {
        var coming = new Stack<Step>([new(null, AsyncEnumerable.Repeat(root, 1).GetAsyncEnumerator(cancellation))]);
        while (coming.Count > 0)
        {
            cancellation.ThrowIfCancellationRequested();
            List<Task<Step>> round = [];
            for (int asked = 0; asked < Batches.MaxCount && coming.TryPeek(out Step step);)
            {
                if (step.Listed is not null)
                {
                    round.Add(Task.FromResult(coming.Pop()));
                }
                else if (!await step.Unlisted!.MoveNextAsync())
                {
                    await coming.Pop().Unlisted!.DisposeAsync();
                }
                else if (step.Unlisted.Current is var path && Spared is not null
                    && ClusterData.IsSpared(link, root, path))
                {
                    Spared.Add(path);
                }
                else if (!SkipReserved || path != Reserved || path == root || link.Settings.Root.Length > 0)
                {
                    round.Add(ListOneAsync(path, Znodes.Depth(path) - Znodes.Depth(root)));
                    asked++;
                }
            }

            foreach (Step step in Enumerable.Reverse(await Task.WhenAll(round)))
            {
                if (step.Unlisted is not null)
                {
                    coming.Push(step with { Listed = null });
                }

                if (step.Listed is not null)
                {
                    coming.Push(step with { Unlisted = null });
                }
            }

            while (coming.TryPeek(out Step step) && step.Listed is { } next)
            {
                coming.Pop();
                yield return next;
            }
        }
    }

    // Returns the znode and its children, or neither if it is gone.
    private async Task<Step> ListOneAsync(string path, int level)
    {
        try
        {
            ZnodeChildrenPage? page = await ChildPages.ReadAsync(
                link, path, level == 0 ? After : null, level < Depth ? int.MaxValue : 1, cancellation);
            return new Step(
                page is null ? null : new TreeNode(path, page.Stat, default),
                level < Depth && page is { Names.Count: > 0 }
                    ? ChildPages.NamesAsync(link, path, page, cancellation).Select(name => Znodes.Join(path, name))
                        .GetAsyncEnumerator(cancellation)
                    : null);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            Stat? found = await link.StatOrBlankAsync(path, cancellation);
            return new(found is { } stat ? new(path, stat, default, true) : null, null);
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

    /// <summary>What comes next in a walk: a znode that is listed, or the paths of siblings that are not.</summary>
    private readonly record struct Step(TreeNode? Listed, IAsyncEnumerator<string>? Unlisted);
}
