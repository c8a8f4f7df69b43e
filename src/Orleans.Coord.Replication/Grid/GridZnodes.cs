using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

[assembly: InternalsVisibleTo("Orleans.Coord.Cli")]
[assembly: InternalsVisibleTo("Orleans.Coord.Server")]

namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// The grid's znodes in the default tree, and their JSON. They are children of <c>/zookeeper/config</c>, so the ACL
/// that protects the list of members protects them too.
/// </summary>
internal static class GridZnodes
{
    /// <summary>Has the <see cref="Grid.Catalog"/>.</summary>
    public const string Catalog = "/zookeeper/config/grid";

    /// <summary>Has the <see cref="GridStatus"/>.</summary>
    public const string Status = "/zookeeper/config/grid-status";

    /// <summary>
    /// An operator creates this ephemeral znode with a <see cref="GridRequest"/>. The planner replaces its data with a
    /// <see cref="GridAnswer"/>, in the transaction that changes the catalog.
    /// </summary>
    public const string Request = "/zookeeper/config/grid-request";

    /// <summary>The same for a caller who may not create that. Only a cluster on one machine grants it.</summary>
    public const string LocalRequest = "/zookeeper/grid-request";

    /// <summary>A record as JSON.</summary>
    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, typeof(T), GridJson.Default);

    /// <summary>Reads a record.</summary>
    /// <exception cref="GridRefusedException">The bytes are not one that this version knows.</exception>
    public static T Read<T>(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, typeof(T), GridJson.Default) is T value && IsWhole(value)
                ? value
                : throw new JsonException("a field is missing, or it has a newer format.");
        }
        catch (JsonException e)
        {
            throw new GridRefusedException($"The grid's {typeof(T).Name} cannot be read: {e.Message}");
        }
    }

    // A silo deletes the data of members that the catalog has retired, so a missing list must not read as an empty one.
    private static bool IsWhole(object value) => value switch
    {
        Catalog catalog => catalog is { Format: Grid.Catalog.KnownFormat, Namespaces: { }, Deleted: { }, Drained: { } }
            && Array.TrueForAll(catalog.Namespaces, static space => space is { Name: { }, Members.Length: > 0 }),
        GridStatus status => status.Silos is not null,
        GridRequest request => request.Name is not null,
        _ => true,
    };
}

/// <summary>The generated code that reads and writes the grid's records.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UseStringEnumConverter = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Catalog))]
[JsonSerializable(typeof(GridStatus))]
[JsonSerializable(typeof(GridRequest))]
[JsonSerializable(typeof(GridAnswer))]
[JsonSerializable(typeof(Seed))]
internal sealed partial class GridJson : JsonSerializerContext;
