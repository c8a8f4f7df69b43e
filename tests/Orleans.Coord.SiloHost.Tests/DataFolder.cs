using System.IO.Compression;
using System.IO.Hashing;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A ZooKeeper's data directory in the making, and what importing it says.</summary>
internal sealed class DataFolder : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-import-").FullName;
    private readonly StringWriter _said = new();

    public DataFolder() => Directory.CreateDirectory(Inner);

    public string Path => _folder;

    public string Inner => System.IO.Path.Combine(_folder, "version-2");

    public string Said => _said.ToString();

    public static DataFolder Copy(string fixture)
    {
        var folder = new DataFolder();
        string from = System.IO.Path.Combine(AppContext.BaseDirectory, "ZooKeeperFiles", fixture, "version-2");
        foreach (string file in Directory.EnumerateFiles(from))
        {
            File.Copy(file, System.IO.Path.Combine(folder.Inner, System.IO.Path.GetFileName(file)));
        }

        return folder;
    }

    public string FileOf(string name) => System.IO.Path.Combine(Inner, name);

    public DataFolder With(string name, byte[] content)
    {
        File.WriteAllBytes(FileOf(name), content);
        return this;
    }

    public DataFolder With(string name, SnapshotBuilder snapshot) => With(name, snapshot.Build());

    public DataFolder With(string name, LogBuilder log) => With(name, log.Build());

    public ImportedTree Read(long leastZxid = 0, bool ignoresDigest = false) =>
        ZooKeeperFiles.Read(_folder, null, leastZxid, ignoresDigest, new Cli.ProgressLine(null, "") { Notes = _said });

    public string Refusal() => Assert.Throws<StartupException>(() => Read()).Message;

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}

/// <summary>Znodes as a snapshot of ZooKeeper has them.</summary>
internal sealed class SnapshotBuilder
{
    private readonly JuteWriter _acls = new();
    private readonly JuteWriter _znodes = new();
    private readonly List<(byte[] Bytes, bool Sealed)> _ends = [];
    private int _aclCount;

    public SnapshotBuilder() => Znode("", 1).Znode("/zookeeper", 1).Znode("/zookeeper/quota", 1)
        .Znode("/zookeeper/config", 1);

    public static byte[] Gzip(byte[] bytes)
    {
        var output = new MemoryStream();
        using (var gzip = new GZipStream(output, CompressionLevel.Fastest))
        {
            gzip.Write(bytes);
        }

        return output.ToArray();
    }

    public static byte[] Snappy(byte[] bytes, int blockBytes = 100)
    {
        var output = new JuteWriter();
        output.WriteRaw([0x82, .. "SNAPPY\0"u8, 0, 0, 0, 1, 0, 0, 0, 1]);
        foreach (byte[] block in bytes.Chunk(blockBytes))
        {
            output.WriteBuffer(Snappier.Snappy.CompressToArray(block));
        }

        return output.Written.ToArray();
    }

    public SnapshotBuilder Acl(long id, params string[] digests)
    {
        _aclCount++;
        _acls.WriteLong(id);
        _acls.WriteRaw(Lists.Digest(digests));
        return this;
    }

    public SnapshotBuilder Znode(
        string path, long zxid, string data = "", long acl = -1, int version = 0, long owner = 0, int created = 0)
    {
        _znodes.WriteString(path);
        _znodes.WriteString(data);
        _znodes.WriteLong(acl);
        _znodes.WriteLong(zxid);
        _znodes.WriteLong(zxid);
        _znodes.WriteLong(1_700_000_000_000);
        _znodes.WriteLong(1_700_000_000_000);
        _znodes.WriteInt(version);
        _znodes.WriteInt(created);
        _znodes.WriteInt(0);
        _znodes.WriteLong(owner);
        _znodes.WriteLong(zxid);
        return this;
    }

    public SnapshotBuilder Digest(long zxid, ulong digest, int version = 2)
    {
        var end = new JuteWriter();
        end.WriteLong(zxid);
        end.WriteInt(version);
        if (version < 2)
        {
            end.WriteString(digest.ToString("x"));
        }
        else
        {
            end.WriteLong((long)digest);
        }

        _ends.Add((end.Written.ToArray(), true));
        return this;
    }

