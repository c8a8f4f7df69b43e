using System.IO.Hashing;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Export;

/// <summary>
/// Writes a tree as a snapshot that ZooKeeper 3.4 to 3.9 can load. It ends with ZooKeeper's digest of the tree, which
/// versions from 3.6 on compare. Sessions and ephemeral znodes stay behind, and so do the group's members.
/// </summary>
internal sealed class ZooKeeperSnapshotFile
{
    private const int Magic = 0x5A4B534E; // ZKSN
    private const int Version = 2;
    private const int FlushBytes = 1 << 20;
    private const long OpenAcl = -1;

    private readonly Stream _output;
    private readonly JuteWriter _pending = new();
    private readonly Adler32 _sum = new();

    private ZooKeeperSnapshotFile(Stream output) => _output = output;

    /// <summary>Writes the file into a ZooKeeper's data directory, which must have no data yet.</summary>
    /// <param name="data">The directory (<c>dataDir</c>).</param>
    /// <param name="machine">The state, without ephemeral znodes.</param>
    /// <returns>The file.</returns>
    /// <exception cref="StartupException">The directory has data already, or ZooKeeper would not start.</exception>
    public static string Write(string data, CoordStateMachine machine)
    {
        machine.Visit(RefuseQuotaOfRoot);
        string folder = Path.Combine(TargetFolder.ForZooKeeper(data), "version-2");
        Directory.CreateDirectory(folder);
        string file = Path.Combine(folder, $"snapshot.{machine.LastApplied:x}");
        string aside = file + ".tmp";
        using (FileStream output = PrivateFile.Open(aside, FileMode.CreateNew, 1 << 16))
        {
            new ZooKeeperSnapshotFile(output).Write(machine);
            DurableFile.Sync(output);
        }

        File.Move(aside, file);
        DurableFile.SyncName(file);
        return file;
    }

    // ZooKeeper takes the text before the first /zookeeper_limits for a quota's path, and fails if that is empty.
    private static void RefuseQuotaOfRoot(in VisitedZnode znode)
    {
        if (znode.Path.StartsWith("/zookeeper/quota/zookeeper_limits"u8) && znode.Path.EndsWith("/zookeeper_limits"u8)
            && znode.Stat.NumChildren == 0)
        {
            throw new StartupException(
                $"ZooKeeper cannot start with the znode {Encoding.UTF8.GetString(znode.Path)}. Delete it, and export "
                + "again.");
        }
    }

    private void Write(CoordStateMachine machine)
    {
        _pending.WriteInt(Magic);
        _pending.WriteInt(Version);
        _pending.WriteLong(-1); // the database's id
        _pending.WriteInt(0); // sessions
        WriteAcls(machine);
        machine.Visit(WriteZnode);
        _pending.WriteString("/");
        Seal();
        _pending.WriteLong(machine.LastApplied);
        _pending.WriteInt(ZooKeeperDigest.Version);
        _pending.WriteLong((long)ZooKeeperDigest.Of(machine.Visit));
        Seal();
    }

    private void WriteAcls(CoordStateMachine machine)
    {
        var acls = new Dictionary<long, byte[]>(IdComparer.Instance);
        machine.Visit((in VisitedZnode znode) =>
        {
            if (!znode.IsOpen && !acls.ContainsKey(znode.AclId))
            {
                acls.Add(znode.AclId, znode.Acl.ToArray());
            }
        });
        _pending.WriteInt(acls.Count);
        foreach ((long id, byte[] acl) in acls)
        {
            _pending.WriteLong(id);
            _pending.WriteRaw(acl);
            Flush(FlushBytes);
        }
    }

    private void WriteZnode(in VisitedZnode znode)
    {
        Stat stat = znode.Stat;
        _pending.WriteBuffer(znode.Path.Length == 1 ? default : znode.Path);
        _pending.WriteBufferOrNull(ZooKeeperSnapshot.IsLeftBehind(znode.Path) ? [] : znode.Data);
        _pending.WriteLong(znode.IsOpen ? OpenAcl : znode.AclId);
        _pending.WriteLong(stat.Czxid);
        _pending.WriteLong(stat.Mzxid);
        _pending.WriteLong(stat.Ctime);
        _pending.WriteLong(stat.Mtime);
        _pending.WriteInt(stat.Version);
        _pending.WriteInt(znode.CreatedChildren);
        _pending.WriteInt(stat.Aversion);
        _pending.WriteLong(znode.Owner.Encoded);
        _pending.WriteLong(stat.Pzxid);
        Flush(FlushBytes);
    }

    private void Seal()
    {
        Flush(0);
        _pending.WriteLong(_sum.GetCurrentHashAsUInt32());
        _pending.WriteString("/");
        Flush(0);
    }

    private void Flush(int fromBytes)
    {
        if (_pending.Length > fromBytes)
        {
            _sum.Append(_pending.Written);
            _output.Write(_pending.Written);
            _pending.Clear();
        }
    }
}
