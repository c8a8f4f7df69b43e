using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Keeps one copy of output that is the same for several clients. When a large znode changes, hundreds of watchers read
/// it at once. A copy for each would exceed the shared limit before the network can carry them. Any thread may call
/// this.
/// </summary>
internal sealed class CommonOutputs(SharedMemory<IOutputOwner> shared, BufferPools pools)
{
    // The shared limit could not evict the readers of a smaller copy.
    private const int LeastBytes = SharedMemory<IOutputOwner>.LittleBytes + HeaderBytes;

    // Comparing more would make a turn long.
    private const int MostBytes = 16 << 20;

    // Length, xid, zxid and code. These differ between clients.
    private const int HeaderBytes = 20;

    // A reply ends with a stat, and an event begins with a zxid. So both ends tell most outputs apart.
    private const int KeyBytes = 128;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Copy> _byKey = [];

    /// <summary>Whether all frames are events, and worth sharing as a whole.</summary>
    public static bool AreManyEvents(ReadOnlySpan<byte> frames) =>
        frames.Length is >= LeastBytes and <= MostBytes && OutputChannel.AreEvents(frames);

    /// <summary>The part of a turn's frames that other clients may get too; null if it is not worth sharing.</summary>
    public static Range? PartOf(ReadOnlySpan<byte> frames)
    {
        if (frames.Length is < LeastBytes or > MostBytes)
        {
            return null;
        }

        // The other frames are copied, so they must be few.
        int least = Math.Max(LeastBytes, frames.Length - Math.Min(frames.Length / 4, LargeBuffers.LeastBytes));
        for (var reader = new JuteReader(frames); !reader.Rest.IsEmpty;)
        {
            int start = reader.Position;
            if (reader.ReadBuffer().Length > least)
            {
                return (start + HeaderBytes)..reader.Position;
            }
        }

        return AreManyEvents(frames) ? Range.All : null;
    }

    /// <summary>Takes a buffer over, and returns the copy that has the same bytes as its part.</summary>
    public Copy Join(JuteWriter buffer, Range part)
    {
        ReadOnlySpan<byte> bytes = buffer.Written[part];
        var hash = default(HashCode);
        hash.AddBytes(bytes[..KeyBytes]);
        hash.AddBytes(bytes[^KeyBytes..]);
        int key = HashCode.Combine(hash.ToHashCode(), bytes.Length);
        lock (_lock)
        {
            if (_byKey.TryGetValue(key, out Copy? copy) && bytes.SequenceEqual(copy.Bytes.Span))
            {
                pools.ReturnShrunk(buffer);
            }
            else
            {
                _byKey[key] = copy = new Copy(key, buffer, part);
                shared.Add(copy.HeldBytes);
            }

            copy.Readers++;
            return copy;
        }
    }

    /// <summary>Undoes one <see cref="Join"/>. The copy goes with its last reader.</summary>
    /// <param name="copy">What the reader has joined.</param>
    /// <param name="isSending">Whether its socket may still read the bytes. Then nobody may reuse the buffer.</param>
    public void Leave(Copy copy, bool isSending)
    {
        lock (_lock)
        {
            copy.IsInUse |= isSending;
            if (--copy.Readers > 0)
            {
                return;
            }

            if (_byKey.GetValueOrDefault(copy.Key) == copy)
            {
                _byKey.Remove(copy.Key);
            }

            shared.Add(-copy.HeldBytes);
            if (!copy.IsInUse)
            {
                pools.Return(copy.Buffer);
            }
        }
    }

    /// <summary>Bytes that wait for one or more clients. They count once.</summary>
    internal sealed class Copy(int key, JuteWriter buffer, Range part)
    {
        public int Key => key;

        public JuteWriter Buffer { get; } = buffer;

        public ReadOnlyMemory<byte> Bytes { get; } = buffer.WrittenMemory[part];

        public int HeldBytes { get; } = Math.Max(buffer.Length, buffer.Capacity / 2);

        public int Readers { get; set; }

        public bool IsInUse { get; set; }
    }
}
