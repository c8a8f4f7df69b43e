namespace Orleans.Coord.Client;

/// <summary>Calls that concern a whole subtree, or all names of a path. Each makes many requests.</summary>
/// <param name="client">The client that was called.</param>
/// <param name="isSpared">Whether a deletion leaves out a znode, as the client names it, with all below it.</param>
internal sealed class SubtreeCalls(CoordClient client, Func<string, bool>? isSpared = null)
{
    /// <summary>How many requests of one recursive call may be under way.</summary>
    private const int Batch = 256;

    private static readonly string[] ClusterData =
        ["/zookeeper/orleans", "/zookeeper/quota", "/zookeeper/config/grid", "/zookeeper/config/grid-status"];

    /// <summary>Whether a server's path is in a subtree that the cluster keeps below <c>/zookeeper</c>.</summary>
    public static bool IsClusterData(string serverPath) => Array.Exists(
        ClusterData,
        top => serverPath.StartsWith(top, StringComparison.Ordinal)
            && serverPath.AsSpan(top.Length) is [] or ['/', ..]);

    /// <inheritdoc cref="ICoordClient.EnsurePathAsync"/>
    public async Task EnsurePathAsync(string path, IReadOnlyList<Acl>? acl, CancellationToken cancellationToken)
    {
        // Starts at the far end, because most often only the last names are missing, or none. Uses the server's paths,
        // so that this client's root is created too.
        var missing = new Stack<string>();
        string at = client.Root.ToServer(path);
        while (at != "/" && !await ExistsOnServerAsync(at, cancellationToken).ConfigureAwait(false))
        {
            missing.Push(at);
            at = at[..Math.Max(1, at.LastIndexOf('/'))];
        }

        while (missing.TryPeek(out string? next))
        {
            var create = new CreateOperation(
                next, default, acl ?? client.Session.Options.DefaultAcl, CreateMode.Persistent, 0, client.Root);
            try
            {
                CoordResult<CreatedZnode> created = await client
                    .SendAsync<CreateOperation, CreatedZnode>(create, cancellationToken).ConfigureAwait(false);
                created.OrThrow(client.Root.ToClient(next), CoordErrorCode.NodeExists);
                missing.Pop();
            }
            catch (OutcomeUnknownException)
            {
                // It may exist now. The next attempt creates it, or finds that it exists.
            }
        }
    }

    /// <inheritdoc cref="ICoordClient.DeleteRecursiveAsync"/>
    public async Task DeleteRecursiveAsync(string path, CancellationToken cancellationToken)
    {
        // Others may create children in the meantime, so this lists again until everything is gone.
        bool again = true;
        while (again)
        {
            List<string> doomed = await ListSubtreeAsync(path, cancellationToken).ConfigureAwait(false);
            again = false;
            foreach (string[] some in Enumerable.Reverse(doomed).Chunk(Batch))
            {
                again |= !await DeleteAllAsync(some, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> ExistsOnServerAsync(string serverPath, CancellationToken cancellationToken)
    {
        CoordResult<Stat> result =
            await client.SendAsync<ExistsOperation, Stat>(new(serverPath), cancellationToken).ConfigureAwait(false);
        if (result.Code == CoordErrorCode.NoAuth)
        {
            // Only a znode that exists can deny the right to read it. It may still let the caller create children.
            return true;
        }

        return result.OrThrow(client.Root.ToClient(serverPath), CoordErrorCode.NoNode).Succeeded;
    }

    /// <summary>The znode and everything below it, parents before children, without ZooKeeper's own subtree.</summary>
    private async Task<List<string>> ListSubtreeAsync(string path, CancellationToken cancellationToken)
    {
        var found = new List<string> { path };
        int done = 0;
        while (done < found.Count)
        {
            string[] parents = [.. found.Skip(done).Take(Batch)];
            ZnodeChildren?[] lists = await Task.WhenAll(
                parents.Select(parent => ListOrEmptyAsync(parent, cancellationToken))).ConfigureAwait(false);
            foreach ((string parent, ZnodeChildren? children) in parents.Zip(lists))
            {
                string prefix = parent == "/" ? "/" : parent + "/";
                found.AddRange((children?.Names ?? []).Select(name => prefix + name).Where(p => !Spares(path, p)));
            }

            done += parents.Length;
        }

        found.RemoveAll(p => p == "/" || IsSystem(client.Root.ToServer(p)));
        return found;
    }

    private async Task<ZnodeChildren?> ListOrEmptyAsync(string parent, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TryGetChildrenAsync(parent, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.BadArguments)
        {
            // No reply can hold the names of its children.
            return await TryEmptyAsync(parent, cancellationToken).ConfigureAwait(false)
                ? await ListOrEmptyAsync(parent, cancellationToken).ConfigureAwait(false)
                : throw CoordException.For(CoordErrorCode.NoAuth, parent);
        }
    }

    // Returns false if it finds nothing. The server leaves out the znodes that this client may not read.
    private async Task<bool> TryEmptyAsync(string parent, CancellationToken cancellationToken)
    {
        var first = new FirstPathsOperation(client.Root.ToServer(parent), Batch);
        bool hasFound = false;
        while (true)
        {
            CoordResult<string[]> result =
                await client.SendAsync<FirstPathsOperation, string[]>(first, cancellationToken).ConfigureAwait(false);
            if (result.Code == CoordErrorCode.BadArguments && first.Limit > 1)
            {
                first = first with { Limit = first.Limit / 2 };
                continue;
            }

            result.OrThrow(parent, CoordErrorCode.NoNode);
            List<string> paths =
            [
                .. (result.Value ?? [])
                    .Where(static path => !IsSystem(path))
                    .Select(client.Root.ToClient)
                    .Where(path => !Spares(parent, path)),
            ];
            if (paths.Count == 0)
            {
                return hasFound || !result.Succeeded;
            }

            hasFound = true;
            if (!await DeleteAllAsync(Enumerable.Reverse(paths), cancellationToken).ConfigureAwait(false))
            {
                await Task.WhenAll(paths.Select(path => DeleteRecursiveAsync(path, cancellationToken)))
                    .ConfigureAwait(false);
            }
        }
    }

    // Nobody can delete these, but clients can create znodes below them.
    private static bool IsSystem(string serverPath) =>
        serverPath is "/zookeeper" or "/zookeeper/quota" or "/zookeeper/config";

    // A deletion that only descends into the server's or the cluster's own znodes leaves them out.
    private bool Spares(string named, string path)
    {
        (string top, string below) = (client.Root.ToServer(named), client.Root.ToServer(path));
        return (top == "/" && $"{below}/".StartsWith("/zookeeper/", StringComparison.Ordinal))
            || (IsClusterData(below) && !IsClusterData(top)) || isSpared?.Invoke(path) == true;
    }

    private async Task<bool> DeleteAllAsync(IEnumerable<string> paths, CancellationToken cancellationToken)
    {
        Task<CoordResult>[] deletes = [.. paths.Select(path => client.TryDeleteAsync(path, cancellationToken))];
        bool all = true;
        foreach (Task<CoordResult> delete in deletes)
        {
            try
            {
                CoordResult result = await delete.ConfigureAwait(false);
                all &= result.Code != CoordErrorCode.NotEmpty;
            }
            catch (OutcomeUnknownException)
            {
                all = false;
            }
        }

        return all;
    }
}
