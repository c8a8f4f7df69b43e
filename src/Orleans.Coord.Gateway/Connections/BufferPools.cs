using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The buffers of all connections. An idle connection holds none, so thousands of them cost next to nothing.
/// </summary>
internal sealed class BufferPools
{
    private const int PooledBatches = 256;

    // Most replies and events fit in. One change may tell thousands of watchers, and each needs a writer then.
    private const int FirstWriterBytes = 256;

    // The writers here live for ever, so none of them keeps a large buffer. Only their bytes have a limit: a crowd of
    // watchers needs thousands in each turn, and new ones would cause full garbage collections.
    private const int LargestPooledWriterBytes = 128 * 1024;
    private const int MostPooledBytes = 8 << 20;

    private readonly Lock _batchLock = new();
    private readonly Stack<FrameBatch> _batches = new(PooledBatches);
    private readonly Lock _lock = new();
    private readonly Stack<JuteWriter> _writers = [];
    private int _pooledBytes;

    /// <summary>An empty writer.</summary>
    public JuteWriter RentWriter()
    {
        lock (_lock)
        {
            if (_writers.TryPop(out JuteWriter? writer))
            {
                _pooledBytes -= writer.Capacity;
                return writer;
            }
        }

        return new(FirstWriterBytes) { LargeBuffers = LargeBuffers.Shared };
    }

    /// <summary>Takes a writer back.</summary>
    public void Return(JuteWriter writer)
    {
        int most = Math.Min(LargestPooledWriterBytes, MostPooledBytes - Volatile.Read(ref _pooledBytes));
        writer.Clear(writer.Capacity <= most ? writer.Capacity : FirstWriterBytes);
        lock (_lock)
        {
            if (_pooledBytes + writer.Capacity <= MostPooledBytes)
            {
                _pooledBytes += writer.Capacity;
                _writers.Push(writer);
            }
        }
    }

    /// <summary>A batch without frames.</summary>
    public FrameBatch RentBatch()
    {
        lock (_batchLock)
        {
            return _batches.TryPop(out FrameBatch? batch) ? batch : new FrameBatch(this);
        }
    }

    /// <summary>Takes a batch back.</summary>
    public void Return(FrameBatch batch)
    {
        lock (_batchLock)
        {
            if (_batches.Count < PooledBatches)
            {
                _batches.Push(batch);
            }
        }
    }
}
