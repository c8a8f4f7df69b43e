using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Turns a singleton's state into the bytes of its znode, with the silo's <see cref="IGrainStorageSerializer"/>.
/// </summary>
/// <remarks>
/// Orleans' default is JSON that loses values. It leaves out <c>false</c>, 0 and null, so that a member's initial value
/// comes back. It ignores private members, and appends to the initial items of a list. If the JSON would not come back
/// as the same state, a comment follows it with an exact copy in Orleans' binary format. Silos of 0.2.0 skip it.
/// </remarks>
internal sealed class SingletonStateCodec<TState>(Type grain, IServiceProvider services)
{
    private readonly IGrainStorageSerializer _stored = services.GetRequiredService<IGrainStorageSerializer>();
    private readonly Serializer _binary = services.GetRequiredService<Serializer>();

    private static ReadOnlySpan<byte> CopyBegins => "\n/*exact "u8;

    private static ReadOnlySpan<byte> CopyEnds => "*/"u8;

    /// <exception cref="InvalidOperationException">The state could not be read back as it is.</exception>
    public ReadOnlyMemory<byte> Encode(TState state)
    {
        try
        {
            BinaryData data = _stored.Serialize(state);
            if (_stored is JsonGrainStorageSerializer)
            {
                return ExactCopy(state, data) is { } copy
                    ? (byte[])[.. data.ToMemory().Span, .. CopyBegins, .. ToBase64(copy), .. CopyEnds]
                    : data.ToMemory();
            }

            // The application has chosen this serializer. It may encrypt, so its bytes cannot be compared.
            _stored.Deserialize<TState>(data);
            return data.ToMemory();
        }
        catch (Exception e)
        {
            // Without the cause as inner exception, because Orleans cannot send those of Newtonsoft to a caller.
            throw new InvalidOperationException(
                $"The singleton {grain.Name} could not read its state back, so it does not write it. Mark "
                + $"{typeof(TState).Name} and the types in it with [GenerateSerializer], and their members with [Id]. "
                + e.Message);
        }
    }

    public TState? Decode(ReadOnlyMemory<byte> data)
    {
        ReadOnlySpan<byte> bytes = data.Span;
        int copy = bytes.EndsWith(CopyEnds) ? bytes.LastIndexOf(CopyBegins) : -1;
        return copy < 0
            ? _stored.Deserialize<TState>(new BinaryData(data))
            : _binary.Deserialize<TState>(FromBase64(bytes[(copy + CopyBegins.Length)..^CopyEnds.Length]));
    }

    private static byte[] ToBase64(byte[] bytes) => Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes));

    private static byte[] FromBase64(ReadOnlySpan<byte> text) =>
        Convert.FromBase64String(Encoding.ASCII.GetString(text));

    // Null if the JSON is enough. Each format sees what the other loses.
    private byte[]? ExactCopy(TState state, BinaryData json)
    {
        TState? read = _stored.Deserialize<TState>(json);
        byte[]? copy;
        try
        {
            copy = _binary.SerializeToArray(state);
        }
        catch (SerializerException)
        {
            copy = null;
        }

        if (copy is not null && copy.AsSpan().SequenceEqual(_binary.SerializeToArray(read)) && HasJson(read, json))
        {
            return null;
        }

        // A property that is computed from the clock gives other JSON each time, which then proves nothing.
        return HasJson(copy is null ? read : _binary.Deserialize<TState>(copy), json) || !HasJson(state, json)
            ? copy
            : throw new InvalidDataException("Some member would come back with another value.");
    }

    private bool HasJson(TState? state, BinaryData json) =>
        _stored.Serialize(state).ToMemory().Span.SequenceEqual(json.ToMemory().Span);
}
