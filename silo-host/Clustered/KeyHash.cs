using System.Buffers;
using System.Runtime.InteropServices;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Gives the key in a client's call a hash that no client can predict. Orleans takes the hash from the message, and
/// keys with equal hashes make its tables very slow. A check would not help, because true collisions are easy to
/// make. Silos need not agree on the hash, because a client's grain may have a copy on each silo.
/// </summary>
internal static class KeyHash
{
    /// <summary>Overwrites the four bytes before a key.</summary>
    public static void Replace(in ReadOnlySequence<byte> hashAndKey)
    {
        ReadOnlySequence<byte> pieces = hashAndKey.Slice(sizeof(int));
        ReadOnlySpan<byte> key = pieces.IsSingleSegment ? pieces.FirstSpan : pieces.ToArray();

        // .NET seeds the hash of a text. The cast drops an odd last byte.
        int hash = HashCode.Combine(string.GetHashCode(MemoryMarshal.Cast<byte, char>(key)), key[^1]);
        foreach (ReadOnlyMemory<byte> piece in hashAndKey.Slice(0, sizeof(int)))
        {
            foreach (ref byte next in MemoryMarshal.AsMemory(piece).Span)
            {
                (next, hash) = ((byte)hash, hash >> 8);
            }
        }
    }
}
