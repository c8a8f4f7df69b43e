using System.Buffers.Binary;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>The header of a transaction's record, and ZooKeeper's digest of the tree after it.</summary>
internal readonly record struct Transaction(
    long Session, long Zxid, long Time, OpCode Type, (int Version, ulong Value)? Digest);

/// <summary>Parses the transactions of ZooKeeper's log, applies them, and counts them by type.</summary>
internal sealed class ZooKeeperTransactions(TreeReplay replay)
{
    private const int HeaderBytes = 32;
    private const int DigestBytes = 12;
    private const int MinAclBytes = 12;

    /// <summary>Transactions that change znodes.</summary>
    public long Changes { get; private set; }

    /// <summary>Beginnings and ends of sessions.</summary>
    public long Sessions { get; private set; }

    /// <summary>Requests that ZooKeeper refused.</summary>
    public long Refused { get; private set; }

    /// <summary>Changes of the source's own members, which stay behind.</summary>
    public long LeftBehind { get; private set; }

    /// <summary>Reads a record's header.</summary>
    /// <exception cref="InvalidDataException">It is truncated.</exception>
    public static Transaction ReadHeader(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        long session = reader.ReadLong();
        reader.ReadInt(); // the request's number
        var header = new Transaction(
            session, reader.ReadLong(), reader.ReadLong(), (OpCode)reader.ReadInt(), null);
        return reader.Failed ? throw new InvalidDataException("a transaction is truncated") : header;
    }

    /// <summary>Applies a record.</summary>
    /// <returns>Its header, with the digest if it has one.</returns>
    /// <exception cref="InvalidDataException">It is of no known type, or malformed.</exception>
    public Transaction Apply(ReadOnlySpan<byte> record)
    {
        Transaction header = ReadHeader(record);
        var reader = new JuteReader(record[HeaderBytes..]);
        if (header.Type == OpCode.CloseSession)
        {
            CloseSession(header, ref reader);
        }
        else
        {
            Apply(header, ref reader);
        }

        (int, ulong)? digest = null;
        if (reader.Rest.Length == DigestBytes)
        {
            digest = (reader.ReadInt(), (ulong)reader.ReadLong());
        }

        Check(!reader.Failed && reader.Rest.IsEmpty, header, "does not end where it should");
        return header with { Digest = digest };
    }

    private static void Check(bool isRight, Transaction header, string otherwise)
    {
        if (!isRight)
        {
            throw new InvalidDataException($"the transaction with zxid 0x{header.Zxid:x} {otherwise}");
        }
    }

    /// <summary>Reads a buffer that may be null.</summary>
    public static byte[]? ReadData(ref JuteReader reader)
    {
        ReadOnlySpan<byte> data = reader.ReadBuffer(out bool isNull);
        return isNull ? null : data.ToArray();
    }

    private static byte[] ReadPath(Transaction header, ref JuteReader reader)
    {
        byte[] path = reader.ReadString().ToArray();
        Check(!reader.Failed && ZnodePath.IsValid(path), header, "has no valid path");
        return path;
    }

    private static byte[]? ReadAcl(Transaction header, ref JuteReader reader)
    {
        int count = reader.ReadCount(MinAclBytes);
        if (count < 0)
        {
            return null; // everything to everyone
        }

        var acl = new JuteWriter();
        acl.WriteInt(count);
        for (; count > 0; count--)
        {
            acl.WriteInt(reader.ReadInt());
            acl.WriteBuffer(reader.ReadString());
            acl.WriteBuffer(reader.ReadString());
        }

        Check(!reader.Failed, header, "has a malformed access control list");
        return acl.Written.ToArray();
    }

