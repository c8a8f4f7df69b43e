using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Writes that find out their outcome even if connections are lost. They end only when the outcome is known or the
/// session has ended. So they accept no cancellation; see <see cref="Steps.OrUndoAsync"/>.
/// </summary>
internal static class OwnNode
{
    private const int MostPauses = 32;
    private const int GatesPerSession = 64;

    private static readonly ConditionalWeakTable<object, SemaphoreSlim[]> Gates = new();

    /// <summary>Creates a sequential ephemeral znode once, and its parents if they are missing.</summary>
    /// <param name="client">The session that owns it.</param>
    /// <param name="parent">Its parent.</param>
    /// <param name="prefix">The beginning of its name. No other call uses the same, so the znode can be found
    /// again.</param>
    /// <param name="data">Its data.</param>
    /// <param name="parentMode">The kind of parent to create if there is none.</param>
    public static Task<CreatedZnode> CreateSequentialAsync(
        ICoordClient client, string parent, string prefix, ReadOnlyMemory<byte> data, CreateMode parentMode) =>
        CreateAfterAsync(client, parent, prefix, data, parentMode, afterZxid: 0);

    /// <summary>
    /// Like <see cref="CreateSequentialAsync"/>, for a prefix that all contenders share. After a lost answer, the znode
    /// is the only one of this session that is newer than the call. For that, the session's calls at one parent take
    /// turns.
    /// </summary>
    public static async Task<CreatedZnode> CreateNumberedAsync(
        ICoordClient client, string parent, string prefix, ReadOnlyMemory<byte> data, CreateMode parentMode)
    {
        // By the session and the parent's name, because clients with different roots can mean the same znode.
        SemaphoreSlim gate = Gates.GetValue(
            client is CoordClient own ? own.Session : client,
            static _ => [.. Enumerable.Range(0, GatesPerSession).Select(static _ => new SemaphoreSlim(1))])
            [(uint)StringComparer.Ordinal.GetHashCode(Paths.NameOf(parent)) % GatesPerSession];
        await gate.WaitAsync().ConfigureAwait(false);
        try
        {
            return await CreateAfterAsync(client, parent, prefix, data, parentMode, client.LastZxid)
                .ConfigureAwait(false);
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>
    /// Creates a recipe's own znode if it is missing. Its parents are persistent in any case: an application may keep
    /// data in them, which ZooKeeper would delete with a container.
    /// </summary>
    public static async Task EnsureAsync(ICoordClient client, string path, CreateMode mode)
    {
        if (path == "/" || mode == CreateMode.Persistent)
        {
            await client.EnsurePathAsync(path).ConfigureAwait(false);
            return;
        }

        while ((await client.TryCreateAsync(path, default, mode).ConfigureAwait(false)).Code == CoordErrorCode.NoNode)
        {
            await client.EnsurePathAsync(Paths.ParentOf(path)).ConfigureAwait(false);
        }
    }

    private static async Task<CreatedZnode> CreateAfterAsync(
        ICoordClient client, string parent, string prefix, ReadOnlyMemory<byte> data, CreateMode parentMode,
        long afterZxid)
    {
        if (parent != "/" && KnownParents.TryAdd(client, parent))
        {
            // It goes out together with the child's create, so a new name costs no further round trip. Its outcome
            // does not matter: the child's create shows whether the parent is there.
            client.TryCreateAsync(parent, default, parentMode).Forget();
        }

        bool unsure = false;
        while (true)
        {
            try
            {
                if (unsure && await InsistAsync(client, () => FindAsync(client, parent, prefix, afterZxid))
                    .ConfigureAwait(false) is { } found)
                {
                    return found;
                }

                CoordResult<CreatedZnode> made = await client.TryCreateAsync(
                    Paths.Join(parent, prefix), data, CreateMode.EphemeralSequential).ConfigureAwait(false);
                if (made.Succeeded)
                {
                    return made.Value;
                }

                unsure = false;
                await EnsureAsync(client, parent, parentMode).ConfigureAwait(false);
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                unsure = true;
            }
        }
    }

    /// <summary>
    /// Creates an ephemeral znode once, and its parents if they are missing. Returns null if one of that name exists.
    /// </summary>
    public static async Task<CreatedZnode?> TryCreateAsync(
        ICoordClient client, string path, ReadOnlyMemory<byte> data, CreateMode parentMode)
    {
        bool unsure = false;
        while (true)
        {
            try
            {
                if (unsure && await InsistAsync(client, () => ReadOwnAsync(client, path, data)).ConfigureAwait(false)
                    is { } found)
                {
                    return found;
                }

                CoordResult<CreatedZnode> made =
                    await client.TryCreateAsync(path, data, CreateMode.Ephemeral).ConfigureAwait(false);
                if (made.Code != CoordErrorCode.NoNode)
                {
                    return made.Value;
                }

                unsure = false;
                await EnsureAsync(client, Paths.ParentOf(path), parentMode).ConfigureAwait(false);
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                unsure = true;
            }
        }
    }

    /// <summary>
    /// The znode, if it exists and belongs to this session, with all earlier writes of the session applied. If
    /// <paramref name="data"/> is given, the znode must hold it.
    /// </summary>
    public static async Task<CreatedZnode?> ReadOwnAsync(
        ICoordClient client, string path, ReadOnlyMemory<byte>? data = null)
    {
        // What an earlier connection sent may still be on its way to the current server.
        await client.SyncAsync(path).ConfigureAwait(false);
        if (data is not { } expected)
        {
            try
            {
                return await client.ExistsAsync(path).ConfigureAwait(false) is { } stat
                    && stat.EphemeralOwner == client.SessionId ? new CreatedZnode(path, stat) : null;
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                // A lock must be released even if its znode may no longer be read. Its czxid is then 0.
                return (await client.GetEphemeralsAsync(path).ConfigureAwait(false)).Contains(path)
                    ? new CreatedZnode(path, default)
                    : null;
            }
        }

        ZnodeData? node = await client.TryGetAsync(path).ConfigureAwait(false);
        return node?.Stat.EphemeralOwner == client.SessionId && expected.Span.SequenceEqual(node.Data.Span)
            ? new CreatedZnode(path, node.Stat)
            : null;
    }

    /// <summary>
    /// Commits a transaction that creates an ephemeral znode, once. Returns null if it was refused because another
    /// znode is missing or this one exists. Of the result's stat, only the czxid is certain to be set.
    /// </summary>
    /// <param name="client">The session that owns it.</param>
    /// <param name="path">The ephemeral znode.</param>
    /// <param name="data">Its data, which distinguishes it from the znodes of other calls of this session.</param>
    /// <param name="build">Creates the transaction for each attempt.</param>
    public static async Task<CreatedZnode?> TryCommitAsync(
        ICoordClient client, string path, ReadOnlyMemory<byte> data, Func<CoordTransaction> build)
    {
        bool unsure = false;
        while (true)
        {
            try
            {
                if (unsure && await InsistAsync(client, () => ReadOwnAsync(client, path, data)).ConfigureAwait(false)
                    is { } found)
                {
                    return found;
                }

                unsure = true;
                // A znode that the transaction has written shows its zxid, which saves a read.
                if (await build().CommitAsync().ConfigureAwait(false) is [.., SetResult set])
                {
                    return new(path, default(Stat) with { Czxid = set.Stat.Mzxid });
                }

                Stat? stat = await InsistAsync(client, () => client.ExistsAsync(path)).ConfigureAwait(false);
                // If somebody has deleted it at once, this may be the next owner's znode, with that owner's token.
                return stat is { } made && made.EphemeralOwner == client.SessionId ? new(path, made) : null;
            }
            catch (TransactionFailedException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.NodeExists)
            {
                return null;
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                // The next round finds out what happened.
            }
        }
    }

    /// <summary>
    /// Deletes a znode of this session. Succeeds if it is gone. If the server refuses for now, this throws, and keeps
    /// trying in the background. Otherwise a full disk or a missing permission would leave a lock held for as long as
    /// the session lives.
    /// </summary>
    /// <param name="client">The session that owns it.</param>
    /// <param name="path">The znode.</param>
    /// <param name="czxid">If the znode may have been replaced, its czxid. Any other znode there stays.</param>
    public static async Task DeleteAsync(ICoordClient client, string path, long? czxid = null)
    {
        bool unsure = czxid is not null;
        while (true)
        {
            try
            {
                if (!unsure)
                {
                    await client.TryDeleteAsync(path).ConfigureAwait(false);
                }
                else if (!await TryDeleteByCzxidAsync(client, path, czxid).ConfigureAwait(false)
                    && await ReadOwnAsync(client, path).ConfigureAwait(false) is { } node
                    && (czxid is null || node.Stat.Czxid == czxid || node.Stat.Czxid == 0))
                {
                    // It might have been gone already, and another session's znode may have the same name.
                    await DeleteFoundAsync(client, node).ConfigureAwait(false);
                }

                return;
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                unsure = true;
            }
            catch (CoordException e) when (IsRefusedForNow(client, e) || e.Code == CoordErrorCode.NoAuth)
            {
                DeletePatientlyAsync(client, path, czxid).Forget();
                throw;
            }
        }
    }

    /// <summary>Reads a znode that this session may have created, however long the server refuses.</summary>
    /// <param name="client">The session.</param>
    /// <param name="path">The znode.</param>
    /// <param name="unsure">Whether the answer to the write was lost, so that it may still be on its way.</param>
    public static Task<ZnodeData?> ReadMadeAsync(ICoordClient client, string path, bool unsure) => InsistAsync(
        client, () => client.InsistAsync(() => unsure
            ? client.TryGetAsync(path, ReadMode.Linearizable)
            : client.TryGetAsync(path)));

    /// <summary>Deletes the znode that a step has created, if there is one.</summary>
    public static async Task UndoAsync(ICoordClient client, CreatedZnode? node)
    {
        if (node is not null)
        {
            await DeleteAsync(client, node.Path).ConfigureAwait(false);
        }
    }

    // Orleans.Coord compares the czxid itself, which saves a sync and a read. Returns false if the server cannot, or
    // if the znode may not be read.
    private static async Task<bool> TryDeleteByCzxidAsync(ICoordClient client, string path, long? czxid)
    {
        if (czxid is not > 0 || client is not CoordClient { HasKnownOutcomes: true })
        {
            return false;
        }

        try
        {
            await client.TryDeleteSameAsync(path, default(Stat) with { Czxid = czxid.Value }).ConfigureAwait(false);
            return true;
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return false;
        }
    }

    // A znode that may not be read cannot be checked. Some servers hide its stat, and its czxid is then 0. Others show
    // the stat, and refuse only the check.
    private static async Task DeleteFoundAsync(ICoordClient client, CreatedZnode node)
    {
        try
        {
            await (node.Stat.Czxid == 0
                ? client.TryDeleteAsync(node.Path)
                : client.TryDeleteSameAsync(node.Path, node.Stat)).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth && node.Stat.Czxid != 0)
        {
            await client.TryDeleteAsync(node.Path).ConfigureAwait(false);
        }
    }

    // A client that has failed throws SystemError for ever.
    private static bool IsRefusedForNow(ICoordClient client, CoordException e) =>
        e.Code is CoordErrorCode.SystemError or CoordErrorCode.ThrottledOp
        && client.State is not (SessionState.Closed or SessionState.Expired);

    // For reads after a write that may have made a znode. If they gave up, nobody would delete it.
    private static async Task<T> InsistAsync<T>(ICoordClient client, Func<Task<T>> read)
    {
        while (true)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (CoordException e) when (IsRefusedForNow(client, e))
            {
                await Task.Delay(Refusals.Pause).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Like <see cref="DeleteAsync"/>, but waits for as long as the server refuses.</summary>
    public static Task DeletePatientlyAsync(ICoordClient client, string path, long? czxid) =>
        RepeatPatientlyAsync(client, async () =>
        {
            // This session may create another znode of the same name meanwhile.
            if (await ReadOwnAsync(client, path).ConfigureAwait(false) is { } node
                && (node.Stat.Czxid == 0 || node.Stat.Czxid == (czxid ??= node.Stat.Czxid)))
            {
                await DeleteFoundAsync(client, node).ConfigureAwait(false);
            }
        });

    /// <summary>Repeats a cleanup for as long as the server refuses it and the session lives.</summary>
    public static async Task RepeatPatientlyAsync(ICoordClient client, Func<Task> cleanUp)
    {
        int pauses = 1;
        while (true)
        {
            try
            {
                await cleanUp().ConfigureAwait(false);
                return;
            }
            catch (CoordException e) when (client.ShouldRetry(e) || IsRefusedForNow(client, e))
            {
                await Task.Delay(Refusals.Pause).ConfigureAwait(false);
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                // The permission may never return, and many znodes may wait for it.
                await Task.Delay(Refusals.Pause * pauses).ConfigureAwait(false);
                pauses = Math.Min(2 * pauses, MostPauses);
            }
        }
    }

    private static async Task<CreatedZnode?> FindAsync(
        ICoordClient client, string parent, string prefix, long afterZxid)
    {
        await client.SyncAsync(parent).ConfigureAwait(false);
        ZnodeChildren? children = await SharedRead<ZnodeChildren?>
            .ReadAsync(client, parent, () => client.TryGetChildrenAsync(parent), CancellationToken.None)
            .ConfigureAwait(false);
        foreach (string name in (children?.Names ?? [])
            .Where(child => child.StartsWith(prefix, StringComparison.Ordinal)).OrderDescending(StringComparer.Ordinal))
        {
            string path = Paths.Join(parent, name);
            if (await client.ExistsAsync(path).ConfigureAwait(false) is { } stat
                && stat.EphemeralOwner == client.SessionId && stat.Czxid > afterZxid)
            {
                return new(path, stat);
            }
        }

        return null;
    }
}
