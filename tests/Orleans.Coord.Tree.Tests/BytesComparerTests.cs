using System.Buffers.Binary;
using System.Numerics;

namespace Orleans.Coord.Tree.Tests;

/// <summary>No choice of paths and lists makes a dictionary slow.</summary>
public sealed class BytesComparerTests
{
    private const int Many = 10_000;
    private const ulong Seed = 0x5EED_0000_0000_0001;
    private const ulong K0 = 0x9C1A_6E0F_27D4_53B9;
    private const ulong K1 = 0xD6E8_FEB8_6659_FD93;
    private const ulong K2 = 0xA076_3D65_1C9B_42EF;

    [Fact]
    public void Bytes_that_collide_in_the_public_hash_do_not_collide_in_dictionaries()
    {
        byte[][] chosen = [.. Enumerable.Range(0, Many).Select(Colliding)];
        Assert.Single(chosen.Select(bytes => TreeHash.Bytes(bytes, Seed)).Distinct());
        AssertSpread(chosen.Select(BytesComparer.Instance.GetHashCode));
        AssertSpread(chosen.Select(bytes => BytesComparer.Instance.GetHashCode([.. bytes, 1])));
    }

    [Fact]
    public void Hashes_that_look_alike_do_not_collide_in_dictionaries()
    {
        ulong[] chosen = [.. Enumerable.Range(0, Many).Select(i => ((ulong)i << 32) | (uint)i)];
        Assert.Single(chosen.Select(hash => hash.GetHashCode()).Distinct());
        AssertSpread(chosen.Select(BytesComparer.Instance.GetHashCode));
    }

    [Fact]
    public void Slots_that_differ_by_a_dictionarys_size_do_not_collide_in_it()
    {
        const int Size = 1_931;
        var places = Enumerable.Range(0, Size).Select(i => (uint)BytesComparer.Instance.GetHashCode(i * Size) % Size);
        Assert.InRange(places.Distinct().Count(), Size / 2, Size);
    }

    [Fact]
    public void Strings_of_odd_length_are_told_apart_by_their_last_byte()
    {
        var hashes = Enumerable.Range(0, 256).Select(i => BytesComparer.Instance.GetHashCode([1, 2, (byte)i]));
        Assert.Equal(256, hashes.Distinct().Count());
    }

    // Of 10,000 random numbers of 32 bits hardly two are the same.
    private static void AssertSpread(IEnumerable<int> hashes) =>
        Assert.InRange(hashes.Distinct().Count(), Many - 10, Many);

    // Two blocks of 16 bytes. With K1 in a block's second half the multiplication gives 0, and what is left of the step
    // can be undone: any first block has a second one that leads to the same hash.
    private static byte[] Colliding(int number)
    {
        const ulong Wanted = 42;
        ulong first = (ulong)number;
        ulong after = TreeHash.Step(Seed ^ K0, first, K1);
        ulong second = unchecked((Wanted ^ BitOperations.RotateLeft(after, 29)) - (K1 * K2));
        byte[] bytes = new byte[32];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, first);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), K1);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), second);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(24), K1);
        return bytes;
    }
}
