using System.Buffers;
using Orleans.Coord.Grains;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// The first message of an Orleans client (<c>ConnectionPreamble</c> in Orleans 10). It has the protocol's version, the
/// client's name, a null in the place of a silo's address, and the cluster's name.
/// </summary>
internal static class ClientGreeting
{
    // A real key has 32 digits.
    private const int MaxKeyBytes = 64;

    private static readonly GrainType _client = GrainType.Create("sys.client");

    /// <summary>Reads the name in a greeting that <see cref="CallJudge"/> has passed.</summary>
    /// <returns>Null if no real client greets like this.</returns>
    public static GrainId? NameIn(in ReadOnlySequence<byte> greeting, SerializerSessionPool sessions)
    {
        using SerializerSession session = sessions.GetSession();
        var reader = Reader.Create(greeting, session);
        try
        {
            return ReadName(ref reader) is { } name && IsOrdinary(name) ? name : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Orleans' decoders throw many kinds of exception.
            return null;
        }
    }

    private static GrainId? ReadName(ref Reader<ReadOnlySequenceInput> reader)
    {
        if (reader.ReadFieldHeader().WireType != WireType.TagDelimited
            || reader.ReadFieldHeader() is not { FieldIdDelta: 0, WireType: not WireType.TagDelimited } version)
        {
            return null;
        }

        reader.SkipField(version);
        Field field = reader.ReadFieldHeader();
        GrainId name = reader.Session.CodecProvider.GetCodec<GrainId>().ReadValue(ref reader, field);
        return field.FieldIdDelta == 1
            && reader.ReadFieldHeader() is { FieldIdDelta: 1, WireType: WireType.Reference }
            && reader.ReadVarUInt32() == 0 && reader.ReadFieldHeader().FieldIdDelta == 1
            ? name
            : null;
    }

    // Orleans keeps each new type for good, even if only its hash is new. It also cuts a key at the first '+'.
    // A client with a silo's key would get that silo's answers, and could speak for its member.
    private static bool IsOrdinary(GrainId name) =>
        name.Type == _client && name.Type.GetHashCode() == _client.GetHashCode()
        && name.Key.AsSpan() is { Length: > 0 and <= MaxKeyBytes } key && !key.Contains((byte)'+')
        && !ClientShares.IsHosted(name);
}
