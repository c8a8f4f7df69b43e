using System.Net;
using System.Text.Json;

namespace Orleans.Coord.Client;

/// <summary>
/// Where the namespaces of a cluster are served, as the default tree says: each has a port, and silos that share a
/// machine add an offset to it.
/// </summary>
internal sealed class NamespaceDirectory
{
    private const string CatalogPath = "/zookeeper/config/grid";
    private const string StatusPath = "/zookeeper/config/grid-status";

    private readonly List<(string Name, int Port, string? Pool)> _namespaces = [];

    // By the port on which a silo serves the default tree.
    private readonly Dictionary<int, int> _offsets = [];

    /// <summary>Reads it in a session of its own.</summary>
    /// <param name="options">Their servers are those of the default tree.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<NamespaceDirectory> ReadAsync(
        CoordClientOptions options, CancellationToken cancellationToken)
    {
        CoordClientOptions own = options.Clone();
        (own.Namespace, own.ConnectionString) = (null, options.Servers.Split('/')[0]);
        // A namespace works while the default tree has no quorum.
        (own.AllowReadOnly, own.LoggerFactory) = (true, null);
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
        foreach (JsonElement space in Items(catalog, "namespaces"))
        {
            directory._namespaces.Add((
                space.GetProperty("name").GetString()!, space.GetProperty("port").GetInt32(),
                space.TryGetProperty("pool", out JsonElement pool) ? pool.GetString() : null));
        }

        ZnodeData? status = await client.TryGetAsync(StatusPath, cancellationToken).ConfigureAwait(false);
        foreach (JsonElement silo in Items(status, "silos"))
        {
            foreach (JsonElement port in silo.GetProperty("clientPorts").EnumerateArray())
            {
                directory._offsets.TryAdd(port.GetInt32(), silo.GetProperty("portOffset").GetInt32());
            }
        }

        return directory;
    }

    /// <summary>The namespaces of a pool, in the order of their numbers; none if there is no such pool.</summary>
    public string[] StripesOf(string pool) =>
        [.. _namespaces.Where(space => space.Pool == pool).Select((_, number) => $"{pool}.{number}")];

    /// <summary>Throws unless a namespace exists.</summary>
    /// <exception cref="CoordException">It does not.</exception>
    public NamespaceDirectory Require(string name) => _namespaces.Exists(space => space.Name == name)
        ? this
        : throw new CoordException(
            CoordErrorCode.NoNode, null,
            StripesOf(name).Length > 0
                ? $"{name} is a pool. Name one of its stripes, such as {name}.0, or use CoordPool"
                : $"there is no namespace {name}");

    /// <summary>Where a silo serves a namespace.</summary>
    /// <param name="name">The namespace, which exists.</param>
    /// <param name="silo">Where that silo serves the default tree.</param>
    public DnsEndPoint Locate(string name, DnsEndPoint silo) =>
        new(silo.Host, _namespaces.Find(space => space.Name == name).Port + _offsets.GetValueOrDefault(silo.Port));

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
