using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Keeps an application from beginning empty beside its own data in the tree, which it would do after a change of its
/// providers or of its service id.
/// </summary>
/// <param name="serviceId">The silo's service id.</param>
/// <param name="used">The providers in the tree that the silo uses.</param>
/// <param name="options">What the application has chosen to do without.</param>
internal sealed class LeftBehindData(string serviceId, CoordClusterProviders used, CoordClusterOptions options)
{
    private const string OfProviders = RootGroupClustering.Root + "/orleans";
    private const string OfSingletons = "/orleans";

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);

    private static readonly (CoordClusterProviders Provider, string Folder, string What)[] _kinds =
    [
        (CoordClusterProviders.GrainStorage, "storage/Default", "grain states"),
        (CoordClusterProviders.Reminders, "reminders", "reminders"),
    ];

    private IEnumerable<(CoordClusterProviders Provider, string Folder, string What)> Wanted =>
        _kinds.Where(kind => !options.LeftOut.HasFlag(kind.Provider));

    /// <summary>Throws if there are such data. Like the rest of the start, this waits for a majority.</summary>
    /// <param name="connection">Leads to the whole tree, with the key.</param>
    /// <param name="cancelled">Ends the waiting.</param>
    /// <exception cref="CoordServerException">The application must choose.</exception>
    public async Task RefuseAsync(CoordClientOptions connection, CancellationToken cancelled)
    {
        await using var sessions = new CoordDataSource(connection);
        for (; ; await Task.Delay(_pause, cancelled))
        {
            try
            {
                CoordClient client = await sessions.GetAsync(cancelled);
                await client.SyncAsync("/", cancelled);
                await RefuseOtherProviderAsync(client, cancelled);
                await RefuseOtherIdAsync(client, cancelled);
                return;
            }
            catch (CoordException e) when (e.Code
                is CoordErrorCode.ConnectionLoss or CoordErrorCode.SessionExpired or CoordErrorCode.OperationTimeout)
            {
                continue;
            }
        }
    }

    // The children of a provider's root are folders, which stay when they are empty.
    private static async Task<int> CountAsync(CoordClient client, string root, CancellationToken cancelled) =>
        await client.ExistsAsync(root, cancelled) is { } stat
            ? await client.CountDescendantsAsync(root, cancelled) - stat.NumChildren
            : 0;

    private static async Task<IReadOnlyList<string>> NamesAsync(
        CoordClient client, string path, CancellationToken cancelled) =>
        (await client.TryGetChildrenAsync(path, cancelled))?.Names ?? [];

    private async Task RefuseOtherProviderAsync(CoordClient client, CancellationToken cancelled)
    {
        foreach ((CoordClusterProviders provider, string folder, string what) in Wanted)
        {
            string path = $"{OfProviders}/{serviceId}/{folder}";
            if (!used.HasFlag(provider) && await CountAsync(client, path, cancelled) is > 0 and int count)
            {
                throw new CoordServerException(
                    $"The tree has {count} {what} in {path}, but this silo has another provider for them, or "
                    + $"none. Nothing copies them. To go on using them, remove that provider, and keep {provider} in "
                    + $"CoordClusterOptions.Providers. To begin without them, set Providers without {provider}.");
            }
        }
    }

    // An application that has data under its present id does not begin empty, whatever else the tree has.
    private async Task RefuseOtherIdAsync(CoordClient client, CancellationToken cancelled)
    {
        IEnumerable<string> others = (await NamesAsync(client, OfProviders, cancelled))
            .Union(await NamesAsync(client, OfSingletons, cancelled)).Except([serviceId, .. options.OtherServiceIds]);
        foreach (string other in others)
        {
            if (await DescribeAsync(client, other, cancelled) is not { } data)
            {
                continue;
            }

            if (await DescribeAsync(client, serviceId, cancelled) is not null)
            {
                return;
            }

            throw new CoordServerException(
                $"This silo has the ServiceId '{serviceId}' and would begin empty, but the tree has {data}. Nothing "
                + $"copies them. To go on using them, set ClusterOptions.ServiceId or Orleans:ServiceId to '{other}'. "
                + $"To begin without them, add '{other}' to CoordClusterOptions.OtherServiceIds, or on a developer's "
                + "machine delete the data directory.");
        }
    }

    // The first data that a service has in the tree; null if it has none.
    private async Task<string?> DescribeAsync(CoordClient client, string service, CancellationToken cancelled)
    {
        foreach ((_, string folder, string what) in Wanted)
        {
            string path = $"{OfProviders}/{service}/{folder}";
            if (await CountAsync(client, path, cancelled) is > 0 and int count)
            {
                return $"{count} {what} in {path}";
            }
        }

        var singletons = new SingletonPaths($"{OfSingletons}/{service}/singletons");
        foreach (string name in await NamesAsync(client, singletons.Root, cancelled))
        {
            if (await client.ExistsAsync($"{singletons.Root}/{name}", cancelled) is { DataLength: > 0 })
            {
                return $"singletons' states in {singletons.Root}";
            }
        }

        foreach (string name in await NamesAsync(client, singletons.Classes, cancelled))
        {
            if (await client.ExistsAsync($"{singletons.Classes}/{name}/keys", cancelled) is { NumChildren: > 0 })
            {
                return $"singletons' keys in {singletons.Classes}/{name}";
            }
        }

        return null;
    }
}