    public SnapshotBuilder LastZxid(long zxid)
    {
        var end = new JuteWriter();
        end.WriteLong(zxid);
        _ends.Add((end.Written.ToArray(), true));
        return this;
    }

    public SnapshotBuilder Rest(params byte[] bytes)
    {
        _ends.Add((bytes, false));
        return this;
    }

    public byte[] Build()
    {
        var output = new JuteWriter();
        output.WriteRaw("ZKSN"u8);
        output.WriteInt(2);
        output.WriteLong(-1);
        output.WriteInt(1);
        output.WriteLong(0x77);
        output.WriteInt(30_000);
        output.WriteInt(_aclCount);
        output.WriteRaw(_acls.Written);
        output.WriteRaw(_znodes.Written);
        output.WriteString("/");
        Seal(output);
        foreach ((byte[] bytes, bool isSealed) in _ends)
        {
            output.WriteRaw(bytes);
            if (isSealed)
            {
                Seal(output);
            }
        }

        return output.Written.ToArray();
    }

    private static void Seal(JuteWriter output)
    {
        output.WriteLong(Adler32.HashToUInt32(output.Written));
        output.WriteString("/");
    }
}

/// <summary>Transactions as a log of ZooKeeper has them.</summary>
internal sealed class LogBuilder
{
    private readonly JuteWriter _output = new();

    public LogBuilder()
    {
        _output.WriteRaw("ZKLG"u8);
        _output.WriteInt(2);
        _output.WriteLong(0);
    }

    public static byte[] Path(string path)
    {
        var body = new JuteWriter();
        body.WriteString(path);
        return body.Written.ToArray();
    }

    public static byte[] Creation(string path, string data = "", int created = 1, bool isEphemeral = false)
    {
        var body = new JuteWriter();
        body.WriteString(path);
        body.WriteString(data);
        body.WriteRaw(Lists.Open);
        body.WriteBool(isEphemeral);
        body.WriteInt(created);
        return body.Written.ToArray();
    }

    public LogBuilder Create(long zxid, string path, string data = "", int created = 1, bool isEphemeral = false) =>
        Add(zxid, 1, Creation(path, data, created, isEphemeral));

    public LogBuilder SetData(long zxid, string path, string data, int version) => Add(zxid, 5, body =>
    {
        body.WriteString(path);
        body.WriteString(data);
        body.WriteInt(version);
    });

    public LogBuilder Delete(long zxid, string path) => Add(zxid, 2, Path(path));

    public LogBuilder Add(long zxid, int type, byte[] bytes, long session = 0x77) =>
        Add(zxid, type, body => body.WriteRaw(bytes), session);

    public LogBuilder Add(long zxid, int type, Action<JuteWriter> write, long session = 0x77)
    {
        var record = new JuteWriter();
        record.WriteLong(session);
        record.WriteInt(1);
        record.WriteLong(zxid);
        record.WriteLong(1_700_000_000_000);
        record.WriteInt(type);
        write(record);
        _output.WriteLong(Adler32.HashToUInt32(record.Written));
        _output.WriteBuffer(record.Written);
        _output.WriteByte((byte)'B');
        return this;
    }

    public LogBuilder Raw(params byte[] bytes)
    {
        _output.WriteRaw(bytes);
        return this;
    }

    public byte[] Build() => _output.Written.ToArray();
}

/// <summary>Access control lists as jute vectors.</summary>
internal static class Lists
{
    public static byte[] Open => Encode(31, ("world", "anyone"));

    public static byte[] Digest(params string[] ids) => Encode(31, [.. ids.Select(id => ("digest", id))]);

    private static byte[] Encode(int permissions, params (string Scheme, string Id)[] entries)
    {
        var list = new JuteWriter();
        list.WriteInt(entries.Length);
        foreach ((string scheme, string id) in entries)
        {
            list.WriteInt(permissions);
            list.WriteString(scheme);
            list.WriteString(id);
        }

        return list.Written.ToArray();
    }
}
