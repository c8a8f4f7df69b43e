using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// A snapshot file of ZooKeeper: sessions, access control lists, all znodes (parents first), and a checksum. ZooKeeper
/// writes it while it serves. So it may have changes of any zxid from the one in its name to <see cref="LastZxid"/>,
/// and a znode's list may be missing. The log has both.
/// </summary>
internal sealed class ZooKeeperSnapshot
{
    private const int Magic = 0x5A4B534E; // ZKSN
    private const int Version = 2;

    private ZooKeeperSnapshot()
    {
    }

    /// <summary>The znodes, ephemeral ones too.</summary>
    public TreeImport Tree { get; } = new();

    /// <summary>The highest zxid that appears in it. The log must reach at least that far.</summary>
    public long LastZxid { get; private set; }

    /// <summary>ZooKeeper's own digest, and the zxid at which the tree has it; null if there is none.</summary>
    public (long Zxid, ulong Digest)? Digest { get; private set; }

    /// <summary>Reads a whole file.</summary>
    /// <param name="stream">Its content, decompressed.</param>
    /// <param name="progress">Told how many znodes were read.</param>
    /// <exception cref="InvalidDataException">It is not a snapshot, or is damaged.</exception>
    /// <exception cref="EndOfStreamException">It is truncated.</exception>
    public static ZooKeeperSnapshot Read(Stream stream, Action<long> progress)
    {
        var input = new JuteInput(stream);
        int magic = input.ReadInt();
        int version = input.ReadInt();
        if (magic != Magic || version != Version)
        {
            throw new InvalidDataException("it does not begin like a snapshot of version 2");
        }

        input.ReadLong(); // the database's id
        for (int sessions = ReadCount(input, "sessions"); sessions > 0; sessions--)
        {
            input.ReadLong();
            input.ReadInt();
        }

        var snapshot = new ZooKeeperSnapshot();
        Dictionary<long, byte[]> acls = ReadAcls(input);
        snapshot.ReadZnodes(input, acls, progress);
        snapshot.ReadEnd(input);
        return snapshot;
    }

    /// <summary>The source's members are not ours, so this znode stays behind.</summary>
    public static bool IsLeftBehind(ReadOnlySpan<byte> path) => path.SequenceEqual("/zookeeper/config"u8);

    private static int ReadCount(JuteInput input, string what) => input.ReadInt() is var count and >= 0
        ? count
        : throw new InvalidDataException($"a number of {what} is negative");

    private static Dictionary<long, byte[]> ReadAcls(JuteInput input)
    {
        var acls = new Dictionary<long, byte[]>();
        for (int count = ReadCount(input, "access control lists"); count > 0; count--)
        {
            long id = input.ReadLong();
            var acl = new JuteWriter();
            int entries = ReadCount(input, "entries of an access control list");
            acl.WriteInt(entries);
            for (; entries > 0; entries--)
            {
                acl.WriteInt(input.ReadInt());
                acl.WriteBuffer(input.ReadBuffer());
                acl.WriteBuffer(input.ReadBuffer());
            }

            acls[id] = acl.Written.ToArray();
        }

        return acls;
    }

    private void ReadZnodes(JuteInput input, Dictionary<long, byte[]> acls, Action<long> progress)
    {
        const long Open = -1;
        byte[] path = ReadPath(input);
        if (path.Length > 0)
        {
            throw new InvalidDataException("it does not begin with the root");
        }

        // The root's path is empty. The path that ends the file is not.
        for (long read = 1; !path.AsSpan().SequenceEqual("/"u8); path = ReadPath(input), read++)
        {
            byte[]? data = input.ReadBuffer();
            long aclId = input.ReadLong();
            (Stat stat, int created) = ReadStat(input);
            LastZxid = Math.Max(LastZxid, Math.Max(stat.Czxid, Math.Max(stat.Mzxid, stat.Pzxid)));
            progress(read);
            if (IsLeftBehind(path))
            {
                continue;
            }

            byte[]? acl = null;
            bool isMissing = aclId != Open && !acls.TryGetValue(aclId, out acl);
            bool isEntered = Tree.Put(path.Length == 0 ? "/"u8 : path, new ImportedZnode
            {
                Data = data,
                Acl = acl,
                IsAclMissing = isMissing,
                Stat = stat,
                CreatedChildren = created,
                Owner = ZooKeeperOwner.Of(stat.EphemeralOwner),
            });
            if (!isEntered)
            {
                throw new InvalidDataException(
                    $"znode {Encoding.UTF8.GetString(path)} has an invalid path, no parent, or an invalid access "
                    + "control list");
            }
        }
    }

