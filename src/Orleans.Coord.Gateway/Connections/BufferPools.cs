using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The buffers of all connections. An idle connection holds none, so thousands of them cost next to nothing.
/// </summary>
internal sealed class BufferPools
{
    private const int PooledObjects = 256;

    // Most replies and events fit in. One change may tell thousands of watchers, and each needs a writer then.
    private const int FirstWriterBytes = 256;

    // The writers here live for ever, so none of them keeps a large buffer.
    private const int LargestPooledWriterBytes = 128 * 1024;
    private const int MostPooledBytes = 8 << 20;

    private readonly BoundedPool<JuteWriter> _writers = new(PooledObjects);
    private readonly BoundedPool<FrameBatch> _batches = new(PooledObjects);
    private int _pooledBytes;

    /// <summary>An empty writer.</summary>
    public JuteWriter RentWriter()
    {
        if (!_writers.TryTake(out JuteWriter? writer))
        {
            return new(FirstWriterBytes) { LargeBuffers = LargeBuffers.Shared };
        }

        Count(-writer.Capacity);
        return writer;
    }

    /// <summary>Takes a writer back.</summary>
    public void Return(JuteWriter writer)
    {
        int most = Math.Min(LargestPooledWriterBytes, MostPooledBytes - Volatile.Read(ref _pooledBytes));
        writer.Clear(writer.Capacity <= most ? writer.Capacity : FirstWriterBytes);
        int bytes = writer.Capacity;
        if (_writers.TryPut(writer))
        {
            Count(bytes);
        }
    }

    /// <summary>A batch without frames.</summary>
    public FrameBatch RentBatch() => _batches.TryTake(out FrameBatch? batch) ? batch : new FrameBatch(this);

    /// <summary>Takes a batch back.</summary>
    public void Return(FrameBatch batch) => _batches.TryPut(batch);

    // Small writers add up to little, and most requests use one. So threads do not share a counter for them.
    private void Count(int bytes)
    {
        const int SmallBytes = 8 << 10;
        if (Math.Abs(bytes) > SmallBytes)
        {
            Interlocked.Add(ref _pooledBytes, bytes);
        }
    }
}
