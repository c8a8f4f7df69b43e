namespace Orleans.Coord.Client.Hosting;

/// <summary>A class of singletons in the tree.</summary>
/// <param name="Paths">Where it is.</param>
/// <param name="Name">Its name.</param>
/// <param name="IsKeyed">Whether it has keys that are added at run time.</param>
/// <param name="Hosts">How many processes take those keys.</param>
/// <param name="FixedKeys">The keys that are given in code, each with the number of its hosts.</param>
internal sealed record SingletonKind(
    SingletonPaths Paths, string Name, bool IsKeyed, int Hosts, IReadOnlyDictionary<string, int> FixedKeys)
{
    /// <summary>A key as users see it; null for a singleton that has none.</summary>
    public string? ShownKey(string key) => key == SingletonPaths.OnlyKey && (!IsKeyed || FixedKeys.ContainsKey(key))
        ? null
        : key;
}

/// <summary>
/// Reads the statuses of singletons, for the application, for <c>coord</c> and for the dashboard. It reads their locks,
/// and never their states, which may be large. A refusal is a <see cref="CoordException"/>.
/// </summary>
internal sealed class SingletonReader(IWorkTree tree)
{
    /// <summary>For each class, and for each fixed singleton as TYPE/KEY, the ids of the hosts that take it.</summary>
    public async Task<ILookup<string, string>> ReadHostsAsync(SingletonPaths paths)
    {
        List<(string Kind, string Host)> offers = [];
        foreach (string cluster in await tree.NamesAsync(paths.Hosts).ConfigureAwait(false))
        {
            IReadOnlyList<string> ids = await tree.NamesAsync($"{paths.Hosts}/{cluster}").ConfigureAwait(false);
            List<ZnodeData?> hosts =
                await GetAsync(ids.Select(id => $"{paths.Hosts}/{cluster}/{id}")).ConfigureAwait(false);
            offers.AddRange(ids.Zip(hosts).SelectMany(
                static host => WorkPlanner.NamesOf(new(host.First, host.Second?.Data ?? default, 0)),
                static (host, kind) => (kind, host.First)));
        }

        return offers.ToLookup(static offer => offer.Kind, static offer => offer.Host);
    }

    /// <summary>The classes below a root, sorted by name.</summary>
    public async Task<List<SingletonKind>> ListAsync(SingletonPaths paths)
    {
        ILookup<string, string> hosts = await ReadHostsAsync(paths).ConfigureAwait(false);
        IReadOnlyList<string> names = await tree.NamesAsync(paths.Classes).ConfigureAwait(false);
        List<SingletonKind> all = [];
        foreach (string name in names.Select(WorkKeys.KeyOf).OfType<string>().Order(StringComparer.Ordinal))
        {
            try
            {
                all.Add(await DescribeAsync(paths, name, hosts).ConfigureAwait(false));
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth && paths.IsPlain)
            {
                // It is the class of an application with another login, which must not hide the caller's own.
            }
        }

        return all;
    }

    /// <summary>Reads one class, which must exist.</summary>
    public async Task<SingletonKind> DescribeAsync(SingletonPaths paths, string name) =>
        await DescribeAsync(paths, name, await ReadHostsAsync(paths).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>All keys of a class, sorted.</summary>
    public async Task<string[]> KeysOfAsync(SingletonKind kind)
    {
        IReadOnlyList<string> added =
            kind.IsKeyed ? await tree.NamesAsync(kind.Paths.KeysOf(kind.Name)).ConfigureAwait(false) : [];
        IEnumerable<string> keys = added.Select(WorkKeys.KeyOf).OfType<string>().Union(kind.FixedKeys.Keys);
        return [.. keys.Order(StringComparer.Ordinal)];
    }

    /// <summary>The statuses of some keys of a class, in their order.</summary>
    public async Task<List<CoordSingletonStatus>> ReadAsync(SingletonKind kind, IReadOnlyList<string> keys)
    {
        List<string?> firsts = [];
        IEnumerable<string> locks = keys.Select(key => kind.Paths.LockOf(kind.Name, key));
        await foreach (ReadResult line in tree.ReadManyAsync(locks, listsChildren: true).ConfigureAwait(false))
        {
            firsts.Add(Contender.Order((Allowed(line) as ChildrenResult)?.Names ?? []) is [var first, ..]
                ? $"{line.Path}/{first}"
                : null);
        }

        var holders = new Queue<ZnodeData?>(await GetAsync(firsts.OfType<string>()).ConfigureAwait(false));
        Dictionary<string, SingletonRecord> records =
            await ReadRecordsAsync(kind.Paths, kind.Name, keys).ConfigureAwait(false);
        return
        [
            .. keys.Zip(firsts, (key, first) => new CoordSingletonStatus(
                kind.Name, kind.ShownKey(key), records[key], kind.FixedKeys.GetValueOrDefault(key, kind.Hosts),
                first is null ? null : holders.Dequeue())),
        ];
    }

    /// <summary>The stored statuses of some keys of a class.</summary>
    public async Task<Dictionary<string, SingletonRecord>> ReadRecordsAsync(
        SingletonPaths paths, string name, IReadOnlyList<string> keys) =>
        keys.Zip(await GetAsync(keys.Select(key => paths.StatusOf(name, key))).ConfigureAwait(false))
            .ToDictionary(static one => one.First, static one => SingletonRecord.Parse(one.Second));

    private static ReadResult Allowed(ReadResult read) => read is FailedRead { Code: not CoordErrorCode.NoNode } refused
        ? throw CoordException.For(refused.Code, read.Path)
        : read;

    private async Task<SingletonKind> DescribeAsync(SingletonPaths paths, string name, ILookup<string, string> hosts)
    {
        bool isKeyed = (await tree.NamesAsync(paths.ClassOf(name)).ConfigureAwait(false)).Contains(SingletonPaths.Keys);
        Dictionary<string, int> fixedKeys =
            hosts.Where(kind => kind.Key.StartsWith($"{name}/", StringComparison.Ordinal))
                .ToDictionary(kind => kind.Key[(name.Length + 1)..], static kind => kind.Count());

        // Only its silos know a grain's fixed keys. A plain singleton has just one.
        if (paths.IsPlain && !isKeyed)
        {
            fixedKeys.TryAdd(SingletonPaths.OnlyKey, 0);
        }

        return new(paths, name, isKeyed, hosts[name].Count(), fixedKeys);
    }

    private async Task<List<ZnodeData?>> GetAsync(IEnumerable<string> paths)
    {
        List<ZnodeData?> all = [];
        await foreach (ReadResult read in tree.ReadManyAsync(paths, listsChildren: false).ConfigureAwait(false))
        {
            all.Add((Allowed(read) as DataResult)?.Node);
        }

        return all;
    }
}
