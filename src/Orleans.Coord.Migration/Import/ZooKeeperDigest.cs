using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// ZooKeeper's own digest of a tree, since 3.6. It is the sum of the CRC-32 of path, data and stat over all znodes
/// except those below <c>/zookeeper/</c>. Access control lists are not included.
/// </summary>
internal static class ZooKeeperDigest
{
    /// <summary>The version of the digest. Others are not compared.</summary>
    public const int Version = 2;

    private const int StatBytes = 60;

    // Paths are hashed in Java's default charset, which depended on the locale until Java 18.
    private static readonly Encoding[] Charsets = [Encoding.UTF8, Encoding.ASCII, Encoding.Latin1];

    /// <summary>The digest of a tree that shows its znodes to a visitor.</summary>
    public static ulong Of(Action<ZnodeVisitor> tree) => Of(tree, Encoding.UTF8, out _);

    /// <summary>Whether a tree has a digest, in whichever charset the server used.</summary>
    public static bool IsOf(Action<ZnodeVisitor> tree, ulong digest)
    {
        foreach (Encoding charset in Charsets)
        {
            bool isSame = Of(tree, charset, out bool hasOthers) == digest;
            if (isSame || !hasOthers)
            {
                return isSame;
            }
        }

        return false;
    }

    // Also tells whether paths have characters outside ASCII.
    private static ulong Of(Action<ZnodeVisitor> tree, Encoding charset, out bool hasOthers)
    {
        ulong sum = 0;
        bool found = false;
        var crc = new Crc32();
        byte[] stat = new byte[StatBytes];
        tree((in VisitedZnode znode) =>
        {
            if (znode.Path.StartsWith("/zookeeper/"u8))
            {
                return;
            }

            bool isOther = !Ascii.IsValid(znode.Path);
            found |= isOther;
            ReadOnlySpan<byte> path = znode.Path.Length == 1 ? default : znode.Path;
            crc.Append(isOther ? charset.GetBytes(Encoding.UTF8.GetString(path)) : path);
            crc.Append(znode.Data.AsSpan());
            WriteStat(stat, znode);
            crc.Append(stat);
            sum += crc.GetCurrentHashAsUInt32();
            crc.Reset();
        });
        hasOthers = found;
        return sum;
    }

    private static void WriteStat(Span<byte> bytes, in VisitedZnode znode)
    {
        Stat stat = znode.Stat;
        ReadOnlySpan<long> longs = [stat.Czxid, stat.Mzxid, stat.Pzxid, stat.Ctime, stat.Mtime];
        foreach (long value in longs)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes, value);
            bytes = bytes[sizeof(long)..];
        }

        ReadOnlySpan<int> ints = [stat.Version, znode.CreatedChildren, stat.Aversion];
        foreach (int value in ints)
        {
            BinaryPrimitives.WriteInt32BigEndian(bytes, value);
            bytes = bytes[sizeof(int)..];
        }

        BinaryPrimitives.WriteInt64BigEndian(bytes, znode.Owner.Encoded);
    }
}
