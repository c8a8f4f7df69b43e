using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Buffers for large requests and replies, for reuse. New ones would cause full garbage collections, and all clients
/// would wait for those. No limit counts spare buffers, so the pool does not keep them alive: a full collection may
/// take them. A buffer is at most a quarter larger than what was asked for.
/// </summary>
public sealed class LargeBuffers : ArrayPool<byte>
{
    /// <summary>The smallest buffer.</summary>
    internal const int LeastBytes = 1 << 16;

    private const int MostBytes = 1 << 30;

    // There are four sizes for each doubling.
    private const int StepBits = 2;
    private const int MostOfSize = 256;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Stack<WeakReference<byte[]>>> _spare = [];

    internal LargeBuffers()
    {
    }

    /// <summary>The buffers of this process.</summary>
    public static new LargeBuffers Shared { get; } = new();

    /// <summary>Gets an array from .NET. Tests replace it.</summary>
    internal Func<int, byte[]> Allocate { get; init; } = static size => GC.AllocateUninitializedArray<byte>(size);

    /// <inheritdoc/>
    public override byte[] Rent(int minimumLength)
    {
        if (minimumLength > MostBytes)
        {
            return Create(minimumLength);
        }

        int size = SizeFor(minimumLength);
        lock (_lock)
        {
            while (SpareOf(size).TryPop(out WeakReference<byte[]>? spare))
            {
                if (spare.TryGetTarget(out byte[]? buffer))
                {
                    return buffer;
                }
            }
        }

        return Create(size);
    }

    /// <inheritdoc/>
    public override void Return(byte[] array, bool clearArray = false)
    {
        ArgumentNullException.ThrowIfNull(array);
        if (array.Length > MostBytes || array.Length != SizeFor(array.Length))
        {
            return;
        }

        if (clearArray)
        {
            Array.Clear(array);
        }

        lock (_lock)
        {
            if (SpareOf(array.Length) is { Count: < MostOfSize } spare)
            {
                spare.Push(new WeakReference<byte[]>(array));
            }
        }
    }

    private byte[] Create(int size)
    {
        try
        {
            return Allocate(size);
        }
        catch (OutOfMemoryException)
        {
            // In a container, the free memory that .NET keeps counts towards the heap's limit. So a large array can
            // fail although a quarter of the heap is free. This kind of collection gives that memory back.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            return Allocate(size);
        }
    }

    private static int SizeFor(int length)
    {
        int last = Math.Max(LeastBytes, length) - 1;
        int step = 1 << (BitOperations.Log2((uint)last) - StepBits);
        return (last | (step - 1)) + 1;
    }

    private Stack<WeakReference<byte[]>> SpareOf(int size) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_spare, size, out _) ??= [];
}
