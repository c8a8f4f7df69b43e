using System.Buffers.Binary;
using System.IO.Hashing;
using System.Reflection;
using System.Text;
using Orleans.Coord.Grains;
using Orleans.Core.Internal;
using Orleans.Metadata;
using Orleans.Serialization.Session;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The types that an Orleans client may name. None of them can contain itself, a <see cref="Type"/> or an exception.
/// Without this list, Orleans would create a type for any name, and never free it.
/// </summary>
internal sealed class CallTypes
{
    private const string Manifest = "IClusterManifestSystemTarget";

    // What Orleans' client library calls. Some of these interfaces are internal. No grain here takes a
    // GrainCancellationToken, and its extension would keep each token that a client names.
    private static readonly string[] _orleansInterfaces =
    [
        nameof(IManagementGrain), nameof(IGrainManagementExtension), nameof(IAsyncEnumerableGrainExtension),
        Manifest, "IGrainCallCancellationExtension",
    ];

    private static readonly HashSet<Type> _ofContext =
    [
        typeof(string), typeof(bool), typeof(char), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort),
        typeof(int), typeof(uint), typeof(long), typeof(ulong), typeof(float), typeof(double), typeof(decimal),
        typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
        typeof(Uri), typeof(Version), typeof(GrainId), typeof(SiloAddress), typeof(byte[]), typeof(int[]),
        typeof(string[]), typeof(List<int>), typeof(List<string>), typeof(HashSet<string>),
        typeof(Dictionary<string, string>), typeof(List<KeyValuePair<string, string>>), typeof(CallerCredential[]),
    ];

    private readonly WellKnownTypeCollection _wellKnown;
    private readonly Dictionary<Type, Type> _interfaceOfCall = [];
    private readonly HashSet<Type> _withSilos;

    // By the hash that Orleans sends before the name. Orleans would remember a name once for each hash.
    private readonly Dictionary<uint, (byte[] Name, Type Type)> _named = [];

    /// <summary>Finds the types, and their names on the wire.</summary>
    public CallTypes(
        TypeConverter names, WellKnownTypeCollection wellKnown, GrainInterfaceTypeResolver interfaces,
        SerializerSessionPool sessions)
    {
        Sessions = sessions;
        _wellKnown = wellKnown;
        _withSilos = [typeof(SiloAddress), .. Requests().Where(TakesSilos)];
        foreach (Type type in Requests().Concat(_ofContext))
        {
            byte[] name = Encoding.UTF8.GetBytes(names.Format(type));
            _named.Add(BinaryPrimitives.ReadUInt32LittleEndian(XxHash32.Hash(name)), (name, type));
            if (InterfaceOf(type) is { } face)
            {
                _interfaceOfCall.Add(type, face);
            }
        }

        foreach (Type face in _interfaceOfCall.Values.Distinct())
        {
            Add(Interfaces, interfaces.GetGrainInterfaceType(face).Value, face);

            // Calls for a replica would travel to other silos, and delay the messages of the consensus.
            if (!face.IsAssignableTo(typeof(IGrainExtension)) && face != typeof(IReplicaGrain))
            {
                Add(Grains, IdSpan.Create(GrainNameOf(face)), face);
            }
        }

        static void Add(Dictionary<int, (byte[], Type)> known, IdSpan name, Type face) =>
            known.Add(name.GetHashCode(), (name.AsSpan().ToArray(), face));
    }

    /// <summary>For Orleans' own decoder.</summary>
    public SerializerSessionPool Sessions { get; }

    /// <summary>The names of the grains that a client may call, by their hashes.</summary>
    public Dictionary<int, (byte[] Name, Type Interface)> Grains { get; } = [];

    /// <summary>The names of the interfaces that a client may call, by their hashes.</summary>
    public Dictionary<int, (byte[] Name, Type Interface)> Interfaces { get; } = [];

    /// <summary>Whether a request context may hold a value of this type. All other allowed types are calls.</summary>
    public static bool IsOfContext(Type type) => _ofContext.Contains(type);

    /// <summary>Whether a call takes an array of records, as those of <see cref="IZnodeBatchGrain"/> do.</summary>
    public bool IsBatch(Type? call) =>
        call is not null && _interfaceOfCall.GetValueOrDefault(call) == typeof(IZnodeBatchGrain);

    /// <summary>Whether Orleans may find addresses of silos in a call or in a value of a context.</summary>
    public bool HasSilos(Type? type) => type is not null && _withSilos.Contains(type);

    /// <summary>Whether a grain with this interface can serve a call. Each grain serves Orleans' extensions.</summary>
    public bool Fits(Type? call, Type? grain) => call is not null && _interfaceOfCall.TryGetValue(call, out Type? face)
        && (face == grain || face.IsAssignableTo(typeof(IGrainExtension)));

    /// <summary>Finds an allowed type by its name; null if there is none.</summary>
    public Type? Find(uint hash, ReadOnlySpan<byte> name) =>
        _named.TryGetValue(hash, out (byte[] Name, Type Type) known) && name.SequenceEqual(known.Name)
            ? known.Type
            : null;

    /// <summary>Finds an allowed type by Orleans' number for it; null if there is none.</summary>
    public Type? Find(uint number) =>
        _wellKnown.TryGetWellKnownType(number, out Type? type) && type is not null && IsOfContext(type) ? type : null;

    // Orleans generates a class for each method of a grain interface.
    private static IEnumerable<Type> Requests()
    {
        Type[] ours = [.. typeof(IZnodeGrain).Assembly.GetTypes().Where(static type => InterfaceOf(type) is not null)];
        Type[] streamed =
        [
            .. ours.Select(static request => request.BaseType!)
                .Where(static kind => kind.Name == typeof(AsyncEnumerableRequest<>).Name)
                .Select(static kind => kind.GenericTypeArguments[0]).Distinct(),
        ];
        return new[] { typeof(IGrain), typeof(IManagementGrain) }
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(static type => _orleansInterfaces.Contains(InterfaceOf(type)?.Name) && !TakesGrain(type))
            .SelectMany(request => !request.IsGenericType ? [request]
                : InterfaceOf(request) != typeof(IAsyncEnumerableGrainExtension) ? []
                : streamed.Select(item => request.MakeGenericType(item)))
            .Concat(ours);
    }

    // Orleans calls the class ZnodeGrain "znode". Each of these grains has the name of its interface.
    private static string GrainNameOf(Type face) =>
        face.Name == Manifest ? "sys.svc.manifest" : face.Name[1..^"Grain".Length].ToLowerInvariant();

    // A reference to a grain has the name of its interface, which Orleans would parse.
    private static bool TakesGrain(Type request) => request.GetFields().Any(
        static argument => argument.FieldType.IsAssignableTo(typeof(IAddressable)));

    private static bool TakesSilos(Type request) => request.GetFields().Any(
        static argument => argument.FieldType == typeof(SiloAddress[]) || argument.FieldType == typeof(SiloAddress));

    private static Type? InterfaceOf(Type request) => request.Name.StartsWith("Invokable_", StringComparison.Ordinal)
        ? request.GetCustomAttributes<CompoundTypeAliasAttribute>().FirstOrDefault()?.Components.OfType<Type>().Last()
        : null;
}
