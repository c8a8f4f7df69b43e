using System.Buffers.Binary;
using System.Text;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>How a greeting is answered.</summary>
internal enum Verdict : byte
{
    /// <summary>Welcome. A greeting itself carries this value too.</summary>
    Welcome,

    /// <summary>Another version of the protocol.</summary>
    OtherVersion,

    /// <summary>A member of another ensemble.</summary>
    OtherCluster,

    /// <summary>The sender looked for another member.</summary>
    OtherMember,

    /// <summary>The sender's id is not among the peers.</summary>
    UnknownMember,

    /// <summary>The sender's id is known with another incarnation.</summary>
    OtherIncarnation,

    /// <summary>The sender has less data than it has shown before. From version 3 on.</summary>
    OldCopy,

    /// <summary>The sender's ensemble began with other members. From version 3 on.</summary>
    OtherFounders,

    /// <summary>
    /// Like <see cref="OldCopy"/>, and it lacks entries that it had committed. To older releases, this answer is
    /// malformed, which ends the link too.
    /// </summary>
    LostEntries,

    /// <summary>The sender began with another imported or restored tree, or with none. From version 4 on.</summary>
    OtherFirstTree,

    /// <summary>Another process with the sender's data is linked. Older releases call this answer malformed.</summary>
    RunsAlready,
}

