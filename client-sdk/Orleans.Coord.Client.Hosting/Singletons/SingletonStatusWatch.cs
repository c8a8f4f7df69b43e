namespace Orleans.Coord.Client.Hosting;

/// <summary>Keeps a host's copy of a class's statuses up to date, with one watch for all keys.</summary>
internal sealed class SingletonStatusWatch(SingletonClass kind)
{
    private readonly SingletonHost _host = kind.Host;
    private readonly string _folder = kind.Host.Paths.StatusesOf(kind.Name);

    /// <summary>Follows the statuses with one session after the other, until the host stops.</summary>
    public async Task RunAsync()
    {
        while (true)
        {
            try
            {
                await FollowAsync(await _host.Source.WaitForConnectedAsync(_host.Stopping).ConfigureAwait(false))
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is CoordException or ObjectDisposedException)
            {
                kind.Report(kind.Name, e);
                await Task.Delay(Refusals.Pause, _host.Clock, _host.Stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task FollowAsync(CoordClient client)
    {
        var reader = new SingletonReader(new ClientTree(client, _host.Stopping));
        await foreach (WatchEvent first in client
            .WatchSubtreeAsync(_folder, WorkKeys.MaxKeys, out WatchBuffer buffer, _host.Stopping).ConfigureAwait(false))
        {
            // One cause fails thousands of keys together, so all that have changed by now are read together.
            List<WatchEvent> events = [first];
            while (buffer.TryTake(out WatchEvent next))
            {
                events.Add(next);
            }

            bool readsAll = events.Exists(static what => what.Kind == WatchEventKind.Resync);
            IEnumerable<string> names = readsAll
                ? await ListAsync(client).ConfigureAwait(false)
                : events.Where(what => what.Path != _folder).Select(what => what.Path[(_folder.Length + 1)..]);
            string[] keys = [.. names.Distinct().Select(WorkKeys.KeyOf).OfType<string>()];
            kind.Learn(await reader.ReadRecordsAsync(_host.Paths, kind.Name, keys).ConfigureAwait(false), readsAll);
        }
    }

    private async Task<IReadOnlyList<string>> ListAsync(CoordClient client)
    {
        if (await client.ListAsync(_folder, _host.Stopping).ConfigureAwait(false) is { } statuses)
        {
            return statuses.Names;
        }

        // The servers have lost all their data. Nobody could add a key without the class's znodes.
        await kind.ClaimAsync(wasLost: true).WaitAsync(_host.Stopping).ConfigureAwait(false);
        return [];
    }
}
