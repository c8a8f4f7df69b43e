using System.Collections;

namespace Orleans.Coord.Cli;

/// <summary>
/// Holds znodes between reading and writing them. A command reads and checks a whole subtree before it changes
/// anything, and the subtree need not fit into memory: beyond a few MiB, it goes into a temporary file.
/// </summary>
internal sealed class Spool : IReadOnlyCollection<DumpedZnode>, IDisposable
{
    private const int MaxInMemory = 8 << 20;

    private Stream _stream = new MemoryStream();
    private BinaryWriter _writer;
    private BinaryReader _reader;
    private long _length;

    /// <summary>An empty spool.</summary>
    public Spool() => (_writer, _reader) = (new BinaryWriter(_stream), new BinaryReader(_stream));

    /// <inheritdoc/>
    public int Count { get; private set; }

    /// <summary>How many znodes have an ACL whose password hash the server has hidden.</summary>
    public int HiddenCount { get; private set; }

    /// <summary>The path of the first of them, below the root; null if there is none.</summary>
    public string? FirstHidden { get; private set; }

    /// <summary>Adds a znode at the end.</summary>
    /// <returns>Its place, for <see cref="ReadAt"/>.</returns>
    /// <exception cref="CliException">The temporary file cannot be written.</exception>
    public long Add(DumpedZnode znode)
    {
        try
        {
            if (_stream is MemoryStream memory && _length > MaxInMemory)
            {
                _stream = PrivateFile.Temporary();
                (_writer, _reader) = (new BinaryWriter(_stream), new BinaryReader(_stream));
                memory.WriteTo(_stream);
            }

            long place = MoveTo(_length);
            Write(znode);
            _length = _stream.Position;
            Count++;
            if (TreeExport.IsHidden(znode.Acl))
            {
                (HiddenCount, FirstHidden) = (HiddenCount + 1, FirstHidden ?? znode.Below);
            }

            return place;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                $"A large subtree needs a temporary file in {Path.GetTempPath()}: {e.Message.TrimEnd('.')}. Nothing "
                + "was changed. Set TMPDIR to a folder with room for the subtree.");
        }
    }

    /// <summary>The znode at a place that <see cref="Add"/> has returned.</summary>
    public DumpedZnode ReadAt(long place)
    {
        MoveTo(place);
        (string below, string kind) = (_reader.ReadString(), _reader.ReadString());
        (bool isMereFolder, long ttl) = (_reader.ReadBoolean(), _reader.Read7BitEncodedInt64());
        Acl[]? acl = _reader.Read7BitEncodedInt() is > 0 and var count ? new Acl[count] : null;
        for (int i = 0; i < acl?.Length; i++)
        {
            acl[i] = new Acl((Permissions)_reader.ReadInt32(), _reader.ReadString(), _reader.ReadString());
        }

        byte[] data = _reader.ReadBytes(_reader.Read7BitEncodedInt());
        return new(below, kind, data, acl, ttl > 0 ? new TimeSpan(ttl) : null) { IsMereFolder = isMereFolder };
    }

    /// <inheritdoc/>
    public IEnumerator<DumpedZnode> GetEnumerator()
    {
        for (long place = 0; place < _length;)
        {
            DumpedZnode znode = ReadAt(place);
            place = _stream.Position;
            yield return znode;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        try
        {
            _writer.Dispose();
        }
        catch (IOException)
        {
            // The disk is full, and nobody needs what was not written yet.
        }

        _reader.Dispose();
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    // Setting a file's position writes its buffer out, even if the position stays the same.
    private long MoveTo(long place) => _stream.Position == place ? place : _stream.Position = place;

    private void Write(DumpedZnode znode)
    {
        _writer.Write(znode.Below);
        _writer.Write(znode.Kind);
        _writer.Write(znode.IsMereFolder);
        _writer.Write7BitEncodedInt64(znode.TimeToLive?.Ticks ?? 0);
        _writer.Write7BitEncodedInt(znode.Acl?.Count ?? 0);
        foreach (Acl entry in znode.Acl ?? [])
        {
            _writer.Write((int)entry.Permissions);
            _writer.Write(entry.Scheme);
            _writer.Write(entry.Id);
        }

        _writer.Write7BitEncodedInt(znode.Data.Length);
        _writer.Write(znode.Data.Span);
    }
}