    private static byte[] ReadPath(JuteInput input) =>
        input.ReadBuffer() ?? throw new InvalidDataException($"a path before byte {input.Position} is missing");

    // In the order in which ZooKeeper stores the fields, which is not the order on the wire.
    private static (Stat Stat, int CreatedChildren) ReadStat(JuteInput input)
    {
        long czxid = input.ReadLong();
        long mzxid = input.ReadLong();
        long ctime = input.ReadLong();
        long mtime = input.ReadLong();
        int version = input.ReadInt();
        int created = input.ReadInt();
        int aversion = input.ReadInt();
        long owner = input.ReadLong();
        long pzxid = input.ReadLong();
        return (new Stat(czxid, mzxid, ctime, mtime, version, 0, aversion, owner, 0, 0, pzxid), created);
    }

    private void ReadEnd(JuteInput input)
    {
        const int MaxBytes = 256;
        uint expected = input.Checksum.GetCurrentHashAsUInt32();
        bool isSealed = input.ReadLong() == expected && ReadPath(input).AsSpan().SequenceEqual("/"u8);
        if (!isSealed)
        {
            throw new InvalidDataException("its content does not match the checksum at its end");
        }

        Adler32 sum = input.Checksum;
        var rest = new List<byte>();
        while (!input.IsAtEnd)
        {
            rest.Add(input.ReadByte());
            if (rest.Count > MaxBytes)
            {
                throw new InvalidDataException("there are more bytes after its end");
            }
        }

        // There is a digest since 3.6 and a zxid since 3.9. Each may be turned off, and is followed by a checksum of
        // everything before it.
        byte[] bytes = [.. rest];
        if (!TryReadDigest(bytes, sum.Clone()) && !TryReadZxid(bytes, sum))
        {
            throw new InvalidDataException("what follows its content is damaged");
        }
    }

    private bool TryReadDigest(ReadOnlySpan<byte> bytes, Adler32 sum)
    {
        const int Known = 2;
        var reader = new JuteReader(bytes);
        long zxid = reader.ReadLong();
        int version = reader.ReadInt();
        ulong digest = 0;
        if (version < Known)
        {
            reader.ReadString();
        }
        else
        {
            digest = (ulong)reader.ReadLong();
        }

        int end = reader.Position;
        if (reader.Failed || !IsSealed(ref bytes, end, sum) || !TryReadZxid(bytes, sum))
        {
            return false;
        }

        LastZxid = Math.Max(LastZxid, zxid);
        Digest = version == Known && zxid > 0 ? (zxid, digest) : null;
        return true;
    }

    private bool TryReadZxid(ReadOnlySpan<byte> bytes, Adler32 sum)
    {
        if (bytes.IsEmpty)
        {
            return true;
        }

        if (bytes.Length < sizeof(long))
        {
            return false;
        }

        long zxid = BinaryPrimitives.ReadInt64BigEndian(bytes);
        if (!IsSealed(ref bytes, sizeof(long), sum) || !bytes.IsEmpty)
        {
            return false;
        }

        LastZxid = Math.Max(LastZxid, zxid);
        return true;
    }

    // Continues after the checksum of a part.
    private static bool IsSealed(ref ReadOnlySpan<byte> bytes, int length, Adler32 sum)
    {
        sum.Append(bytes[..length]);
        var reader = new JuteReader(bytes[length..]);
        bool isSealed = reader.ReadLong() == sum.GetCurrentHashAsUInt32()
            && reader.ReadString().SequenceEqual("/"u8) && !reader.Failed;
        int end = length + reader.Position;
        sum.Append(bytes[length..end]);
        bytes = bytes[end..];
        return isSealed;
    }
}