    private void Apply(Transaction header, ref JuteReader reader)
    {
        switch (header.Type)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                Create(header, ref reader);
                break;
            case OpCode.Delete or OpCode.DeleteContainer:
                byte[] gone = ReadPath(header, ref reader);
                Changes++;
                replay.Delete(gone, header.Zxid, header.Time);
                break;
            case OpCode.SetData or OpCode.Reconfig:
                SetData(header, ref reader);
                break;
            case OpCode.SetAcl:
                SetAcl(header, ref reader);
                break;
            case OpCode.Check:
                ReadPath(header, ref reader);
                reader.ReadInt();
                break;
            case OpCode.Multi:
                ApplyAll(header, ref reader);
                break;
            case OpCode.CreateSession:
                reader.ReadInt(); // its time-out
                Sessions++;
                break;
            case OpCode.Error:
                reader.ReadInt();
                Refused++;
                break;
            default:
                Check(false, header, $"is of the type {(int)header.Type}, which is unknown");
                break;
        }
    }

    // A failed multi has only errors, or in old logs at least one, and changed nothing.
    private void ApplyAll(Transaction header, ref JuteReader reader)
    {
        var parts = new List<(OpCode Type, byte[] Record)>();
        for (int count = reader.ReadCount(8); count > 0; count--)
        {
            parts.Add(((OpCode)reader.ReadInt(), reader.ReadBuffer().ToArray()));
        }

        Check(!reader.Failed, header, "has malformed parts");
        if (parts.Any(static part => part.Type == OpCode.Error))
        {
            Refused++;
            return;
        }

        foreach ((OpCode type, byte[] record) in parts)
        {
            var part = new JuteReader(record);
            Check(type is not (OpCode.Multi or OpCode.CreateSession or OpCode.CloseSession), header, "has odd parts");
            Apply(header with { Type = type }, ref part);
            Check(!part.Failed && part.Rest.IsEmpty, header, "has a part that does not end where it should");
        }
    }

    private void Create(Transaction header, ref JuteReader reader)
    {
        byte[] path = ReadPath(header, ref reader);
        byte[]? data = ReadData(ref reader);
        byte[]? acl = ReadAcl(header, ref reader);
        bool isPlain = header.Type is OpCode.Create or OpCode.Create2;
        bool isEphemeral = isPlain && reader.ReadBool();

        // Logs before 3.4 do not have the parent's count.
        int createdBefore = isPlain && reader.Rest.IsEmpty ? -1 : reader.ReadInt();
        long ttl = header.Type == OpCode.CreateTtl ? reader.ReadLong() : 0;
        Check(!reader.Failed && path.Length > 1, header, "is not a valid create");
        Check(header.Type != OpCode.CreateTtl || ttl > 0, header, $"has the time to live {ttl}");
        Check(!isEphemeral || header.Session != 0, header, "creates an ephemeral znode for no session");
        if (ZooKeeperSnapshot.IsLeftBehind(path))
        {
            LeftBehind++;
            return;
        }

        Changes++;
        long zxid = header.Zxid;
        replay.Create(path, new ImportedZnode
        {
            Data = data,
            Acl = acl,
            Stat = new Stat(zxid, zxid, header.Time, header.Time, 0, 0, 0, 0, 0, 0, zxid),
            Owner = new ZooKeeperOwner(
                isEphemeral ? header.Session : 0, header.Type == OpCode.CreateContainer, ttl),
        }, createdBefore);
    }

    private void SetData(Transaction header, ref JuteReader reader)
    {
        byte[] path = ReadPath(header, ref reader);
        byte[]? data = ReadData(ref reader);
        int version = reader.ReadInt();
        Check(!reader.Failed, header, "is not a valid change of data");
        if (ZooKeeperSnapshot.IsLeftBehind(path))
        {
            LeftBehind++;
            return;
        }

        Changes++;
        replay.SetData(path, data, version, header.Zxid, header.Time);
    }

    private void SetAcl(Transaction header, ref JuteReader reader)
    {
        byte[] path = ReadPath(header, ref reader);
        byte[]? acl = ReadAcl(header, ref reader);
        int version = reader.ReadInt();
        Check(!reader.Failed, header, "is not a valid change of an access control list");
        if (ZooKeeperSnapshot.IsLeftBehind(path))
        {
            LeftBehind++;
            return;
        }

        Changes++;
        replay.SetAcl(path, acl, version, header.Zxid, header.Time);
    }

    // Since 3.6 it has the paths of the session's ephemeral znodes, unless that is turned off.
    private void CloseSession(Transaction header, ref JuteReader reader)
    {
        Sessions++;
        List<byte[]>? paths = null;
        bool isDigestOnly = reader.Rest.Length == DigestBytes
            && BinaryPrimitives.ReadInt32BigEndian(reader.Rest) == ZooKeeperDigest.Version;
        if (!reader.Rest.IsEmpty && !isDigestOnly)
        {
            paths = [];
            for (int count = reader.ReadCount(sizeof(int)); count > 0; count--)
            {
                paths.Add(ReadPath(header, ref reader));
            }
        }

        Check(!reader.Failed, header, "is not a valid end of a session");
        replay.CloseSession(header.Session, paths, header.Zxid, header.Time);
    }
}
