using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Gateway.Tests;

public sealed class InputBufferTests
{
    private const int OwnBytes = 256;

    private InputBuffer _input = new(OwnBytes);

    [Theory]
    [InlineData(10)]
    [InlineData(600)]
    [InlineData(200_000)]
    [InlineData(200_000, true)]
    public void Bytes_leave_in_their_order_and_take_at_most_twice_their_size(int step, bool savesMemory = false)
    {
        _input = new(OwnBytes) { SavesMemory = savesMemory };
        var random = new Random(step);
        byte[] all = new byte[step * 200];
        random.NextBytes(all);
        for (int added = 0, taken = 0; added < all.Length - step;)
        {
            int more = random.Next(step);
            Add(all.AsSpan(added, more));
            added += more;

            int count = random.Next(added - taken + 1);
            byte[] first = _input.Take(count);
            Assert.True(first.AsSpan(0, count).SequenceEqual(all.AsSpan(taken, count)));
            Array.Clear(first);
            _input.PoolOf(first.Length).Return(first);
            taken += count;

            _input.Shrink();
            Assert.True(_input.Bytes.SequenceEqual(all.AsSpan(taken..added)));
            Assert.InRange(Buffer().Length, OwnBytes, Math.Max(OwnBytes, 2 * _input.Length));
        }
    }

    [Fact]
    public void A_large_request_is_not_copied_and_leaves_no_buffer_behind()
    {
        byte[] own = Buffer();
        Add([.. new byte[900_000], 1, 2, 3]);

        Assert.Same(Buffer(), _input.Take(900_000));
        Assert.Equal([1, 2, 3], _input.Bytes.ToArray());
        Assert.Same(own, Buffer());
    }

    [Theory]
    [InlineData(66_000)]
    [InlineData(140_000)]
    [InlineData(530_000)]
    public void With_little_memory_a_large_request_takes_at_most_a_quarter_more_than_its_size(int size)
    {
        _input = new(OwnBytes) { SavesMemory = true };
        byte[] frame = new byte[size];
        BinaryPrimitives.WriteInt32BigEndian(frame, size - sizeof(int));
        Add(frame);
        Assert.InRange(_input.Take(size).Length, size, size + (size / 4));
    }

    private byte[] Buffer()
    {
        Assert.True(MemoryMarshal.TryGetArray<byte>(_input.Room(), out ArraySegment<byte> room));
        return room.Array!;
    }

    private void Add(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            Span<byte> room = _input.Room().Span;
            int count = Math.Min(room.Length, bytes.Length);
            bytes[..count].CopyTo(room);
            _input.Add(count);
            bytes = bytes[count..];
        }
    }
}
