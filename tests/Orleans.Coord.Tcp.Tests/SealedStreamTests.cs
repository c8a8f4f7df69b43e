using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Records that nobody can change.</summary>
public sealed class SealedStreamTests
{
    private static readonly byte[] _one = [.. Enumerable.Repeat((byte)1, 32)];
    private static readonly byte[] _two = [.. Enumerable.Repeat((byte)2, 32)];

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(SealedStream.MaxTextBytes)]
    [InlineData(SealedStream.MaxTextBytes + 1)]
    [InlineData(700_000)]
    public async Task What_is_written_is_read(int bytes)
    {
        byte[] text = Random(bytes);
        byte[] wire = await SealAsync(text, text[..1]);
        var reader = new SealedStream(new SlowStream(wire, 1000), _one, _two);
        byte[] read = new byte[bytes + 1];
        await reader.ReadExactlyAsync(read);
        Assert.Equal([.. text, text[0]], read);
        Assert.Equal(0, await reader.ReadAsync(new byte[1]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(9000)]
    public async Task The_records_are_those_of_older_members_and_a_wrong_tag_is_noticed(int bytes)
    {
        const int Before = 16;
        byte[] text = Random(bytes);
        byte[] last = new byte[bytes + SealedStream.OverheadBytes];
        BinaryPrimitives.WriteInt32BigEndian(last, bytes);
        using var cipher = new AesGcm(_one, 16);
        cipher.Encrypt([.. new byte[11], Before], text, last.AsSpan(4..^16), last.AsSpan(^16), last.AsSpan(..4));
        byte[] wire = await SealAsync([.. Enumerable.Repeat(new byte[1], Before), text]);
        Assert.Equal(last, wire[^last.Length..]);

        byte[] read = new byte[Before + bytes];
        await ReadAsync();
        Assert.Equal(text, read[Before..]);
        wire[^1] ^= 1;
        await Assert.ThrowsAsync<InvalidDataException>(ReadAsync);

        Task ReadAsync() => new SealedStream(new MemoryStream(wire), _one, _two).ReadExactlyAsync(read).AsTask();
    }

    [Fact]
    public async Task Every_changed_bit_is_noticed()
    {
        byte[] wire = await SealAsync(Random(40), Random(9));
        for (int bit = 0; bit < wire.Length * 8; bit++)
        {
            byte[] changed = [.. wire];
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            var reader = new SealedStream(new MemoryStream(changed), _one, _two);
            byte[] read = new byte[49];

            // A longer length reads to the end of the stream, and nothing comes of it either.
            await Assert.ThrowsAnyAsync<IOException>(async () =>
            {
                try
                {
                    await reader.ReadExactlyAsync(read);
                }
                catch (InvalidDataException e)
                {
                    throw new IOException(e.Message);
                }
            });
        }
    }

    [Fact]
    public async Task Records_cannot_be_left_out_repeated_or_swapped()
    {
        byte[] wire = await SealAsync([1], [2], [3]);
        int size = wire.Length / 3;
        byte[] first = wire[..size];
        byte[] second = wire[size..(2 * size)];
        foreach (byte[] bad in (byte[][])[[.. second], [.. first, .. first], [.. second, .. first]])
        {
            var reader = new SealedStream(new MemoryStream(bad), _one, _two);
            await Assert.ThrowsAsync<InvalidDataException>(async () => await reader.ReadExactlyAsync(new byte[2]));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(SealedStream.MaxTextBytes + 1)]
    [InlineData(int.MaxValue)]
    public async Task A_length_that_no_record_has_is_refused_at_once(int length)
    {
        byte[] header = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(header, length);
        var reader = new SealedStream(new MemoryStream(header), _one, _two);
        await Assert.ThrowsAsync<InvalidDataException>(async () => await reader.ReadExactlyAsync(new byte[1]));
    }

    [Fact]
    public async Task Its_own_direction_is_not_the_other_one()
    {
        byte[] wire = await SealAsync([1]);
        var reader = new SealedStream(new MemoryStream(wire), _two, _one);
        await Assert.ThrowsAsync<InvalidDataException>(async () => await reader.ReadExactlyAsync(new byte[1]));
    }

    private static byte[] Random(int bytes)
    {
        byte[] text = new byte[bytes];
        new Random(bytes).NextBytes(text);
        return text;
    }

    private static async Task<byte[]> SealAsync(params byte[][] texts)
    {
        var wire = new MemoryStream();
        var writer = new SealedStream(wire, _two, _one);
        foreach (byte[] text in texts)
        {
            await writer.WriteAsync(text);
        }

        return wire.ToArray();
    }

    /// <summary>Gives at most so many bytes at a time.</summary>
    private sealed class SlowStream(byte[] bytes, int most) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, most)], cancellationToken);
    }
}
