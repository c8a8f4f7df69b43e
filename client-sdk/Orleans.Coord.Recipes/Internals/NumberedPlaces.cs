namespace Orleans.Coord.Recipes;

/// <summary>
/// A semaphore in the layout of DistributedLock.ZooKeeper. Holders and waiters stand in one line, and the first ones
/// hold the places. Each of our waiters watches the whole line, which is good enough for the time of a migration.
/// </summary>
internal sealed class NumberedPlaces(ICoordClient client, string path, int places)
{
    private const string Prefix = "semaphore-";

    /// <summary>What a holder writes into its znode. The library's waiter behind it moves up only then.</summary>
    private static readonly byte[] Acquired = "ACQUIRED"u8.ToArray();

    public async Task<CoordHandle?> EnterAsync(ReadOnlyMemory<byte> data, WaitLimit wait)
    {
        while (true)
        {
            CreatedZnode own = await Steps.OrUndoAsync(
                OwnNode.CreateNumberedAsync(client, path, Prefix, data, CreateMode.Container), LeaveAsync, wait.Token)
                .ConfigureAwait(false);
            bool? granted = null;
            try
            {
                granted = await WaitAsync(own, wait).ConfigureAwait(false);
                if (granted is not null)
                {
                    return granted == true ? new HeldZnode(client, own) { HasSharedName = true } : null;
                }
            }
            finally
            {
                if (granted != true)
                {
                    LeaveAsync(own).Forget();
                }
            }
        }
    }

    private async Task<Watched<Dictionary<string, int>>> ListAsync()
    {
        Watched<ZnodeChildren?> line =
            await client.ListAndWatchAsync(path, CancellationToken.None).ConfigureAwait(false);
        return new(
            Contender.RanksOf(Contender.AllOf(line.Value?.Names ?? [], static marker => marker == Prefix)),
            line.Changed);
    }

    private Task LeaveAsync(CreatedZnode own) => OwnNode.DeleteAsync(client, own.Path, own.Stat.Czxid);

    // Returns null if somebody else has deleted the znode.
    private async Task<bool?> WaitAsync(CreatedZnode own, WaitLimit wait)
    {
        while (true)
        {
            Watched<Dictionary<string, int>> line = await SharedRead<Watched<Dictionary<string, int>>>
                .ReadAsync(client, path, ListAsync, wait.Token).ConfigureAwait(false);
            if (!line.Value.TryGetValue(Paths.NameOf(own.Path), out int ahead))
            {
                return null;
            }

            if (ahead < places)
            {
                CoordResult<Stat> marked = await client
                    .InsistAsync(() => client.TrySetAsync(own.Path, Acquired, wait.Token)).ConfigureAwait(false);
                return marked.Succeeded ? true : null;
            }

            if (!wait.MayWait)
            {
                return false;
            }

            await wait.UntilAsync(line.Changed).ConfigureAwait(false);
        }
    }
}
