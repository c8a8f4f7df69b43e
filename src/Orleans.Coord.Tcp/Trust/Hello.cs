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

    /// <summary>The sender has less data than it has shown before.</summary>
    OldCopy,

    /// <summary>The sender's ensemble began with other members.</summary>
    OtherFounders,

    /// <summary>Like <see cref="OldCopy"/>, and it lacks entries that it had committed.</summary>
    LostEntries,

    /// <summary>The sender began with another imported or restored tree, or with none.</summary>
    OtherFirstTree,

    /// <summary>Another process with the sender's data is linked.</summary>
    RunsAlready,
}

/// <summary>
/// The first bytes in both directions: magic, version, length, verdict, sender, receiver, length of the ensemble's
/// name, incarnation, the port where the sender listens for members, generation, run, last index, flags, founders and
/// the first tree. Then the name and a CRC-32C. Magic, version, length and checksum are the same in all versions.
/// </summary>
internal sealed record Hello(
    ushort Version, Verdict Verdict, ReplicaId From, ReplicaId To, PeerIdentity Data, string Cluster, ushort Port = 0)
{
    /// <summary>The version spoken here.</summary>
    public const ushort CurrentVersion = 4;

    /// <summary>How each greeting begins.</summary>
    public const uint Magic = 0x4F43504C; // OCPL

    /// <summary>Bytes that tell how many follow.</summary>
    public const int PrefixBytes = 8;

    private const int FoundersOffset = 47;
    private const int FirstTreeOffset = FoundersOffset + Founders.Bytes;
    private const int FixedBytes = FirstTreeOffset + sizeof(ulong);
    private const int MaxClusterBytes = 64;
    private const int MaxBytes = 256;

    /// <summary>The voters that the sender's ensemble began with.</summary>
    public Founders Founders { get; init; }

    /// <summary>The sender's <see cref="PeerTransportOptions.FirstTree"/>.</summary>
    public ulong FirstTree { get; init; }

    /// <summary>Whether the sender's data directory was empty when it started this time.</summary>
    public bool IsFirstRun { get; init; }

    /// <summary>Whether a text can be an ensemble's name. Text from outside is logged only if it can.</summary>
    public static bool IsClusterName(string name) =>
        name.Length is > 0 and <= MaxClusterBytes
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <summary>The bytes of the greeting.</summary>
    public byte[] Encode()
    {
        Invariant.Check(IsClusterName(Cluster));
        byte[] bytes = new byte[FixedBytes + Cluster.Length + sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(4), Version);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(6), (ushort)bytes.Length);
        bytes[8] = (byte)Verdict;
        bytes[9] = From.Value;
        bytes[10] = To.Value;
        bytes[11] = (byte)Cluster.Length;
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(12), Data.Incarnation);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(20), Port);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(22), Data.Generation);
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(30), Data.Run);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(38), Data.LastIndex);
        bytes[46] = IsFirstRun ? (byte)1 : (byte)0;
        Founders.Write(bytes.AsSpan(FoundersOffset));
        BinaryPrimitives.WriteUInt64BigEndian(bytes.AsSpan(FirstTreeOffset), FirstTree);
        Encoding.ASCII.GetBytes(Cluster, bytes.AsSpan(FixedBytes));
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
        int length = BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(6));
        if (magic != Magic || length is < PrefixBytes + sizeof(uint) or > MaxBytes)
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
        if (version != CurrentVersion)
        {
            // The rest of its layout is unknown.
            return new Hello(version, Verdict.OtherVersion, default, default, default, "");
        }

        if (body.Length < FixedBytes || bytes[11] != body.Length - FixedBytes)
        {
            throw new InvalidDataException("its greeting has the wrong length");
        }

        var hello = new Hello(
            version,
            (Verdict)bytes[8],
            new ReplicaId(bytes[9]),
            new ReplicaId(bytes[10]),
            new PeerIdentity(
                BinaryPrimitives.ReadUInt64BigEndian(bytes[12..]),
                BinaryPrimitives.ReadInt64BigEndian(bytes[22..]),
                BinaryPrimitives.ReadUInt64BigEndian(bytes[30..]),
                BinaryPrimitives.ReadInt64BigEndian(bytes[38..])),
            Encoding.ASCII.GetString(body[FixedBytes..]),
            BinaryPrimitives.ReadUInt16BigEndian(bytes[20..]))
        {
            IsFirstRun = bytes[46] == 1,
            Founders = Founders.Read(body[FoundersOffset..]),
            FirstTree = BinaryPrimitives.ReadUInt64BigEndian(body[FirstTreeOffset..]),
        };
        bool isSound = Enum.IsDefined(hello.Verdict) && hello.Data.Incarnation != 0 && IsClusterName(hello.Cluster)
            && hello.Data is { Generation: >= 0, LastIndex: >= 0 } && bytes[46] <= 1;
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
}
