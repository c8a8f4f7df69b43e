using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Shows and steers the singletons of all processes that share a tree, and adds and removes their keys. A key is any
/// text of up to 1,000 bytes in UTF-8. An application that has a client can inject it. In a silo with singleton grains,
/// or after <c>AddCoordSingletonKeys</c>, it finds those too. Safe for concurrent use.
/// </summary>
public sealed class CoordSingletons
{
    private readonly CoordDataSource _source;
    private readonly Lazy<(SingletonPaths[] Places, SingletonClass[] Own)> _known;

    /// <summary>For a program without a host. Sends nothing yet.</summary>
    /// <param name="source">Sessions with the singletons' tree, and with their hosts' login if they have one.</param>
    /// <param name="serviceId">The <c>ServiceId</c> of silos whose singleton grains it finds too; null for
    /// none.</param>
    public CoordSingletons(CoordDataSource source, string? serviceId = null)
        : this(
            source, serviceId is null ? [SingletonPaths.Plain] : [SingletonPaths.Plain, SingletonPaths.Of(serviceId)],
            services: null)
    {
    }

    /// <param name="source">The sessions.</param>
    /// <param name="places">Where it looks for classes.</param>
    /// <param name="services">Has the application's own classes; null for none.</param>
    internal CoordSingletons(CoordDataSource source, SingletonPaths[] places, IServiceProvider? services)
    {
        ArgumentNullException.ThrowIfNull(source);
        _source = source;

        // A singleton may have this injected, so the hosts cannot be asked for yet.
        _known = new(() =>
        {
            SingletonHost[] hosts =
            [
                .. (services?.GetServices<ISingletonHosts>() ?? []).SelectMany(static some => some.Hosts)
                    .Where(host => host.Source.Options == source.Options),
            ];
            return (
                [.. places.Union(hosts.Select(static host => host.Paths))],
                [.. hosts.SelectMany(static host => host.Classes)]);
        });
    }

    /// <summary>Reads all singletons whose keys are not added at run time, sorted by name.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<CoordSingletonStatus>> ListAsync(CancellationToken cancellationToken = default)
    {
        SingletonReader reader = await ReaderAsync(cancellationToken).ConfigureAwait(false);
        List<CoordSingletonStatus> all = [];
        foreach (SingletonPaths paths in _known.Value.Places)
        {
            foreach (SingletonKind kind in await reader.ListAsync(paths).ConfigureAwait(false))
            {
                all.AddRange(await reader.ReadAsync(kind, [.. kind.FixedKeys.Keys]).ConfigureAwait(false));
            }
        }

        return [.. all.OrderBy(static one => one.Title, StringComparer.Ordinal)];
    }

