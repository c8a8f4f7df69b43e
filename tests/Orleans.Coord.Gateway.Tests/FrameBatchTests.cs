using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway.Tests;

public sealed class FrameBatchTests
{
    private readonly BufferPools _pools = new();
    private readonly InputBuffer _input = new(16);

    [Fact]
    public void A_batch_takes_the_whole_frames_and_leaves_the_rest()
    {
        byte[] bytes = [.. Wire.Request(1, bodyBytes: 10), .. Wire.Request(2, OpCode.SetData), .. Wire.Length(50)];
        FrameBatch batch = Load(bytes);

        FrameScan scan = FrameDecoder.Scan(bytes, FrameDecoder.MinRequestBytes, 1000);
        Assert.Equal(new FrameScan(34, 2, 22, null), scan);
        Assert.Equal(bytes[..34], batch.Bytes.ToArray());
        Assert.Equal(2, Wire.Xid(batch.FrameAt(scan.LastFrame).ToArray()));
        Assert.Equal(bytes[34..], _input.Bytes.ToArray());
    }

    [Fact]
    public void A_batch_takes_no_more_frames_than_there_is_room_for()
    {
        FrameBatch batch = Load(Wire.Requests(10), room: 4);
        Assert.Equal(Wire.Requests(4), batch.Bytes.ToArray());
    }

    [Fact]
    public void A_recycled_batch_is_empty_and_used_again()
    {
        FrameBatch batch = Load(Wire.Request(1));
        batch.Recycle();
        Assert.True(batch.Bytes.IsEmpty);
        Assert.Same(batch, _pools.RentBatch());
        Assert.NotSame(batch, _pools.RentBatch());
    }

    [Fact]
    public void A_batch_that_was_not_posted_cannot_be_released() =>
        Assert.Throws<InvariantException>(Load(Wire.Request(1)).Release);

    private FrameBatch Load(byte[] bytes, int room = 100)
    {
        bytes.CopyTo(_input.Room(bytes.Length));
        _input.Add(bytes.Length);
        FrameBatch batch = _pools.RentBatch();
        batch.Load(_input, FrameDecoder.Scan(bytes, FrameDecoder.MinRequestBytes, 1000, room));
        return batch;
    }
}
