using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>A member of a group.</summary>
/// <param name="Id">Its name, unique in the group.</param>
/// <param name="Data">What it tells others about itself; empty if the caller may not read it.</param>
/// <param name="FencingToken">Higher for members that joined later; 0 if the server hides it from the caller.</param>
public sealed record GroupMember(string Id, ReadOnlyMemory<byte> Data, long FencingToken);

/// <summary>A group of members that know each other. Members have names, and disappear with their sessions.</summary>
public sealed class CoordGroup : ICoordGroup
{
    private readonly Sessions _sessions;

    /// <summary>Prepares a group. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The znode whose children are the members; created if it is missing.</param>
    public CoordGroup(ICoordClient client, string path)
        : this(new Sessions(client), path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode whose children are the members; created if it is missing.</param>
    public CoordGroup(CoordDataSource source, string path)
        : this(new Sessions(source), path)
    {
    }

    private CoordGroup(Sessions sessions, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
    }

    /// <summary>The znode whose children are the members.</summary>
    public string Path { get; }

    /// <summary>Whether a znode counts as a member only if a session owns it.</summary>
    internal bool NeedsOwners { get; init; }

    /// <summary>The kind of znode to create if the group's path is missing.</summary>
    internal CreateMode PathMode { get; init; } = CreateMode.Container;

    /// <summary>
    /// Joins the group. Disposing the handle leaves it. Waits while another member has the name. Most often that is
    /// this member's own session from before a restart.
    /// </summary>
    /// <param name="id">The member's name.</param>
    /// <param name="data">What it tells others about itself. Do not change it before the task completes.</param>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="TimeoutException">The name was not free in time.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle> JoinAsync(
        string id,
        ReadOnlyMemory<byte> data = default,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryJoinAsync(id, data, timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Path);

    /// <inheritdoc cref="JoinAsync(string, ReadOnlyMemory{byte}, TimeSpan?, CancellationToken)"/>
    public Task<CoordHandle> JoinAsync(string id, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        JoinAsync(id, data, null, cancellationToken);

    /// <inheritdoc cref="JoinAsync(string, ReadOnlyMemory{byte}, TimeSpan?, CancellationToken)"/>
    public Task<CoordHandle> JoinAsync(string id, CancellationToken cancellationToken) =>
        JoinAsync(id, default, null, cancellationToken);

    /// <summary>Joins the group. Returns null if another member keeps the name.</summary>
    /// <param name="id">The member's name.</param>
    /// <param name="data">What it tells others about itself. Do not change it before the task completes.</param>
    /// <param name="timeout">How long to wait; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<CoordHandle?> TryJoinAsync(
        string id,
        ReadOnlyMemory<byte> data = default,
        TimeSpan timeout = default,
        CancellationToken cancellationToken = default)
    {
        Paths.CheckedName(id);
        return _sessions.WaitAsync(
            "group", Path, timeout, (client, wait) => EnterAsync(client, id, data, wait), cancellationToken);
    }

    /// <summary>
    /// One attempt of <see cref="TryJoinAsync(string, ReadOnlyMemory{byte}, TimeSpan, CancellationToken)"/>.
    /// </summary>
    /// <param name="id">The member's name.</param>
    /// <param name="data">What it tells others about itself. Do not change it before the task completes.</param>
    /// <param name="cancellationToken">Cancels the call, which then leaves nothing behind.</param>
    public Task<CoordHandle?> TryJoinAsync(
        string id, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        TryJoinAsync(id, data, TimeSpan.Zero, cancellationToken);

    /// <inheritdoc cref="TryJoinAsync(string, ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<CoordHandle?> TryJoinAsync(string id, CancellationToken cancellationToken) =>
        TryJoinAsync(id, default, TimeSpan.Zero, cancellationToken);

    /// <summary>Reads all members, in the order of their names.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<IReadOnlyList<GroupMember>> GetMembersAsync(CancellationToken cancellationToken = default) =>
        _sessions.RunAsync(Path, ReadAsync, cancellationToken);

    /// <summary>
    /// Streams the members: first the current list, then a new one whenever a member joins or leaves. A slow consumer
    /// may miss lists in between, but always gets the last one.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public IAsyncEnumerable<IReadOnlyList<GroupMember>> WatchMembersAsync(
        CancellationToken cancellationToken = default) =>
        _sessions.StreamAsync(client => WatchMembersAsync(client, cancellationToken), cancellationToken);

    private async IAsyncEnumerable<IReadOnlyList<GroupMember>> WatchMembersAsync(
        ICoordClient client, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Only a connected client knows what its server can do.
        await client.WaitForConnectedAsync(cancellationToken).ConfigureAwait(false);
        if (client.HasChangeHistory)
        {
            var states = new GroupStates(client, Path, names => TryReadAsync(client, names, cancellationToken));
            IAsyncEnumerator<IReadOnlyList<GroupMember>> lists =
                states.ReadAsync(cancellationToken).GetAsyncEnumerator(cancellationToken);
            await using (lists.ConfigureAwait(false))
            {
                while (await HasNextAsync(lists).ConfigureAwait(false))
                {
                    yield return lists.Current;
                }
            }
        }

        await foreach (IReadOnlyList<GroupMember> members in
            ReadAfterEachChangeAsync(client, cancellationToken).ConfigureAwait(false))
        {
            yield return members;
        }

        // A server that is short of watches may still have room for the one watch of ReadAfterEachChangeAsync.
        static async Task<bool> HasNextAsync(IAsyncEnumerator<IReadOnlyList<GroupMember>> lists)
        {
            try
            {
                return await lists.MoveNextAsync().ConfigureAwait(false);
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.ThrottledOp)
            {
                return false;
            }
        }
    }

    // ZooKeeper before 3.9 has no zxids in its events, and keeps only one kind of watch at a path.
    private async IAsyncEnumerable<IReadOnlyList<GroupMember>> ReadAfterEachChangeAsync(
        ICoordClient client, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (ZnodeChildren? children in
            client.WatchChildrenAsync(Path, cancellationToken).ConfigureAwait(false))
        {
            // If the list is out of date already, its watch has fired.
            if (await TryReadAsync(client, children?.Names, cancellationToken).ConfigureAwait(false) is { } members)
            {
                yield return members;
            }
        }
    }

    private async Task<CoordHandle?> EnterAsync(
        ICoordClient client, string id, ReadOnlyMemory<byte> data, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        string path = Paths.Join(Path, id);
        while (true)
        {
            CreatedZnode? node = await Steps.OrUndoAsync(
                OwnNode.TryCreateAsync(client, path, data, PathMode), late => OwnNode.UndoAsync(client, late),
                cancellationToken).ConfigureAwait(false);
            if (node is not null || !wait.MayWait)
            {
                return node is null ? null : new HeldZnode(client, node) { HasSharedName = true };
            }

            Watched<ZnodeData>? other = await client.ReadAndWatchAsync(path, cancellationToken).ConfigureAwait(false);
            if (other is { } present)
            {
                await wait.UntilAsync(present.Changed).ConfigureAwait(false);
            }
        }
    }

    private async Task<IReadOnlyList<GroupMember>> ReadAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            ZnodeChildren? children = await client.ListAsync(Path, cancellationToken).ConfigureAwait(false);
            if (await TryReadAsync(client, children?.Names, cancellationToken).ConfigureAwait(false) is { } members)
            {
                return members;
            }
        }
    }

    // Returns null if a member has left since the list was read. The rest would be a group that may never have existed,
    // because another member may have joined before that.
    private async Task<IReadOnlyList<GroupMember>?> TryReadAsync(
        ICoordClient client, IEnumerable<string>? listed, CancellationToken cancellationToken)
    {
        string[] names = [.. (listed ?? []).Order(StringComparer.Ordinal)];
        ZnodeData?[] nodes = await Task.WhenAll(
            names.Select(name => ReadMemberAsync(client, name, cancellationToken))).ConfigureAwait(false);
        return Array.Exists(nodes, static node => node is null)
            ? null
            : [.. names.Zip(nodes).Where(member => !NeedsOwners || member.Second!.Stat.EphemeralOwner != 0)
                .Select(static member => new GroupMember(member.First, member.Second!.Data, member.Second.Stat.Czxid))];
    }

    private async Task<ZnodeData?> ReadMemberAsync(
        ICoordClient client, string name, CancellationToken cancellationToken)
    {
        string path = Paths.Join(Path, name);
        try
        {
            return await client.ReadAsync(path, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            // One private znode must not hide the whole group.
            return new(default, await StatOfAsync().ConfigureAwait(false));
        }

        // Newer servers hide the stat too.
        async Task<Stat> StatOfAsync()
        {
            try
            {
                return await client.ExistsAsync(path, cancellationToken).ConfigureAwait(false) ?? default;
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                return default;
            }
        }
    }
}
