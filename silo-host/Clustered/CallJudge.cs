using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Numerics;
using System.Runtime.CompilerServices;
using Orleans.Coord.Grains;
using Orleans.Serialization.WireProtocol;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Reads what an Orleans client sends before Orleans does, without recursion. Orleans' decoder trusts its input: nested
/// objects overflow the stack, references make it decode bytes again, and a few bytes can announce a huge array.
/// Orleans also believes each header: a client could pose as a silo, and a missing address ends the process.
/// </summary>
/// <remarks>The format is that of <c>MessageSerializer</c> and <c>FieldHeaderCodec</c> in Orleans 10.</remarks>
internal ref struct CallJudge
{
    private const string Damaged = "its message is damaged";
    private const string Posing = "it poses as a silo or a grain";
    private const string InnerTypes = "its call names the types of inner objects";

    // Orleans keeps the names and the addresses of a header in caches.
    private const int MaxNameBytes = 512;

    // The flags of a message that announce further parts of its header.
    private const uint HasContext = 1 << 4;
    private const uint HasInterfaceVersion = 1 << 5;
    private const uint HasInterfaceType = 1 << 6;
    private const uint HasStaleAddresses = 1 << 7;
    private const uint HasTimeToLive = 1 << 8;

    // These bits say how a message travels. A client sets only the direction. The others mark a response, a forwarded
    // message, or one that must stay in its silo.
    private const uint Route = 0xFFFF_0200;
    private const uint Request = 1 << 16;
    private const uint OneWay = 3 << 16;

    // More than MaxCallContextBytes holds. So a context that is a little too large gets that limit's clearer error.
    private const int MaxContextValues = CoordLimits.MaxCallValues / 20;

    // Orleans repeats the context in its answer, even if the call is refused.
    private const int MaxHeaderBytes = 1 << 20;

    // With larger steps, field ids could wrap around to 0, which is the length of an array.
    private const int MaxFieldIdStep = 32;

    // Orleans refuses an array that is longer than this and than its message.
    private const int UncheckedLength = 10_240;

    // A length looks like any other first field, for instance the permissions of an ACL. So it counts for less.
    private const int ElementsPerValue = 8;

    // What a decoded message takes of the heap. A key becomes a text, and each error repeats it.
    private const int CallBytes = 2048;
    private const int BytesPerHeaderByte = 8;
    private const int ValueBytes = 72;
    private const int ElementBytes = 24;

    private readonly CallTypes _types;
    private readonly bool _isHeader;
    private SequenceReader<byte> _reader;
    private string? _fault;
    private long _values;
    private long _elements;
    private long _heapBytes;
    private bool _hasInnerType;
    private bool _hasReferences;
    private bool _hasSilos;
    private int _credentialReferences;

    // In a batch: the depth of each field that is an object, or 0.
    private List<byte>? _depths;

    // The types that a context has named, in their order. A further entry of the same type has only its number.
    private NamedTypes _named;
    private int _namedCount;

    private CallJudge(CallTypes types, in ReadOnlySequence<byte> bytes, bool isHeader)
    {
        _types = types;
        _reader = new SequenceReader<byte>(bytes);
        _isHeader = isHeader;
    }

    /// <summary>Says what is wrong with a client's greeting; null if Orleans may decode it.</summary>
    public static string? FaultOfGreeting(CallTypes types, in ReadOnlySequence<byte> greeting, ClientClaims claims)
    {
        var judge = new CallJudge(types, greeting, isHeader: false);
        judge.Require(judge.ReadValue() is null, Damaged);
        if (judge.End() is { } fault)
        {
            return fault;
        }

        claims.Name = ClientGreeting.NameIn(greeting, types.Sessions) ?? default;
        return claims.Name.IsDefault ? Posing : null;
    }

    /// <summary>Says what is wrong with the header of a message; null if Orleans may decode it.</summary>
    /// <remarks>This changes the header's bytes: see <see cref="KeyHash"/>.</remarks>
    public static string? FaultOfHeader(CallTypes types, in ReadOnlySequence<byte> header, ClientClaims claims)
    {
        var judge = new CallJudge(types, header, isHeader: true);
        judge.ReadHeader(claims);
        judge.Require(header.Length <= MaxHeaderBytes, "its request context is too large (MaxCallContextBytes)");
        claims.HeapBytes += CallBytes + (BytesPerHeaderByte * header.Length) + judge._heapBytes;
        return judge.End();
    }

    /// <summary>Says what is wrong with the body that follows a good header; null if Orleans may decode it.</summary>
    public static string? FaultOfBody(CallTypes types, in ReadOnlySequence<byte> body, ClientClaims claims)
    {
        var judge = new CallJudge(types, body, isHeader: false);
        Type? call = judge.ReadValue(claims);
        claims.HeapBytes += (sizeof(char) * body.Length) + judge._heapBytes;

        // Any other call would create a grain that no limit counts.
        return judge.End()
            ?? (types.Fits(call, claims.Target) ? null : "it calls a method that its grain does not have");
    }

    // Orleans decodes a skipped field when a reference points to it. With types of their own, such fields can nest.
    private readonly string? End() =>
        _fault ?? (_hasInnerType && _hasReferences ? InnerTypes : _reader.End ? null : Damaged);

    private void Require(bool isTrue, string fault) => _fault ??= isTrue ? null : fault;

    private void ReadHeader(ClientClaims claims)
    {
        uint flags = (uint)ReadFixed(sizeof(uint));
        Require((flags & Route) is Request or OneWay, "its message is not a call");

        // The message's number, its sender, the type and the key of its target, and the addresses of two silos.
        Skip(sizeof(long));
        ReadSender(claims);
        claims.Target = ReadKnownName(_types.Grains, "it calls a kind of grain that is not there");
        bool isForGrain = claims.Target?.IsAssignableTo(typeof(IGrain)) == true;
        ReadKey(isForGrain, most: claims.Target == typeof(IZnodeGrain) ? CoordLimits.MaxCallKeyBytes : MaxNameBytes);
        Require(ReadNumber() == 0, Posing);
        Require(ReadGateway(claims, isForGrain) || isForGrain, "its call names no silo");
        Skip((flags & HasTimeToLive) != 0 ? sizeof(int) : 0);
        if ((flags & HasInterfaceType) != 0)
        {
            ReadKnownName(_types.Interfaces, "it names an interface that is not there");
        }

        Require((flags & HasInterfaceVersion) == 0, "it names a version of an interface, but none has one");
        Require((flags & HasStaleAddresses) == 0, "its message has a part that only silos send");
        for (long entries = (flags & HasContext) != 0 ? ReadNumber() : 0; entries > 0 && _fault is null; entries--)
        {
            // The key's length counts from 1.
            Skip(Math.Max(0, ReadNumber() - 1));
            ReadValue(claims);
        }
    }

    // The silo counts its limits for each sender, so a connection has only the name in its greeting.
    private void ReadSender(ClientClaims claims) => Require(
        IsNext(claims.Name.Type.Value) && IsNext(claims.Name.Key),
        "it poses as somebody else, or calls under several names");

    private bool IsNext(IdSpan name) => ReadNumber() == name.AsSpan().Length
        && (int)ReadFixed(sizeof(int)) == name.GetHashCode() && _reader.IsNext(name.AsSpan(), advancePast: true);

    // Returns whether the call names a silo. Orleans ignores that silo in a call for a grain.
    private bool ReadGateway(ClientClaims claims, bool isForGrain)
    {
        if (isForGrain && claims.Gateway is { } known && _reader.IsNext(known, advancePast: true))
        {
            return true;
        }

        SequencePosition start = _reader.Position;
        long length = ReadNumber();
        if (length == 0)
        {
            return false;
        }

        long end = _reader.Consumed + length;
        int hash = (int)ReadFixed(sizeof(int));
        long bytes = ReadNumber();
        Span<byte> ip = stackalloc byte[bytes == 4 ? 4 : 16];
        Require(bytes == ip.Length && _reader.TryCopyTo(ip), Damaged);
        Skip(bytes);
        long port = ReadNumber();

        // Clients know silos without their generation. With it, a wrong hash would replace that of the real silo.
        Require(ReadFixed(sizeof(int)) == 0, "it names a silo as only silos do");
        Require(port <= IPEndPoint.MaxPort && _reader.Consumed == end, Damaged);
        var address = new IPEndPoint(new IPAddress(ip), (ushort)port);
        Require(isForGrain || !claims.Gateways.IsForSilos(address), "it names a port that is only for silos");
        Require(
            _fault is null && claims.Gateways.Admit(address, hash),
            "clients have named too many other silos (MaxNamedGateways)");
        claims.Gateway = _fault is null ? _reader.Sequence.Slice(start, _reader.Position).ToArray() : null;
        return true;
    }

    // Orleans would keep each new name, and look for a grain of that name in the whole cluster.
    private Type? ReadKnownName(Dictionary<int, (byte[] Name, Type Interface)> names, string fault)
    {
        long length = ReadNumber();
        bool isKnown = names.TryGetValue((int)ReadFixed(sizeof(int)), out (byte[] Name, Type Interface) known)
            && length == known.Name.Length && _reader.IsNext(known.Name, advancePast: true);
        Require(isKnown, fault);
        return known.Interface;
    }

    private Type? ReadValue(ClientClaims claims)
    {
        (SequencePosition start, _hasSilos) = (_reader.Position, false);
        Type? type = ReadValue();
        Require(
            _fault is not null || !_hasSilos || claims.Gateways.Admit(_reader.Sequence.Slice(start, _reader.Position)),
            "clients have sent too many different addresses of silos");
        return type;
    }

    // Reads one field, with all that it contains. Returns the type that it names.
    private Type? ReadValue()
    {
        Type? outer = null;
        int depth = 0;
        bool mayBeLength = false;
        bool awaitsBaseEnd = false;
        do
        {
            var tag = new Tag((byte)ReadFixed(1));
            if (tag.HasExtendedWireType)
            {
                // Orleans takes either kind of end for the other. In a context, it would then mix up keys and fields.
                // In a batch, a record would reach into the next ones. So both must have each end in its place.
                bool isBaseEnd = tag.ExtendedWireType == ExtendedWireType.EndBaseFields;
                Require(
                    depth > 0 && tag.FieldIdDelta == 0 && tag.ExtendedWireType <= ExtendedWireType.EndBaseFields
                    && ((!_isHeader && _depths is null) || isBaseEnd == awaitsBaseEnd),
                    Damaged);
                (depth, mayBeLength, awaitsBaseEnd) = (isBaseEnd ? depth : depth - 1, false, false);
                continue;
            }

            long step = tag.HasExtendedFieldId ? ReadNumber() : tag.FieldIdDelta;
            Require(step <= MaxFieldIdStep, Damaged);
            Type? type = ReadType(tag, depth);
            if (depth == 0)
            {
                outer = type;
                _depths = _types.IsBatch(type) ? [] : null;
            }

            long number = ReadContent(tag.WireType, outer, depth);
            _depths?.Add((byte)(tag.WireType == WireType.TagDelimited ? depth : 0));
            mayBeLength &= step == 0;

            // A set and a dictionary have their length after their comparer.
            Count(mayBeLength || IsTable(outer) ? number : 0, isArgument: !_isHeader && depth == 1);
            if (tag.WireType == WireType.TagDelimited)
            {
                Require(!awaitsBaseEnd, Damaged);
                Require(++depth <= CoordLimits.MaxCallDepth, "its call nests objects too deeply (MaxCallDepth)");
                mayBeLength = outer is not { IsValueType: true };
                awaitsBaseEnd = outer == typeof(CallerCredential[]) ? depth == 2 : _depths is not null && depth == 3;
            }
        }
        while (depth > 0 && _fault is null);

        return outer;
    }

    private static bool IsTable(Type? type) =>
        type == typeof(HashSet<string>) || type == typeof(Dictionary<string, string>);

    private void Count(long length, bool isArgument)
    {
        _values++;
        length = Math.Min(length, Math.Max(_reader.Length, UncheckedLength));
        _elements += length;
        _heapBytes += ValueBytes + (isArgument ? 0 : ElementBytes * length);
        Require(
            _values + (_elements / ElementsPerValue) <= (_isHeader ? MaxContextValues : CoordLimits.MaxCallValues),
            "its call has too many values (MaxCallValues)");
        Require(
            _elements <= (ElementsPerValue * _reader.Length) + (4 * UncheckedLength),
            "its call announces arrays that it does not contain");
    }

    // Null if the field has the type that its place implies.
    private Type? ReadType(Tag tag, int depth)
    {
        if (tag.SchemaType == SchemaType.Expected)
        {
            return null;
        }

        // An enum comes as a number with its type.
        if (depth > 0 && tag.SchemaType == SchemaType.WellKnown
            && tag.WireType is WireType.VarInt or WireType.Fixed32 or WireType.Fixed64)
        {
            Require(_types.Find((uint)ReadNumber()) is { IsPrimitive: true }, InnerTypes);
            return null;
        }

        // Only the start of a stream names an inner type: that of the stream's own call.
        Require(depth == 0 || (!_isHeader && !_hasInnerType), InnerTypes);
        _hasInnerType |= depth > 0;
        Type? type = tag.SchemaType == SchemaType.Encoded ? ReadName()
            : tag.SchemaType == SchemaType.WellKnown ? _types.Find((uint)ReadNumber())
            : NamedBefore(ReadNumber());
        Require(
            type is not null && CallTypes.IsOfContext(type) == _isHeader,
            _isHeader ? "its request context has a value of a type that is not allowed" : "its call is not allowed");

        _hasSilos |= _types.HasSilos(type);

        // With any other type, Orleans might decode the target again for each reference.
        Require(
            tag.WireType != WireType.Reference || type == typeof(string) || type == typeof(byte[]),
            "its request context has the same object under two keys");
        return type;
    }

    private readonly Type? NamedBefore(long number) =>
        _isHeader && number >= 1 && number <= _namedCount ? _named[(int)number - 1] : null;

    private Type? ReadName()
    {
        Require(ReadFixed(1) == 1, Damaged);
        uint hash = (uint)ReadFixed(sizeof(uint));
        long length = ReadNumber();
        Span<byte> name = stackalloc byte[(int)Math.Min(length, MaxNameBytes)];
        Require(_reader.TryCopyTo(name), Damaged);
        Skip(length);
        Type? type = length == name.Length ? _types.Find(hash, name) : null;
        _fault ??= type is null ? $"it names a type that is not allowed: {Printable(name)}" : null;
        if (_namedCount < NamedTypes.Length)
        {
            _named[_namedCount++] = type;
        }

        return type;
    }

    private static string Printable(ReadOnlySpan<byte> name) =>
        string.Concat(name.ToArray().Select(static each => each is >= 0x20 and < 0x7F ? (char)each : '?'));

    // Returns the field's number, or 0 if it is none.
    private long ReadContent(WireType wire, Type? outer, int depth)
    {
        switch (wire)
        {
            case WireType.VarInt:
                return ReadNumber(mayBeLarge: true);
            case WireType.Fixed32:
                return ReadFixed(sizeof(int));
            case WireType.Fixed64:
                return Math.Max(0, ReadFixed(sizeof(long)));
            case WireType.LengthPrefixed:
                return ReadBytes();
            case WireType.Reference:
                Require(MayReferTo(ReadNumber(), outer, depth), "its call has a reference that is not allowed");
                break;
            default:
                Require(wire == WireType.TagDelimited, Damaged);
                break;
        }

        return 0;
    }

    // Fields count from 1, and 0 is null. Orleans decodes a skipped field as the type that the reference implies.
    private bool MayReferTo(long field, Type? outer, int depth)
    {
        if (field == 0)
        {
            return true;
        }

        _hasReferences = true;
        if (_isHeader)
        {
            return outer != typeof(CallerCredential[]) || ++_credentialReferences <= 2 * CallerCredentials.MaxCount;
        }

        return _depths is null
            ? outer?.Assembly == typeof(IZnodeGrain).Assembly
            : field <= _depths.Count && _depths[(int)field - 1] is var target && (target == 0 || target == depth);
    }

    // Orleans also accepts a field of 16 bytes as a number.
    private long ReadBytes()
    {
        long length = ReadNumber();
        if (length != 2 * sizeof(long))
        {
            Skip(length);
            return 0;
        }

        long low = ReadFixed(sizeof(long));
        return ReadFixed(sizeof(long)) == 0 ? Math.Max(0, low) : 0;
    }

    // A key comes after its length and its hash.
    private void ReadKey(bool isForGrain, long most)
    {
        long length = ReadNumber();
        Require(length <= most, "its call has a path or a key that is too long (MaxCallKeyBytes)");
        SequencePosition start = _reader.Position;
        Skip(length == 0 ? 0 : sizeof(int) + length);
        if (isForGrain && length > 0 && _fault is null)
        {
            KeyHash.Replace(_reader.Sequence.Slice(start, _reader.Position));
        }
    }

    // The zeros at the low end of the first byte count the further bytes. Orleans writes larger numbers in full.
    private long ReadNumber(bool mayBeLarge = false)
    {
        _reader.TryPeek(out byte first);
        int bytes = Math.Min(BitOperations.TrailingZeroCount(first) + 1, sizeof(long));
        long number = ReadFixed(bytes) >>> bytes;
        Require(first != 0 && (mayBeLarge || number <= int.MaxValue), Damaged);
        return _fault is null ? number : 0;
    }

    private long ReadFixed(int bytes)
    {
        Span<byte> number = stackalloc byte[sizeof(long)];
        number.Clear();
        _reader.TryCopyTo(number[..bytes]);
        Skip(bytes);
        return BinaryPrimitives.ReadInt64LittleEndian(number);
    }

    private void Skip(long bytes)
    {
        Require(bytes <= _reader.Remaining, Damaged);
        _reader.Advance(Math.Min(bytes, _reader.Remaining));
    }

    [InlineArray(Length)]
    private struct NamedTypes
    {
        public const int Length = 16;

        private Type? _first;
    }
}
