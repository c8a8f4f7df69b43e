using System.Globalization;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// Reads and steers singletons, plain ones and grains, for <c>coord singletons</c> and the dashboard.
/// </summary>
internal sealed class SingletonBoard(TreeAccess tree)
{
    private readonly SingletonReader _reader = new(tree);

    /// <summary>Whether a path is that of a singleton's status, or of their folder.</summary>
    public static bool IsStatusPath(string path) => ClusterZnodes.RootOf(path) is not null
        && (Znodes.Name(path) == SingletonPaths.Statuses
            || Znodes.Name(Znodes.Parent(path)) == SingletonPaths.Statuses);

    /// <summary>The key under which a singleton is stored.</summary>
    public static string KeyOf(CoordSingletonStatus singleton) => singleton.Key ?? SingletonPaths.OnlyKey;

    /// <summary>A singleton for programs and for the page.</summary>
    public static JsonObject ToJson(SingletonKind kind, CoordSingletonStatus one) => new()
    {
        ["name"] = one.Name,
        ["key"] = one.Key,
        ["path"] = kind.Paths.StateOf(kind.Name, KeyOf(one)),
        ["lock"] = kind.Paths.LockOf(kind.Name, KeyOf(one)),
        ["hosts"] = one.Hosts,
        ["host"] = one.Runner,
        ["since"] = one.RunningSince?.ToUnixTimeMilliseconds(),
        ["token"] = one.FencingToken?.ToString(CultureInfo.InvariantCulture),
        ["paused"] = one.IsPaused,
        ["pausedBy"] = one.PausedBy,
        ["pausedAt"] = one.PausedAt,
        ["failing"] = one.IsFailing,
        ["error"] = one.LastError,
        ["errorAt"] = one.LastErrorAt,
        ["errorHost"] = one.LastErrorRunner,
        ["problem"] = one.Problem,
    };

    /// <summary>The classes of the application with a root, and sentences about what the caller may not read.</summary>
    public async Task<(List<SingletonKind> Classes, List<string> Unread)> ListAsync(string root)
    {
        string services = Znodes.Under(root, ClusterZnodes.Services);
        (List<SingletonKind> classes, List<string> unread) = ([], []);
        await AddAsync(Znodes.Under(root, SingletonPaths.PlainRoot), "the plain singletons");
        foreach (string service in await tree.NamesAsync(services))
        {
            await AddAsync($"{services}/{service}/singletons", $"the singletons of the service {service}");
        }

        return (classes, unread);

        async Task AddAsync(string place, string what)
        {
            try
            {
                classes.AddRange(await _reader.ListAsync(new(place)));
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                unread.Add($"You may not read {what}.");
            }
        }
    }

    /// <summary>The class with a name below a <see cref="SingletonPaths.Root"/>; null unless it has that key.</summary>
    public async Task<SingletonKind?> FindAsync(string place, string name, string key) =>
        (await _reader.ListAsync(new(place))).Find(kind => kind.Name == name) is { } found
        && (await KeysOfAsync(found)).Contains(key)
            ? found
            : null;

    /// <inheritdoc cref="SingletonReader.KeysOfAsync"/>
    public Task<string[]> KeysOfAsync(SingletonKind kind) => _reader.KeysOfAsync(kind);

    /// <summary>The statuses of some keys of a class; of all if they are null.</summary>
    public async Task<List<CoordSingletonStatus>> ReadAsync(SingletonKind kind, IReadOnlyList<string>? keys = null) =>
        await _reader.ReadAsync(kind, keys ?? await KeysOfAsync(kind));

    /// <summary>Pauses or resumes a key.</summary>
    /// <param name="kind">Its class.</param>
    /// <param name="key">One of <see cref="KeysOfAsync"/>.</param>
    /// <param name="pauses">Whether to pause it.</param>
    /// <param name="by">Who wants it.</param>
    /// <returns>Whether it has changed anything, and a sentence for the operator.</returns>
    public async Task<(bool IsDone, string Text)> OrderAsync(SingletonKind kind, string key, bool pauses, string by)
    {
        string path = kind.Paths.StatusOf(kind.Name, key);
        string title = CoordSingletonStatus.TitleOf(kind.Name, kind.ShownKey(key));
        while (true)
        {
            ZnodeData? node = await tree.TryGetAsync(path);
            SingletonRecord record = SingletonRecord.Parse(node);
            if (record.WithPause(pauses ? new(by, DateTimeOffset.UtcNow) : null) is not { } next)
            {
                return (false,
                    pauses ? $"{title} is paused already, by {record.Paused!.By}." : $"{title} is not paused.");
            }

            try
            {
                if (node is null)
                {
                    await CreateAsync(kind, path, next.ToBytes());
                }
                else
                {
                    await tree.ChangeAsync(new(ZnodeAction.Set, path, node.Stat.Version)
                    {
                        Czxid = node.Stat.Czxid,
                        Data = next.ToBytes(),
                    });
                }

                return (true, pauses ? $"{title} is paused." : $"{title} is resumed.");
            }
            catch (CoordException e) when (e.Code is CoordErrorCode.BadVersion or CoordErrorCode.NodeExists)
            {
                // The singleton's host or another operator was faster.
            }
        }
    }

    // The hosts must be able to read and write the status, and nobody else, whoever the operator is.
    private async Task CreateAsync(SingletonKind kind, string path, byte[] data)
    {
        IReadOnlyList<Acl> acl = (await tree.GetAclAsync(kind.Paths.ClassOf(kind.Name))).Entries;
        if (await tree.ExistsAsync(Znodes.Parent(path)) is null)
        {
            await tree.ChangeAsync(new(ZnodeAction.Create, Znodes.Parent(path), -1) { Acl = acl });
        }

        await tree.ChangeAsync(new(ZnodeAction.Create, path, -1) { Acl = acl, Data = data });
    }
}
