using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Coord.Grains.Owner;
using Orleans.Storage;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Gives the log's records one form, whichever of Orleans' serializers the application uses, today or later. The form
/// is JSON, because some providers store text. A serializer of the application's own still gets the records, because
/// it may encrypt them.
/// </summary>
/// <param name="others">The provider's own serializer, which keeps all other states.</param>
internal sealed class RecordSerializer(IGrainStorageSerializer others) : IGrainStorageSerializer
{
    private readonly bool _isOrleans = others.GetType().Assembly == typeof(JsonGrainStorageSerializer).Assembly;

    /// <summary>Puts this in front of a provider's serializer, whichever type its options have.</summary>
    public static void Register(IServiceCollection services, string provider) => services
        .AddSingleton(new Provider(provider))
        .AddTransient(typeof(IPostConfigureOptions<>), typeof(Setup<>));

    public BinaryData Serialize<T>(T? input) =>
        _isOrleans && input is RecordState record
            ? new(JsonSerializer.SerializeToUtf8Bytes(record))
            : others.Serialize(input);

    public T? Deserialize<T>(BinaryData input)
    {
        ReadOnlySpan<byte> text = input;
        if (typeof(T) != typeof(RecordState) || !(text.StartsWith("{\"Bytes\":"u8) || text.StartsWith("{\"$id\":"u8)))
        {
            return others.Deserialize<T>(input);
        }

        // Orleans' default serializer has written the bytes inside an object that names their type.
        JsonNode? bytes = JsonNode.Parse(text)![nameof(RecordState.Bytes)];
        bytes = bytes is JsonObject typed ? typed["$value"] : bytes;

        // An application may have changed that serializer's settings, for instance to names in camel case.
        return bytes?.GetValueKind() == JsonValueKind.String
            ? (T)(object)new RecordState { Bytes = bytes.Deserialize<byte[]>()! }
            : others.Deserialize<T>(input);
    }

    private sealed record Provider(string Name);

    private sealed class Setup<TOptions>(Provider provider, IServiceProvider services) : IPostConfigureOptions<TOptions>
        where TOptions : class
    {
        public void PostConfigure(string? name, TOptions options)
        {
            // Orleans fills in the same default, but may come after this.
            if (name == provider.Name && options is IStorageProviderSerializerOptions store)
            {
                store.GrainStorageSerializer = new RecordSerializer(store.GrainStorageSerializer
                    ?? services.GetKeyedService<IGrainStorageSerializer>(name)
                    ?? services.GetRequiredService<IGrainStorageSerializer>());
            }
        }
    }
}
