using System.Text;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Clustering;

/// <summary>Creates and deletes the znodes of one singleton: its key, its state and its lock's parent.</summary>
internal sealed class SingletonZnodes(CoordClient client, SingletonPaths paths, string type, string key)
{
    /// <summary>The size of a state that adding a key counts.</summary>
    public const int CountedStateBytes = 256;

    // What the tree counts for the znodes of a state, a lock and its holder, without the key in their paths.
    private const int CountedZnodeBytes = 1200;

    private readonly string _state = paths.StateOf(type, key);
    private readonly string _lock = paths.LockOf(type, key);

    private string Key => paths.KeyOf(type, key);

    // Deleting makes room, so it must pass a full tree.
    private CoordClient Clearing => client.UsingReserve(ReserveLevel.Clearing, paths.Root);

    /// <summary>
    /// Adds the key; false if it was there. Until its first run, its znode is as large as all its znodes will be. So
    /// keys that are added faster than they start cannot take the tree far beyond its limit.
    /// </summary>
    public Task<bool> AddAsync(IReadOnlyList<Acl> acl, CancellationToken cancellationToken) => WorkKeys.AddAsync(
        client, paths.KeysOf(type), key,
        async path =>
        {
            byte[] room = new byte[CountedZnodeBytes + CountedStateBytes + (3 * WorkKeys.NameOf(key).Length)];
            CoordResult<CreatedZnode> made = await client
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

        Task<Stat?> state = client.ExistsAsync(_state, cancellationToken);
        state.Forget();
        if (isKeyed)
        {
            // The caller of the grain may have added the key through another server a moment ago.
            if ((await client.ExistsAsync(Key, cancellationToken).ConfigureAwait(false)
                ?? await client.ExistsAsync(Key, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false))
                is not { } added)
            {
                return false;
            }

            if (added.DataLength > 0)
            {
                client.TrySetAsync(Key, default, cancellationToken).Forget();
            }
        }

        if (await state.ConfigureAwait(false) is null)
        {
            await client.TryCreateAsync(_state, acl: acl, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Removes the key, and empties the state in the same write. Returns false if there was no key.</summary>
    public async Task<bool> RemoveAsync(bool keepState, CancellationToken cancellationToken)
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
