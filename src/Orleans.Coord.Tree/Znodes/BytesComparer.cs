using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Compares byte strings by content, so that a dictionary with arrays as keys can be searched for a span. Clients
/// choose these bytes, so the hash is the runtime's own for strings. It uses a random secret in each process, so nobody
/// can choose bytes that collide. Dictionaries and sets list their items in an order that does not depend on hashes, so
/// all members still do the same.
/// </summary>
internal sealed class BytesComparer : IEqualityComparer<byte[]>, IEqualityComparer<ulong>, IEqualityComparer<int>,
    IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    // If the length is odd, the string's hash lacks the last byte. That byte, times this odd number, is mixed in.
    private const int LastByte = 0x01000193;

    public static BytesComparer Instance { get; } = new();

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> alternate)
    {
        int hash = string.GetHashCode(MemoryMarshal.Cast<byte, char>(alternate), StringComparison.Ordinal);
        return (alternate.Length & 1) == 0 ? hash : hash ^ (alternate[^1] * LastByte);
    }

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

    /// <summary>For hashes that a client can choose by choosing a path.</summary>
    public bool Equals(ulong x, ulong y) => x == y;

    /// <summary>For hashes that a client can choose by choosing a path.</summary>
    public int GetHashCode(ulong obj) => GetHashCode(MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in obj)));

    /// <summary>For slots, which a client can choose by the order of its creates.</summary>
    public bool Equals(int x, int y) => x == y;

    /// <summary>For slots, which a client can choose by the order of its creates.</summary>
    public int GetHashCode(int obj) => GetHashCode(MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in obj)));
}
