using System.Buffers;
using System.Diagnostics;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>Whole frames that arrived together, in a pooled buffer. The object is pooled too.</summary>
internal sealed class FrameBatch(BufferPools pools) : ClientFrames
{
    private byte[] _buffer = [];
    private ArrayPool<byte> _pool = ArrayPool<byte>.Shared;
    private FrameScan _scan;
    private ClientConnection? _connection;
    private long _receivedAt;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(0, _scan.Bytes);

    /// <summary>When the frames came, as a <see cref="Stopwatch"/> timestamp.</summary>
    public override long ReceivedAt => _receivedAt;

    /// <summary>The frame that begins at <paramref name="position"/>, without its length.</summary>
    public ReadOnlySpan<byte> FrameAt(int position) =>
        _buffer.AsSpan((position + FrameDecoder.PrefixBytes).._scan.Bytes);

    /// <summary>Takes the frames that <paramref name="scan"/> has found at the start of the input.</summary>
    public void Load(InputBuffer input, FrameScan scan)
    {
        (_buffer, _scan) = (input.Take(scan.Bytes), scan);
        _pool = input.PoolOf(_buffer.Length);
    }

    /// <summary>Marks the frames as being on their way through the replica.</summary>
    public void Post(ClientConnection connection)
    {
        _connection = connection;
        _receivedAt = Stopwatch.GetTimestamp();
    }

    /// <inheritdoc/>
    public override void Release()
    {
        ClientConnection? connection = Interlocked.Exchange(ref _connection, null);
        Invariant.Check(connection is not null);
        FrameScan scan = _scan;
        long receivedAt = ReceivedAt;
        bool hadWrites = HasWrites;
        Recycle();
        connection.Executed(scan, receivedAt, hadWrites);
    }

    /// <summary>Returns the buffer and the object, whether the frames were posted or not.</summary>
    public void Recycle()
    {
        _pool.Return(_buffer);
        _buffer = [];
        _scan = default;
        HasWrites = false;
        pools.Return(this);
    }
}
