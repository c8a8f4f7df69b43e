using System.Buffers;
using System.Numerics;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Buffers for large replies, for reuse. New ones would cause full garbage collections, and all clients would wait for
/// those. The pool does not keep the buffers alive: a full collection may take those that are not in use, so a single
/// large reply does not occupy memory for ever.
/// </summary>
public sealed class LargeBuffers : ArrayPool<byte>
{
    private const int LeastBits = 16;
    private const int MostOfSize = 256;

    private readonly Lock _lock = new();
    private readonly Stack<WeakReference<byte[]>>[] _spare =
        [.. Enumerable.Range(LeastBits, 31 - LeastBits).Select(_ => new Stack<WeakReference<byte[]>>())];

    internal LargeBuffers()
    {
    }

    /// <summary>The buffers of this process.</summary>
    public static new LargeBuffers Shared { get; } = new();

    /// <inheritdoc/>
    public override byte[] Rent(int minimumLength)
    {
        int bits = Math.Max(LeastBits, BitOperations.Log2((uint)Math.Max(1, minimumLength - 1)) + 1);
        if (bits - LeastBits >= _spare.Length)
        {
            return GC.AllocateUninitializedArray<byte>(minimumLength);
        }

        lock (_lock)
        {
            while (_spare[bits - LeastBits].TryPop(out WeakReference<byte[]>? spare))
            {
                if (spare.TryGetTarget(out byte[]? buffer))
                {
                    return buffer;
                }
            }
        }

        return GC.AllocateUninitializedArray<byte>(1 << bits);
    }

    /// <inheritdoc/>
    public override void Return(byte[] array, bool clearArray = false)
    {
        ArgumentNullException.ThrowIfNull(array);
        int bits = BitOperations.Log2((uint)array.Length);
        if (array.Length != 1 << bits || bits < LeastBits || bits - LeastBits >= _spare.Length)
        {
            return;
        }

        if (clearArray)
        {
            Array.Clear(array);
        }

        lock (_lock)
        {
            if (_spare[bits - LeastBits].Count < MostOfSize)
            {
                _spare[bits - LeastBits].Push(new WeakReference<byte[]>(array));
            }
        }
    }
}
