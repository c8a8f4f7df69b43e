using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// What was read from a live ZooKeeper so far, in a file. An interrupted import continues from it. It ends before the
/// first incomplete or damaged record. If the file is from another version, everything is read again.
/// </summary>
internal sealed class Spool : IDisposable
{
    private const long Magic = 0x434F_5350_4F4F_4C33; // COSPOOL3
    private const long SmallBytes = 64 << 20;

    private readonly JuteWriter _record = new();
    private readonly string _path;
    private FileStream _file;
    private long _compactBytes;

    private Spool(string path, FileStream file)
    {
        _path = path;
        _file = file;
        _compactBytes = Math.Max(SmallBytes, file.Length * 2);
    }

    /// <summary>Whether enough was added to make <see cref="Rewrite"/> worthwhile.</summary>
    public bool IsLarge => _file.Position > _compactBytes;

    /// <summary>Opens or creates the file, and returns its content in the order in which it was written.</summary>
    public static Spool Open(string path, Action<string, ImportedZnode> known)
    {
        FileStream file = OpenFile(path, FileMode.OpenOrCreate);
        long whole = 0;
        try
        {
            var input = new JuteInput(file);
            if (input.ReadLong() == Magic)
            {
                for (whole = input.Position; ReadRecord(input) is { } record; whole = input.Position)
                {
                    var reader = new JuteReader(record);
                    string name = Encoding.UTF8.GetString(reader.ReadString());
                    known(name, ReadZnode(ref reader));
                }
            }
        }
        catch (Exception e) when (e is EndOfStreamException or InvalidDataException)
        {
            // The complete records end here.
        }

        file.SetLength(whole);
        file.Position = whole;
        var spool = new Spool(path, file);
        if (whole == 0)
        {
            spool.Begin();
        }

        return spool;
    }

    /// <summary>Adds a znode, or a new state of one.</summary>
    public void Add(string path, ImportedZnode znode) =>
        Add(Encoding.UTF8.GetBytes(path), znode.Data, znode.Acl, znode.Stat, znode.CreatedChildren);

    /// <summary>Writes the file again with what a tree has now.</summary>
    public void Rewrite(TreeImport tree)
    {
        string aside = _path + ".new";
        _file.Dispose();
        _file = OpenFile(aside, FileMode.Create);
        Begin();
        tree.Visit((in VisitedZnode znode) => Add(
            znode.Path,
            znode.Data,
            znode.Acl,
            znode.Stat with { EphemeralOwner = znode.Owner.Encoded },
            znode.CreatedChildren));
        // Windows does not rename an open file.
        _file.Dispose();
        File.Move(aside, _path, overwrite: true);
        _file = OpenFile(_path, FileMode.Open);
        _file.Position = _file.Length;
        _compactBytes = Math.Max(SmallBytes, _file.Position * 2);
    }

    /// <summary>Writes what is in memory to the file.</summary>
    public void Flush() => _file.Flush();

    /// <summary>Closes the file.</summary>
    public void Dispose() => _file.Dispose();

    private static FileStream OpenFile(string path, FileMode mode) => PrivateFile.Open(path, mode, 1 << 20);

    private static byte[]? ReadRecord(JuteInput input) =>
        input.ReadBuffer() is { Length: > 0 } record && input.ReadInt() == (int)Crc32C.Compute(0, record)
            ? record
            : null;

    private static ImportedZnode ReadZnode(ref JuteReader reader)
    {
        byte[]? content = ZooKeeperTransactions.ReadData(ref reader);
        byte[]? list = ZooKeeperTransactions.ReadData(ref reader);
        Stat stat = reader.ReadStat();
        return new ImportedZnode
        {
            Data = content,
            Acl = list,
            Stat = stat,
            CreatedChildren = reader.ReadInt(),
            Owner = ZooKeeperOwner.Of(stat.EphemeralOwner),
        };
    }

    private void Begin()
    {
        _record.Clear();
        _record.WriteLong(Magic);
        _file.Write(_record.Written);
    }

    private void Add(
        ReadOnlySpan<byte> path, byte[]? data, ReadOnlySpan<byte> acl, in Stat stat, int createdChildren)
    {
        _record.Clear();
        _record.WriteInt(0);
        _record.WriteBuffer(path);
        _record.WriteBufferOrNull(data);
        if (acl.IsEmpty)
        {
            _record.WriteNull();
        }
        else
        {
            _record.WriteBuffer(acl);
        }

        _record.WriteStat(stat);
        _record.WriteInt(createdChildren);
        _record.PatchInt(0, _record.Length - sizeof(int));
        _record.WriteInt((int)Crc32C.Compute(0, _record.Written[sizeof(int)..]));
        _file.Write(_record.Written);
    }
}
