using System.Text;

namespace Orleans.Coord.Primitives.Tests;

public sealed class Crc32CTests
{
    // From RFC 3720, section B.4, and the usual check value.
    [Theory]
    [InlineData("00", 32, 0x8A9136AAu)]
    [InlineData("FF", 32, 0x62A8AB43u)]
    [InlineData("313233343536373839", 1, 0xE3069283u)]
    [InlineData("", 1, 0u)]
    public void Checksums_are_those_of_the_standard(string hex, int times, uint expected)
    {
        byte[] bytes = [.. Enumerable.Repeat(Convert.FromHexString(hex), times).SelectMany(one => one)];
        Assert.Equal(expected, Crc32C.Compute(0, bytes));
    }

    [Fact]
    public void A_checksum_continues_wherever_the_bytes_are_divided()
    {
        byte[] bytes = Encoding.ASCII.GetBytes("the quick brown fox jumps over the lazy dog");
        uint whole = Crc32C.Compute(0, bytes);
        Assert.All(
            Enumerable.Range(0, bytes.Length + 1),
            at => Assert.Equal(whole, Crc32C.Compute(Crc32C.Compute(0, bytes.AsSpan(..at)), bytes.AsSpan(at..))));
    }

    // A faster way to compute it must not change the checksums of existing files, whatever their length.
    [Theory]
    [InlineData(0u)]
    [InlineData(0xDEADBEEFu)]
    public void Every_length_gives_the_checksum_that_the_polynomial_defines(uint seed)
    {
        const uint Polynomial = 0x82F63B78;
        var random = new SplitMix64(seed);
        byte[] bytes = [.. Enumerable.Range(0, 5000).Select(_ => (byte)random.Next())];
        uint crc = ~seed;
        for (int length = 1; length <= bytes.Length; length++)
        {
            crc ^= bytes[length - 1];
            for (int bit = 0; bit < 8; bit++)
            {
                crc = (crc >> 1) ^ ((crc & 1) * Polynomial);
            }

            Assert.Equal(~crc, Crc32C.Compute(seed, bytes.AsSpan(0, length)));
        }
    }
}
