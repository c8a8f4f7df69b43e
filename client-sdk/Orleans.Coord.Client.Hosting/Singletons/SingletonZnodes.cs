using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Creates and deletes the znodes of one singleton: its key, state, status and lock's parent.</summary>
internal sealed class SingletonZnodes(CoordClient client, SingletonPaths paths, string type, string key)
{
    /// <summary>The size of a state that adding a key counts.</summary>
    public const int CountedStateBytes = 256;

    // What the tree counts for the znodes of a state, a lock and its holder, without the key in their paths.
    private const int CountedZnodeBytes = 1200;

    private readonly string _state = paths.StateOf(type, key);
    private readonly string _lock = paths.LockOf(type, key);

    private string Key => paths.KeyOf(type, key);

    private string Status => paths.StatusOf(type, key);

    // Deleting makes room, so it must pass a full tree.
    private CoordClient Clearing => client.UsingReserve(ReserveLevel.Clearing, paths.Root);

    /// <summary>
    /// Adds the key; false if it was there. Until its first run, its znode is as large as all its znodes will be. So
    /// keys that are added faster than they start cannot take the tree far beyond its limit.
    /// </summary>
    public Task<bool> AddAsync(IReadOnlyList<Acl> acl, CancellationToken cancellationToken) => WorkKeys.AddAsync(
        client, paths.KeysOf(type), key,
        async (adding, path) =>
        {
            byte[] room = new byte[CountedZnodeBytes + CountedStateBytes + (3 * WorkKeys.NameOf(key).Length)];
            CoordResult<CreatedZnode> made = await adding
                .TryCreateAsync(path, room, acl: acl, cancellationToken: cancellationToken).ConfigureAwait(false);
            return made.Code == CoordErrorCode.NoNode ? throw CoordException.For(made.Code, path) : made.Succeeded;
        },
        cancellationToken);

    /// <summary>Creates the state's znode, which the lock would leave open. Returns false without the key.</summary>
    public async Task<bool> PrepareAsync(bool isKeyed, IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        // A grain can be called with any key, also with one that nobody could add.
        if (isKeyed && Encoding.UTF8.GetByteCount(key) > WorkKeys.MaxKeyBytes)
        {
            return false;
        }

        Task<Stat?[]> own = Task.WhenAll(
            client.ExistsAsync(_state, cancellationToken), client.ExistsAsync(_lock, cancellationToken));
        own.Forget();
        Stat? added = null;
        if (isKeyed)
        {
            // The caller of the grain may have added the key through another server a moment ago.
            added = await client.ExistsAsync(Key, cancellationToken).ConfigureAwait(false)
                ?? await client.ExistsAsync(Key, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false);
            if (added is null)
            {
                return false;
            }
        }

        Stat?[] found = await own.ConfigureAwait(false);
        bool hasLine = found[1] is not null;
        if (found[0] is null)
        {
            hasLine = await CreateStateAsync(added?.DataLength > 0, acl, cancellationToken).ConfigureAwait(false);
        }
        else if (added?.DataLength > 0)
        {
            client.TrySetAsync(Key, default, cancellationToken).Forget();
        }

        // Thousands of keys start together, so the lock is spared the write that makes sure of its parent.
        if (hasLine)
        {
            KnownParents.TryAdd(client, _lock);
        }

        return true;
    }

