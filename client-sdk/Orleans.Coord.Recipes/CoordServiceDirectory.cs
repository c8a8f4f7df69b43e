using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Recipes;

/// <summary>One running instance of a service.</summary>
/// <param name="Id">Its name, unique in the service.</param>
/// <param name="Address">Host name or IP address.</param>
/// <param name="Port">Its port.</param>
/// <param name="Metadata">What else others should know; null for nothing.</param>
public sealed record ServiceInstance(
    string Id, string Address, int Port, IReadOnlyDictionary<string, string>? Metadata = null);

/// <summary>
/// A directory of services and the addresses of their instances. Each instance is an ephemeral znode below the
/// service's znode, with a JSON object as its data.
/// </summary>
public sealed class CoordServiceDirectory : ICoordServiceDirectory
{
    private readonly CoordDataSource _source;

    /// <summary>Prepares a directory. Sends nothing yet.</summary>
    /// <param name="source">Where the sessions come from.</param>
    /// <param name="path">The znode whose children are the services; created if it is missing.</param>
    public CoordServiceDirectory(CoordDataSource source, string path = "/services")
    {
        ArgumentNullException.ThrowIfNull(source);
        Paths.Checked(path);
        _source = source;
        Path = path;
    }

    /// <summary>The znode whose children are the services.</summary>
    public string Path { get; }

    /// <summary>
    /// Registers an instance until the registration is disposed, even if sessions are lost. Returns at once.
    /// </summary>
    /// <param name="service">The service's name.</param>
    /// <param name="instance">The instance.</param>
    public CoordRegistration Register(string service, ServiceInstance instance)
    {
        ArgumentNullException.ThrowIfNull(instance);
        Paths.CheckedName(instance.Id);
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(instance, ServiceJson.Default.ServiceInstance);
        return CoordRegistration.Start(_source, Paths.Join(ServicePath(service), instance.Id), data);
    }

    ICoordRegistration ICoordServiceDirectory.Register(string service, ServiceInstance instance) =>
        Register(service, instance);

    /// <summary>Reads a service's instances, in the order of their ids.</summary>
    /// <param name="service">The service's name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<IReadOnlyList<ServiceInstance>> GetInstancesAsync(
        string service, CancellationToken cancellationToken = default) =>
        InstancesOf(
            await new CoordGroup(_source, ServicePath(service)).GetMembersAsync(cancellationToken)
                .ConfigureAwait(false),
            Parse);

    /// <summary>
    /// Streams a service's instances: first the current list, then a new one whenever an instance comes, leaves or
    /// moves. The stream continues after a lost session. A slow consumer may miss lists in between, but always gets the
    /// last one.
    /// </summary>
    /// <param name="service">The service's name.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    public async IAsyncEnumerable<IReadOnlyList<ServiceInstance>> WatchAsync(
        string service, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var group = new CoordGroup(_source, ServicePath(service));
        // A member that has not changed is the same object in each list, so it is parsed once.
        ConditionalWeakTable<GroupMember, ServiceInstance?> parsed = [];
        await foreach (IReadOnlyList<GroupMember> members in
            group.WatchMembersAsync(cancellationToken).ConfigureAwait(false))
        {
            yield return InstancesOf(members, member => parsed.GetValue(member, Parse));
        }
    }

    // Skips znodes that do not contain an instance. Somebody else has put them there.
    private static List<ServiceInstance> InstancesOf(
        IReadOnlyList<GroupMember> members, Func<GroupMember, ServiceInstance?> parse) =>
        [.. members.Select(parse).OfType<ServiceInstance>()];

    private static ServiceInstance? Parse(GroupMember member)
    {
        try
        {
            ServiceInstance? found = JsonSerializer.Deserialize(member.Data.Span, ServiceJson.Default.ServiceInstance);
            return found is { Id: not null, Address.Length: > 0, Port: >= 0 and <= ushort.MaxValue } ? found : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private string ServicePath(string service)
    {
        return Paths.Join(Path, Paths.CheckedName(service));
    }
}

/// <summary>Reads and writes instances without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(ServiceInstance))]
internal sealed partial class ServiceJson : JsonSerializerContext;
