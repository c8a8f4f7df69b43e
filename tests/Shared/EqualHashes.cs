using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Testing;

/// <summary>Makes different keys to which Orleans gives the same hash, xxHash32 without a seed.</summary>
internal static class EqualHashes
{
    private const uint Prime1 = 2_654_435_761;
    private const uint Prime2 = 2_246_822_519;
    private const uint InverseOfPrime2 = 3_066_638_151;

    /// <param name="number">Chooses the key.</param>
    /// <param name="bytes">Its length: a multiple of 16, from 32 on. Keys differ only in their last 32 bytes.</param>
    public static IdSpan Key(int number, int bytes = 32)
    {
        byte[] key = [.. Enumerable.Repeat((byte)'k', bytes)];
        Span<uint> words = MemoryMarshal.Cast<byte, uint>(key.AsSpan());
        words[^8] = (uint)number;
        uint lane = unchecked(Prime1 + Prime2);
        for (int i = 0; i < words.Length - 4; i += 4)
        {
            lane = BitOperations.RotateLeft(lane + (words[i] * Prime2), 13) * Prime1;
        }

        // The last word of the first lane brings it to zero.
        words[^4] = (0 - lane) * InverseOfPrime2;
        return new IdSpan(key);
    }
}