    /// <summary>Changes the status by compare-and-set. Returns false if the change gives null.</summary>
    /// <exception cref="KeyNotFoundException">The key was removed.</exception>
    public async Task<bool> ChangeRecordAsync(
        bool isKeyed, IReadOnlyList<Acl> acl, Func<SingletonRecord, SingletonRecord?> change,
        CancellationToken cancellationToken)
    {
        while (true)
        {
            ZnodeData? stored = await client.TryGetAsync(Status, cancellationToken).ConfigureAwait(false);
            if (change(SingletonRecord.Parse(stored)) is not { } next)
            {
                return false;
            }

            // Otherwise a key that is being removed could leave a status behind.
            CoordTransaction write = isKeyed ? client.CreateTransaction().Check(Key) : client.CreateTransaction();
            write = stored is null
                ? write.Create(Status, next.ToBytes(), acl: acl)
                : write.IfCreatedAt(Status, stored.Stat.Czxid).Set(Status, next.ToBytes(), stored.Stat.Version);
            try
            {
                await write.CommitAsync(cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (TransactionFailedException e) when (e.Code == CoordErrorCode.NoNode && isKeyed && e.FailedIndex == 0)
            {
                throw new KeyNotFoundException($"The singleton '{type}' has no key '{key}'.", e);
            }
            catch (TransactionFailedException e) when (e.Code == CoordErrorCode.NoNode)
            {
                // Only silos of an earlier release have had the class so far.
                await client.EnsurePathAsync(paths.StatusesOf(type), acl, cancellationToken).ConfigureAwait(false);
            }
            catch (TransactionFailedException e) when (e.Code is CoordErrorCode.BadVersion or CoordErrorCode.NodeExists)
            {
                // The singleton's host or another operator was faster.
            }
        }
    }

    /// <summary>Removes the key. Returns false if there was none.</summary>
    public async Task<bool> RemoveAsync(bool keepState, CancellationToken cancellationToken)
    {
        bool wasThere = await RemoveKeyAsync(keepState, cancellationToken).ConfigureAwait(false);
        if (!keepState && await client.ExistsAsync(Status, cancellationToken).ConfigureAwait(false) is { } status)
        {
            await client.TryDeleteUnchangedAsync(Status, status, cancellationToken).ConfigureAwait(false);
        }

        return wasThere;
    }

    // One write creates the state and the lock's parent, and frees the room that the key's znode has kept for them.
    // Returns false if it was refused.
    private async Task<bool> CreateStateAsync(
        bool freesRoom, IReadOnlyList<Acl> acl, CancellationToken cancellationToken)
    {
        CoordTransaction all = freesRoom ? client.CreateTransaction().Set(Key, default) : client.CreateTransaction();
        try
        {
            await all.Create(_state, acl: acl).Create(_lock, mode: CreateMode.Container).CommitAsync(cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (TransactionFailedException e) when (e.Code is CoordErrorCode.NodeExists or CoordErrorCode.NoNode)
        {
            if (e.Code == CoordErrorCode.NoNode && e.Path == _state)
            {
                // Somebody has deleted the class's folders, or the tree has lost them with all its data.
                await client.EnsurePathAsync(paths.Root, cancellationToken).ConfigureAwait(false);
                await client.EnsurePathAsync(_state, acl, cancellationToken).ConfigureAwait(false);
            }

            // Otherwise another host was faster, or the key was removed, which the term finds out under its lock.
            return false;
        }
    }

    // It empties the state in the same write.
    private async Task<bool> RemoveKeyAsync(bool keepState, CancellationToken cancellationToken)
    {
        while (true)
        {
            bool hasKey = await client.ExistsAsync(Key, ReadMode.Linearizable, cancellationToken)
                .ConfigureAwait(false) is not null;
            bool hasState = await client.ExistsAsync(_state, cancellationToken).ConfigureAwait(false) is not null;
            if (!hasKey && (keepState || !hasState))
            {
                return false;
            }

            CoordTransaction all = Clearing.CreateTransaction();
            all = hasKey ? all.Delete(Key) : IfMissing(all, Key);
            all = keepState ? all : hasState ? all.Set(_state, default) : IfMissing(all, _state);
            try
            {
                await all.CommitAsync(cancellationToken).ConfigureAwait(false);
                return hasKey;
            }
            catch (TransactionFailedException e) when (e.Code is CoordErrorCode.NoNode or CoordErrorCode.NodeExists)
            {
                // Somebody has created or deleted one of the two since they were read.
            }
        }
    }

    /// <summary>Waits until nobody holds the lock of the removed key, or until the key is back.</summary>
    public async Task WaitForEndAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Watched<ZnodeChildren?> line =
                await client.ListAndWatchAsync(_lock, cancellationToken).ConfigureAwait(false);
            Watched<Stat?> added = await client.LookAndWatchAsync(Key, cancellationToken).ConfigureAwait(false);
            if (Contender.AllOf(line.Value?.Names ?? []).Count == 0 || added.Value is not null)
            {
                // Keys come and go without end, so their watches must not stay.
                await Task.WhenAll(client.RemoveWatchesAsync(_lock, cancellationToken),
                    client.RemoveWatchesAsync(Key, cancellationToken)).ConfigureAwait(false);
                return;
            }

            await Task.WhenAny(line.Changed, added.Changed).WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes what a removed key has left, unless that is a state, or still in use.</summary>
    public async Task CleanUpAsync(CancellationToken cancellationToken)
    {
        if ((await client.TryDeleteAsync(_lock, cancellationToken: cancellationToken).ConfigureAwait(false)).Code
                != CoordErrorCode.NotEmpty
            && await client.ExistsAsync(_state, cancellationToken).ConfigureAwait(false) is { DataLength: 0 } empty)
        {
            await IfMissing(Clearing.CreateTransaction(), Key).Delete(_state, empty.Version)
                .TryCommitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    // The protocol has no other way to demand that a znode does not exist.
    private static CoordTransaction IfMissing(CoordTransaction all, string path) => all.Create(path).Delete(path);
}
