using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>What the dashboard's page can do to a znode.</summary>
internal enum ZnodeAction
{
    /// <summary>Make it.</summary>
    Create,

    /// <summary>Write its data.</summary>
    Set,

    /// <summary>Write its access control list.</summary>
    List,

    /// <summary>Delete it; it must have no children.</summary>
    Delete,
}

/// <summary>A change that the dashboard's page or a command asks for.</summary>
/// <param name="Action">What to do.</param>
/// <param name="Path">The znode's path.</param>
/// <param name="Version">The version that the reader saw; a znode with another one is not changed.</param>
internal sealed record ZnodeChange(ZnodeAction Action, string Path, int Version)
{
    /// <summary>
    /// The czxid of the znode that the reader saw; null for any. A znode that was deleted and created again has
    /// another one, but may have the same version.
    /// </summary>
    public long? Czxid { get; init; }

    /// <summary>What the znode's stat must be. A field with −1 may have any value.</summary>
    public Stat Seen => new(Czxid ?? -1, -1, -1, -1, Version, -1, -1, -1, -1, -1, -1);

    /// <summary>New data.</summary>
    public byte[] Data { get; init; } = [];

    /// <summary>ZooKeeper's number of a new znode's mode.</summary>
    public int Mode { get; init; }

    /// <summary>A new znode's time to live, in milliseconds; −1 for none.</summary>
    public long TtlMs { get; init; } = -1;

    /// <summary>Who may do what to the znode.</summary>
    public IReadOnlyList<Acl> Acl { get; init; } = [];

    /// <summary>Reads the page's request; null if it is not valid.</summary>
    /// <param name="path">The znode's path.</param>
    /// <param name="body">The request's body.</param>
    /// <param name="cancellationToken">Cancelled when the caller has gone.</param>
    public static async Task<ZnodeChange?> TryReadAsync(
        string path, Stream body, CancellationToken cancellationToken)
    {
        try
        {
            JsonNode? wish = await JsonNode.ParseAsync(body, cancellationToken: cancellationToken);
            if (wish is null || !Enum.TryParse((string?)wish["action"], true, out ZnodeAction action)
                || !Enum.IsDefined(action) || AclOf(wish) is not { } acl
                || ModeOf((string?)wish["kind"], (bool?)wish["sequential"] ?? false) is not { } mode)
            {
                return null;
            }

            return new(action, path, (int?)wish["version"] ?? -1)
            {
                Czxid = (string?)wish["czxid"] is { } hex
                    ? long.Parse(hex.AsSpan("0x".Length), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
                    : null,
                Data = Convert.FromBase64String((string?)wish["data"] ?? ""),
                Mode = (int)mode,
                TtlMs = (long?)wish["ttl_ms"] ?? -1,
                Acl = acl,
            };
        }
        catch (Exception e)
            when (e is JsonException or FormatException or InvalidOperationException or ArgumentException
                or OverflowException)
        {
            // JsonNode throws ArgumentException if an object has the same field twice.
            return null;
        }
    }

    private static CreateMode? ModeOf(string? kind, bool isSequential) => (kind, isSequential) switch
    {
        (null or "persistent", false) => CreateMode.Persistent,
        (null or "persistent", true) => CreateMode.PersistentSequential,
        ("container", false) => CreateMode.Container,
        ("ttl", false) => CreateMode.PersistentWithTtl,
        ("ttl", true) => CreateMode.PersistentSequentialWithTtl,
        _ => null,
    };

    // For a new znode, the page names one of three choices. For an existing one, it sends the whole list.
    private static Acl[]? AclOf(JsonNode wish)
    {
        if (wish["acl"] is JsonArray entries)
        {
            Acl?[] read = [.. entries.Select(EntryOf)];
            return read.Contains(null) ? null : [.. read.Select(static entry => entry!.Value)];
        }

        // The server replaces the scheme auth with the caller's own identities.
        var mine = new Acl(Permissions.All, "auth", "");
        return (string?)wish["access"] switch
        {
            null or "open" => [Coord.Acl.Open],
            "mine" => [mine],
            "readable" => [mine, Coord.Acl.ReadOnly],
            _ => null,
        };
    }

    private static Acl? EntryOf(JsonNode? entry) =>
        Enum.TryParse((string?)entry?["permissions"], out Permissions permissions)
        && (permissions & ~Permissions.All) == 0
            ? new(permissions, (string?)entry!["scheme"] ?? "", (string?)entry["id"] ?? "")
            : null;
}
