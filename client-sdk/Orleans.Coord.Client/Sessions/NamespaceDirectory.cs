using System.Text.Json;

namespace Orleans.Coord.Client;

/// <summary>
/// The namespaces of a cluster, as the default tree lists them.
/// </summary>
internal sealed class NamespaceDirectory
{
    private const string CatalogPath = "/zookeeper/config/grid";
    private const string StatusPath = "/zookeeper/config/grid-status";

    private readonly List<CoordNamespaceInfo> _namespaces = [];

    /// <summary>In the order of their creation.</summary>
    public IReadOnlyList<CoordNamespaceInfo> Namespaces => _namespaces;

    /// <summary>The same options for the whole default tree.</summary>
    public static CoordClientOptions OfDefaultTree(CoordClientOptions options)
    {
        CoordClientOptions own = options.Clone();
        (own.Namespace, own.ConnectionString) = (null, options.Servers.Split('/')[0]);
        (own.Pin, own.LoggerFactory) = (null, null);
        return own;
    }

    /// <summary>The error for a name that no namespace has.</summary>
    public static CoordException Missing(string name, bool isPool) => new(
        CoordErrorCode.NoNode, null,
        isPool
            ? $"{name} is a pool. Name one of its stripes, such as {name}.0, or use CoordPool"
            : $"there is no namespace {name}");

    /// <summary>Reads it in a session of its own.</summary>
    /// <param name="options">Their servers are those of the default tree.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <param name="mayBeOld">Whether to read it without the default tree's quorum too. Namespaces work then.</param>
    public static async Task<NamespaceDirectory> ReadAsync(
        CoordClientOptions options, CancellationToken cancellationToken, bool mayBeOld = true)
    {
        CoordClientOptions own = OfDefaultTree(options);
        own.AllowReadOnly = mayBeOld;
        CoordClient client = await CoordClient.ConnectAsync(own, cancellationToken).ConfigureAwait(false);
        await using (client.ConfigureAwait(false))
        {
            return await ReadAsync(client, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads it with a client of the default tree that has no root.</summary>
    public static async Task<NamespaceDirectory> ReadAsync(CoordClient client, CancellationToken cancellationToken)
    {
        var directory = new NamespaceDirectory();
        ReadMode mode = client.IsReadOnly ? ReadMode.Local : ReadMode.Linearizable;
        ZnodeData? catalog = await client.TryGetAsync(CatalogPath, mode, cancellationToken).ConfigureAwait(false);
        ZnodeData? status = await client.TryGetAsync(StatusPath, cancellationToken).ConfigureAwait(false);
        Dictionary<long, int> leaders = [];
        foreach (JsonElement silo in Items(status, "silos"))
        {
            foreach (JsonElement leader in Members(silo, "state", "Leader"))
            {
                leaders[leader.GetProperty("space").GetInt64()] = silo.GetProperty("id").GetInt32();
            }
        }

        directory._namespaces.AddRange(Items(catalog, "namespaces").Select(space => Describe(space, leaders)));
        return directory;
    }

    /// <summary>The namespaces of a pool, in the order of their numbers; none if there is no such pool.</summary>
    public string[] StripesOf(string pool) =>
        [.. _namespaces.Where(space => space.Pool == pool).Select((_, number) => $"{pool}.{number}")];

    /// <summary>The namespace of this name, or null.</summary>
    public CoordNamespaceInfo? Find(string name) => _namespaces.Find(space => space.Name == name);

    /// <summary>Throws unless a namespace exists.</summary>
    /// <exception cref="CoordException">It does not.</exception>
    public NamespaceDirectory Require(string name) =>
        Find(name) is not null ? this : throw Missing(name, isPool: StripesOf(name).Length > 0);

    private static CoordNamespaceInfo Describe(JsonElement space, Dictionary<long, int> leaders)
    {
        long id = space.GetProperty("id").GetInt64();
        return new()
        {
            Name = space.GetProperty("name").GetString()!,
            Pool = space.TryGetProperty("pool", out JsonElement pool) ? pool.GetString() : null,
            Port = space.GetProperty("port").GetInt32() is > 0 and int port ? port : null,
            MemoryBytes = space.GetProperty("memoryBytes").GetInt64(),
            RequestsPerSecond = space.TryGetProperty("rate", out JsonElement rate) ? rate.GetInt32() : 0,
            Silos =
                [.. Members(space, "role", "Voter").Select(static one => one.GetProperty("silo").GetInt32()).Order()],
            LeaderSilo = leaders.TryGetValue(id, out int leader) ? leader : null,
            Identity = space.TryGetProperty("origin", out JsonElement origin) ? origin.GetInt64() : id,
        };
    }

    private static IEnumerable<JsonElement> Members(JsonElement owner, string field, string value) =>
        owner.GetProperty("members").EnumerateArray().Where(member => member.GetProperty(field).ValueEquals(value));

    private static JsonElement[] Items(ZnodeData? znode, string list)
    {
        if (znode is null)
        {
            return [];
        }

        using var json = JsonDocument.Parse(znode.Data);
        return [.. json.RootElement.GetProperty(list).Clone().EnumerateArray()];
    }
}
