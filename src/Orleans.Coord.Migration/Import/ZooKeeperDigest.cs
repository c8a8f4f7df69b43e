using System.IO.Hashing;
using System.Text;
using Orleans.Coord.Jute;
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
        var stat = new JuteWriter();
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
            crc.Append(stat.Written);
            sum += crc.GetCurrentHashAsUInt32();
            crc.Reset();
        });
        hasOthers = found;
        return sum;
    }

    private static void WriteStat(JuteWriter writer, in VisitedZnode znode)
    {
        Stat stat = znode.Stat;
        writer.Clear();
        writer.WriteLong(stat.Czxid);
        writer.WriteLong(stat.Mzxid);
        writer.WriteLong(stat.Pzxid);
        writer.WriteLong(stat.Ctime);
        writer.WriteLong(stat.Mtime);
        writer.WriteInt(stat.Version);
        writer.WriteInt(znode.CreatedChildren);
        writer.WriteInt(stat.Aversion);
        writer.WriteLong(znode.Owner.Encoded);
    }
}
