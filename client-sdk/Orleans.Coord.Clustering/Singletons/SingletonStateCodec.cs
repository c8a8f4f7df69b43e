using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Turns a singleton's state into the bytes of its znode, with the silo's <see cref="IGrainStorageSerializer"/>. The
/// bytes are read back first, and refused unless each field has its value again.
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
        string cause;
        try
        {
            ReadOnlyMemory<byte> data = _stored.Serialize(state).ToMemory();
            TState? read = Decode(data);
            string? lost = StateComparer.FindDifference(state, read);
            // A serializer that the application has chosen may encrypt, so its bytes get no copy. The binary format
            // also shows which objects are shared.
            if (_stored is JsonGrainStorageSerializer && CopyOf(state) is { } copy
                && (lost is not null || !HasCopy(read, copy)))
            {
                byte[] both = [.. data.Span, .. CopyBegins, .. ToBase64(copy), .. CopyEnds];
                if (StateComparer.FindDifference(state, Decode(both)) is not { } lostByCopy)
                {
                    return both;
                }

                lost = lost is null ? null : lostByCopy;
            }

            if (lost is null)
            {
                return data;
            }

            cause = $"State{lost} would come back with another value. Mark what need not be stored [NonSerialized].";
        }
        catch (Exception e)
        {
            // Not as inner exception, because Orleans cannot send those of Newtonsoft to a caller.
            cause = e.Message;
        }

        throw new InvalidOperationException(
            $"The singleton {grain.Name} could not read its state back, so it does not write it. Mark "
            + $"{typeof(TState).Name} and the types in it with [GenerateSerializer], and their members with [Id]. "
            + cause);
    }

    public TState? Decode(ReadOnlyMemory<byte> data)
    {
        ReadOnlySpan<byte> bytes = data.Span;
        int start = bytes.EndsWith(CopyEnds) ? bytes.LastIndexOf(CopyBegins) : -1;
        if (start < 0)
        {
            return Read(data);
        }

        byte[] copy = FromBase64(bytes[(start + CopyBegins.Length)..^CopyEnds.Length]);
        if (TryReadJson(data[..start], copy, out TState? read))
        {
            return read;
        }

        RenamedTypes.CheckCopy(bytes[..start], copy, services.GetRequiredService<TypeConverter>());
        return _binary.Deserialize<TState>(copy);
    }

    private static byte[] ToBase64(byte[] bytes) => Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes));

    private static byte[] FromBase64(ReadOnlySpan<byte> text) =>
        Convert.FromBase64String(Encoding.ASCII.GetString(text));

    private TState? Read(ReadOnlyMemory<byte> data)
    {
        try
        {
            return _stored.Deserialize<TState>(new BinaryData(data));
        }
        catch (Newtonsoft.Json.JsonSerializationException) when (_stored is JsonGrainStorageSerializer)
        {
            return _stored.Deserialize<TState>(new RenamedTypes(typeof(TState)).Mend(data));
        }
    }

    // 0.3.0 wrote a needless copy of a state with a property that follows the clock. Then only the JSON has the members
    // without [Id]. It is better if it has all that the copy has, and if reading it adds no items to lists.
    private bool TryReadJson(ReadOnlyMemory<byte> json, byte[] copy, out TState? read)
    {
        try
        {
            read = Read(json);
            return HasCopy(read, copy)
                && StateComparer.FindDifference(read, _stored.Deserialize<TState>(_stored.Serialize(read))) is null;
        }
        catch (Exception)
        {
            // The JSON may name a type that was renamed since. The copy knows it by its alias.
            read = default;
            return false;
        }
    }

    private bool HasCopy(TState? state, byte[] copy) => copy.AsSpan().SequenceEqual(CopyOf(state));

    // Null if Orleans' binary format does not know all of its types.
    private byte[]? CopyOf(TState? state)
    {
        try
        {
            return _binary.SerializeToArray(state);
        }
        catch (SerializerException)
        {
            return null;
        }
    }
}