/// <summary>
/// The first bytes in both directions: magic, version, length, verdict, sender, receiver, length of the ensemble's
/// name, incarnation, and the port where the sender listens for members. From version 3 on: generation, run, last
/// index, flags and founders. From version 4 on: the first tree. Then the name and a CRC-32C. Magic, version, length
/// and checksum are the same in all versions.
/// </summary>
internal sealed record Hello(
    ushort Version, Verdict Verdict, ReplicaId From, ReplicaId To, PeerIdentity Data, string Cluster, ushort Port = 0)
{
    /// <summary>The version spoken here.</summary>
    public const ushort CurrentVersion = 4;

    /// <summary>The oldest version that is still spoken. It says less about the sender's data.</summary>
    public const ushort OldestVersion = 2;

    /// <summary>How each greeting begins.</summary>
    public const uint Magic = 0x4F43504C; // OCPL

    /// <summary>Bytes that tell how many follow.</summary>
    public const int PrefixBytes = 8;

    private const int OlderFixedBytes = 22;
    private const int FirstTreeOffset = OlderFixedBytes + 25 + Founders.Bytes;
    private const int MaxClusterBytes = 64;
    private const int MaxBytes = 256;

    /// <summary>The voters that the sender's ensemble began with.</summary>
    public Founders Founders { get; init; }

    /// <summary>The sender's <see cref="PeerTransportOptions.FirstTree"/>.</summary>
    public ulong FirstTree { get; init; }

    /// <summary>Whether the version has <see cref="FirstTree"/>.</summary>
    public bool TellsFirstTree => FixedBytesOf(Version) > FirstTreeOffset;

    /// <summary>Whether the sender's data directory was empty when it started this time.</summary>
    public bool IsFirstRun { get; init; }

    /// <summary>Whether this release speaks a version.</summary>
    public static bool IsSpoken(ushort version) => version is >= OldestVersion and <= CurrentVersion;

    /// <summary>Whether a text can be an ensemble's name. Text from outside is logged only if it can.</summary>
    public static bool IsClusterName(string name) =>
        name.Length is > 0 and <= MaxClusterBytes
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <summary>The bytes of the greeting.</summary>
    public byte[] Encode()
    {
        Invariant.Check(IsClusterName(Cluster));
        int fixedBytes = FixedBytesOf(Version);
        byte[] bytes = new byte[fixedBytes + Cluster.Length + sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(4), Version);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(6), (ushort)bytes.Length);
        bytes[8] = (byte)Verdict;
        bytes[9] = From.Value;
        bytes[10] = To.Value;
        bytes[11] = (byte)Cluster.Length;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(12), Data.Incarnation);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(20), Port);
        if (Version != OldestVersion)
        {
            Span<byte> more = bytes.AsSpan(OlderFixedBytes);
            BinaryPrimitives.WriteInt64BigEndian(more, Data.Generation);
            BinaryPrimitives.WriteUInt64BigEndian(more[8..], Data.Run);
            BinaryPrimitives.WriteInt64BigEndian(more[16..], Data.LastIndex);
            more[24] = IsFirstRun ? (byte)1 : (byte)0;
            Founders.Write(more[25..]);
        }

        if (TellsFirstTree)
        {
            BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(FirstTreeOffset), FirstTree);
        }

        Encoding.ASCII.GetBytes(Cluster, bytes.AsSpan(fixedBytes));
        Span<byte> checksum = bytes.AsSpan(bytes.Length - sizeof(uint));
        BinaryPrimitives.WriteUInt32BigEndian(checksum, Crc32C.Compute(0, bytes.AsSpan(..^sizeof(uint))));
        return bytes;
    }

    /// <summary>Reads a greeting.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a greeting, or it is damaged.</exception>
    public static async Task<Hello> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[MaxBytes];
        await ReadExactlyAsync(stream, bytes.AsMemory(0, PrefixBytes), cancellationToken);
        uint magic = BinaryPrimitives.ReadUInt32BigEndian(bytes);
        if (magic == LegacyHandshake.Magic)
        {
            throw new InvalidDataException(
                "it uses an ensemble key, but this member has none: give all members the same key");
        }

        int length = BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(6));
        if (magic != Magic || length is < OlderFixedBytes or > MaxBytes)
        {
            throw new InvalidDataException("its first bytes are not a member's greeting");
        }

        await ReadExactlyAsync(stream, bytes.AsMemory(PrefixBytes, length - PrefixBytes), cancellationToken);
        return Decode(bytes.AsSpan(0, length));
    }

    /// <summary>Reads a greeting of the length that it states.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public static Hello Decode(ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> body = bytes[..^sizeof(uint)];
        if (Crc32C.Compute(0, body) != BinaryPrimitives.ReadUInt32BigEndian(bytes[body.Length..]))
        {
            throw new InvalidDataException("its greeting fails its checksum");
        }

        ushort version = BinaryPrimitives.ReadUInt16BigEndian(bytes[4..]);
        if (!IsSpoken(version))
        {
            // The rest of its layout is unknown.
            return new Hello(version, Verdict.OtherVersion, default, default, default, "");
        }

        int fixedBytes = FixedBytesOf(version);
        if (body.Length < fixedBytes || bytes[11] != body.Length - fixedBytes)
        {
            throw new InvalidDataException("its greeting has the wrong length");
        }

        ReadOnlySpan<byte> more = body[OlderFixedBytes..fixedBytes];
        var hello = new Hello(
            version,
            (Verdict)bytes[8],
            new ReplicaId(bytes[9]),
            new ReplicaId(bytes[10]),
            ReadData(BinaryPrimitives.ReadUInt64BigEndian(bytes[12..]), more),
            Encoding.ASCII.GetString(body[fixedBytes..]),
            BinaryPrimitives.ReadUInt16BigEndian(bytes[20..]))
        {
            IsFirstRun = !more.IsEmpty && more[24] == 1,
            Founders = more.IsEmpty ? default : Founders.Read(more[25..]),
            FirstTree = fixedBytes > FirstTreeOffset
                ? BinaryPrimitives.ReadUInt64BigEndian(body[FirstTreeOffset..])
                : 0,
        };
        bool isSound = Enum.IsDefined(hello.Verdict) && hello.Data.Incarnation != 0 && IsClusterName(hello.Cluster)
            && hello.Data is { Generation: >= 0, LastIndex: >= 0 } && (more.IsEmpty || more[24] <= 1);
        return isSound ? hello : throw new InvalidDataException("its greeting makes no sense");
    }

    /// <summary>Fills <paramref name="bytes"/> from the stream.</summary>
    /// <exception cref="IOException">The stream ended too early.</exception>
    public static async Task ReadExactlyAsync(Stream stream, Memory<byte> bytes, CancellationToken cancellationToken)
    {
        if (await stream.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellationToken)
            < bytes.Length)
        {
            throw new IOException("it closed the connection before its greeting was complete");
        }
    }

    private static int FixedBytesOf(ushort version) => version switch
    {
        2 => OlderFixedBytes,
        3 => FirstTreeOffset,
        _ => FirstTreeOffset + sizeof(ulong),
    };

    private static PeerIdentity ReadData(ulong incarnation, ReadOnlySpan<byte> more) => more.IsEmpty
        ? new PeerIdentity(incarnation, 0, 0, 0)
        : new PeerIdentity(
            incarnation,
            BinaryPrimitives.ReadInt64BigEndian(more),
            BinaryPrimitives.ReadUInt64BigEndian(more[8..]),
            BinaryPrimitives.ReadInt64BigEndian(more[16..]));
}