    /// <summary>Reads all keys of a singleton, sorted.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="KeyNotFoundException">No host has had such a singleton yet.</exception>
    public async Task<IReadOnlyList<CoordSingletonStatus>> ListKeysAsync(
        string name, CancellationToken cancellationToken = default)
    {
        SingletonPaths paths = await FindAsync(name, cancellationToken).ConfigureAwait(false) ?? throw Unknown(name);
        SingletonReader reader = await ReaderAsync(cancellationToken).ConfigureAwait(false);
        SingletonKind kind = await reader.DescribeAsync(paths, name).ConfigureAwait(false);
        return await reader.ReadAsync(kind, await reader.KeysOfAsync(kind).ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>Reads a singleton without keys; null if there is no such one.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordSingletonStatus?> GetAsync(string name, CancellationToken cancellationToken = default) =>
        ReadAsync(name, key: null, cancellationToken);

    /// <summary>Reads one key of a singleton; null if there is no such key.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<CoordSingletonStatus?> GetAsync(
        string name, string key, CancellationToken cancellationToken = default) =>
        ReadAsync(name, Checked(key), cancellationToken);

    /// <summary>
    /// Adds a key. Its singleton begins to work on some host, with the state that was kept for it, unless it is paused.
    /// </summary>
    /// <param name="name">The name of a singleton by key.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if the key was there already. Nothing changes then.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a singleton by key yet.</exception>
    /// <exception cref="CoordException">The singleton has 10,000 keys, or the tree is full.</exception>
    public async Task<bool> AddAsync(string name, string key, CancellationToken cancellationToken = default)
    {
        SingletonZnodes znodes = await ZnodesOfKeyAsync(name, Checked(key), cancellationToken).ConfigureAwait(false);
        return await znodes.AddAsync(_source.Options.AclOfStates(), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Removes a key, and waits until its work has stopped. Its state cannot be written any more. A singleton that
    /// removes its own key must pass its own token, or it would wait for itself.
    /// </summary>
    /// <param name="name">The name of a singleton by key.</param>
    /// <param name="key">The key.</param>
    /// <param name="keepState">Whether its state and its pause stay, for when the key is added again. If not, they are
    /// deleted, also if an earlier removal has kept them.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if there was no such key.</returns>
    /// <exception cref="KeyNotFoundException">No host has had such a singleton by key yet.</exception>
    /// <exception cref="TimeoutException">The key is removed, but its work still holds the lock. Call this again to
    /// wait longer.</exception>
    public async Task<bool> RemoveAsync(
        string name, string key, bool keepState, CancellationToken cancellationToken = default)
    {
        SingletonZnodes znodes = await ZnodesOfKeyAsync(name, Checked(key), cancellationToken).ConfigureAwait(false);
        bool wasThere = await znodes.RemoveAsync(keepState, cancellationToken).ConfigureAwait(false);

        // A host that has crashed keeps its locks for a session's time-out.
        TimeSpan patience = _source.Options.OperationTimeout + _source.Options.SessionTimeout;
        using var time = new CancellationTokenSource(patience, _source.Options.TimeProvider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, time.Token);
        try
        {
            await znodes.WaitForEndAsync(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"The key '{key}' of the singleton '{name}' is removed, but after {patience} its work still holds "
                + "the lock. Make RunAsync obey its token.", e);
        }

        await znodes.CleanUpAsync(cancellationToken).ConfigureAwait(false);
        return wasThere;
    }

    /// <summary>
    /// Pauses a singleton until it is resumed, also across restarts and deployments. Its run's token is cancelled. This
    /// does not wait for the run's end, which <see cref="CoordSingletonStatus.Runner"/> shows.
    /// </summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was paused already.</returns>
    /// <exception cref="KeyNotFoundException">There is no such singleton, or no such key.</exception>
    public Task<bool> PauseAsync(string name, CancellationToken cancellationToken = default) =>
        SetPauseAsync(name, key: null, pauses: true, cancellationToken);

    /// <summary>Like <see cref="PauseAsync(string, CancellationToken)"/>, for one key.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> PauseAsync(string name, string key, CancellationToken cancellationToken = default) =>
        SetPauseAsync(name, Checked(key), pauses: true, cancellationToken);

    /// <summary>Ends a pause. The singleton runs again, with its stored state.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>False if it was not paused.</returns>
    /// <exception cref="KeyNotFoundException">There is no such singleton, or no such key.</exception>
    public Task<bool> ResumeAsync(string name, CancellationToken cancellationToken = default) =>
        SetPauseAsync(name, key: null, pauses: false, cancellationToken);

    /// <summary>Like <see cref="ResumeAsync(string, CancellationToken)"/>, for one key.</summary>
    /// <param name="name">The singleton's name.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    public Task<bool> ResumeAsync(string name, string key, CancellationToken cancellationToken = default) =>
        SetPauseAsync(name, Checked(key), pauses: false, cancellationToken);

    internal static CoordSingletons Of(CoordDataSource source, IServiceProvider services) =>
        new(source, [SingletonPaths.Plain, .. services.GetServices<SingletonPaths>()], services);

    // The singleton that is to be paused may be what fills the tree.
    internal static CoordClient WithReserve(CoordClient client, string path) =>
        client.UsingReserve(ReserveLevel.State, path);

    /// <summary>The keys of a singleton by key, sorted.</summary>
    internal async Task<IReadOnlyList<string>> ListKeyNamesAsync(string name, CancellationToken cancellationToken)
    {
        SingletonPaths paths = await FindKeyedAsync(name, cancellationToken).ConfigureAwait(false);
        CoordClient client = await _source.GetAsync(cancellationToken).ConfigureAwait(false);
        return await WorkKeys.ListAsync(client, paths.KeysOf(name), cancellationToken).ConfigureAwait(false);
    }

    private static string Checked(string key)
    {
        WorkKeys.NameOf(key);
        return key;
    }

    private static KeyNotFoundException Unknown(string name) => new(
        $"No host has had a singleton '{name}'. Check the name, and start a host that adds it with AddCoordSingleton.");

    private async Task<SingletonReader> ReaderAsync(CancellationToken cancellationToken)
    {
        CoordClient client = await _source.GetAsync(cancellationToken).ConfigureAwait(false);
        await client.SyncAsync("/", cancellationToken).ConfigureAwait(false);
        return new(new ClientTree(client, cancellationToken));
    }

    // Finds the place of a class that has a certain znode: by default the class's own.
    private async Task<SingletonPaths?> FindAsync(
        string name, CancellationToken cancellationToken, bool withKeys = false)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (Array.Find(_known.Value.Own, one => one.Name == name) is { } own)
        {
            // The host may not have started yet.
            await own.ClaimAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
            if (own.IsKeyed || !withKeys)
            {
                return own.Host.Paths;
            }
        }

        CoordClient client = await _source.GetAsync(cancellationToken).ConfigureAwait(false);
        foreach (ReadMode mode in (ReadMode[])[ReadMode.Local, ReadMode.Linearizable])
        {
            foreach (SingletonPaths paths in _known.Value.Places)
            {
                string path = withKeys ? paths.KeysOf(name) : paths.ClassOf(name);
                if (await client.ExistsAsync(path, mode, cancellationToken).ConfigureAwait(false) is not null)
                {
                    return paths;
                }
            }
        }

        return null;
    }

    // A name with a typing error would otherwise collect keys that never run.
    private async Task<SingletonPaths> FindKeyedAsync(string name, CancellationToken cancellationToken) =>
        await FindAsync(name, cancellationToken, withKeys: true).ConfigureAwait(false)
        ?? throw new KeyNotFoundException(
            $"No host has had a singleton '{name}' with keys, so "
            + $"{string.Join(" or ", _known.Value.Places.Select(paths => paths.KeysOf(name)))} does not exist. Check "
            + "the name, and for a grain the ServiceId. Start a host that calls AddCoordSingletonByKey for it.");

    private async Task<SingletonZnodes> ZnodesOfKeyAsync(string name, string key, CancellationToken cancellationToken)
    {
        SingletonPaths paths = await FindKeyedAsync(name, cancellationToken).ConfigureAwait(false);
        return new(await _source.GetAsync(cancellationToken).ConfigureAwait(false), paths, name, key);
    }

    // Returns null if there is no such class, or it has no such key.
    private async Task<(SingletonReader Reader, SingletonKind Kind, bool IsFixed)?> FindKeyAsync(
        string name, string? key, CancellationToken cancellationToken)
    {
        if (await FindAsync(name, cancellationToken).ConfigureAwait(false) is not { } paths)
        {
            return null;
        }

        SingletonReader reader = await ReaderAsync(cancellationToken).ConfigureAwait(false);
        SingletonKind kind = await reader.DescribeAsync(paths, name).ConfigureAwait(false);
        string stored = key ?? SingletonPaths.OnlyKey;
        if (kind.FixedKeys.ContainsKey(stored) || (!kind.IsKeyed && kind.FixedKeys.Count == 0))
        {
            // While a grain has no silo, any key may be its own.
            return (reader, kind, true);
        }

        Stat? added = key is not null && kind.IsKeyed
            ? await _source.Current.ExistsAsync(paths.KeyOf(name, key), cancellationToken).ConfigureAwait(false)
            : null;
        return added is null ? null : (reader, kind, false);
    }

    private async Task<CoordSingletonStatus?> ReadAsync(
        string name, string? key, CancellationToken cancellationToken) =>
        await FindKeyAsync(name, key, cancellationToken).ConfigureAwait(false) is var (reader, kind, _)
            ? (await reader.ReadAsync(kind, [key ?? SingletonPaths.OnlyKey]).ConfigureAwait(false))[0]
            : null;

    private async Task<bool> SetPauseAsync(string name, string? key, bool pauses, CancellationToken cancellationToken)
    {
        (_, SingletonKind kind, bool isFixed) = await FindKeyAsync(name, key, cancellationToken).ConfigureAwait(false)
            ?? throw new KeyNotFoundException(key is null
                ? $"There is no singleton '{name}' without keys. If it has keys, name one."
                : $"There is no singleton '{name}' with the key '{key}'.");
        CoordClient client =
            WithReserve(await _source.GetAsync(cancellationToken).ConfigureAwait(false), kind.Paths.ClassOf(name));
        JobOrder? order = pauses ? new(ThisProcess.Name, _source.TimeProvider.GetUtcNow()) : null;
        return await new SingletonZnodes(client, kind.Paths, name, key ?? SingletonPaths.OnlyKey)
            .ChangeRecordAsync(
                !isFixed, _source.Options.AclOfStates(), record => record.WithPause(order), cancellationToken)
            .ConfigureAwait(false);
    }
}
