using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// The records of znodes that changed before a snapshot had saved them, the oldest first. A client may delete millions
/// of znodes during a snapshot, so many records share one block of memory.
/// </summary>
internal sealed class AsideZnodes
{
    private const int BlockBytes = 32 << 10;

    // Each record has its length before it. After it, a flag says whether its data are in _largeData.
    private readonly JuteWriter _newest = new();
    private readonly Queue<byte[]> _blocks = [];
    private readonly Queue<ReadOnlyMemory<byte>> _largeData = [];
    private ReadOnlyMemory<byte> _oldest;

    public bool IsEmpty => Bytes == 0;

    /// <summary>Bytes of the records and their data.</summary>
    public long Bytes { get; private set; }

    public void Add(Znode node, SnapshotGroup group)
    {
        int start = _newest.Length;
        _newest.WriteInt(0);
        ReadOnlyMemory<byte> data = ZnodeRecord.Write(node, group, _newest);
        _newest.PatchInt(start, _newest.Length - start - sizeof(int));
        _newest.WriteBool(!data.IsEmpty);
        Bytes += _newest.Length - start + data.Length;
        if (!data.IsEmpty)
        {
            _largeData.Enqueue(data);
        }

        if (_newest.Length >= BlockBytes)
        {
            _blocks.Enqueue(TakeNewest());
        }
    }

    /// <summary>Appends the oldest record to a chunk, and forgets it. Returns the data that must follow it.</summary>
    public ReadOnlyMemory<byte> MoveTo(JuteWriter chunk)
    {
        if (_oldest.IsEmpty)
        {
            _oldest = _blocks.TryDequeue(out byte[]? block) ? block : TakeNewest();
        }

        var reader = new JuteReader(_oldest.Span);
        chunk.WriteRaw(reader.ReadBuffer());
        ReadOnlyMemory<byte> data = reader.ReadBool() ? _largeData.Dequeue() : default;
        Bytes -= _oldest.Length - reader.Rest.Length + data.Length;
        _oldest = _oldest[^reader.Rest.Length..];
        return data;
    }

    private byte[] TakeNewest()
    {
        byte[] block = _newest.Written.ToArray();
        _newest.Clear(keepBytes: 4 * BlockBytes);
        return block;
    }
}
