using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The way out of one connection, over a pair of sockets and without a gateway.</summary>
public sealed class OutputChannelTests : IDisposable
{
    private const int Pause = 1000;

    private readonly Socket _near;
    private readonly Socket _far;
    private readonly Owner _owner = new();
    private readonly BufferPools _pools = new();
    private readonly ClientBudgets _budgets = new(0, 0);
    private readonly ClientAccount _account;
    private readonly OutputChannel _channel;

    public OutputChannelTests()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        _far = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _far.Connect(listener.LocalEndPoint!);
        _near = listener.Accept();
        _near.SendBufferSize = 8 * 1024;
        _account = _budgets.Open(_owner, new(RequestBytes: 1000, Requests: 10, Pause / 2, FreeBytes: 0));
        _channel = new(_owner, new SocketWire(new(_near)), _pools, _account);
    }

    public void Dispose()
    {
        _near.Dispose();
        _far.Dispose();
    }

    [Theory]
    [InlineData(true, -1, -1)]
    [InlineData(false, -1, 7, -1)]
    [InlineData(false, -1, -2)]
    public void A_reply_among_events_is_found(bool hasOnlyEvents, params int[] xids)
    {
        foreach (int xid in xids)
        {
            _channel.Turn.WriteInt(sizeof(int));
            _channel.Turn.WriteInt(xid);
        }

        Assert.Equal(hasOnlyEvents, OutputChannel.AreEvents(_channel.TurnBytes));
    }

    [Fact]
    public async Task A_socket_does_not_keep_the_last_reply_that_it_had_to_wait_for()
    {
        const int Bytes = 1 << 20;
        _near.Blocking = true;
        (Task sending, WeakReference reply) = Send(new SocketWire(new(_near)));
        await ReceiveAsync(Bytes);
        await sending.Soon();
        await Eventually.TrueAsync(
            () =>
            {
                GC.Collect();
                return !reply.IsAlive;
            },
            "the reply to be collected");

        static (Task, WeakReference) Send(SocketWire wire)
        {
            byte[] bytes = new byte[Bytes];
            return (wire.SendAsync(bytes).AsTask(), new WeakReference(bytes));
        }
    }

    [Fact]
    public void Nothing_is_sent_before_the_flush()
    {
        Write(100, 1);
        _channel.EndTurn(last: false);
        Assert.Equal(100, _budgets.Replies.Bytes);
        Assert.Equal(0, _far.Available);
        Assert.Equal(0, _owner.Writes);
    }

    [Fact]
    public async Task Turns_that_end_before_a_flush_leave_together_and_in_order()
    {
        Write(100, 1);
        _channel.EndTurn(last: false);
        Write(50, 2);
        _channel.EndTurn(last: false);
        Assert.Equal(150, _budgets.Replies.Bytes);
        _channel.Flush();

        byte[] received = await ReceiveAsync(150);
        Assert.Equal([.. Enumerable.Repeat((byte)1, 100), .. Enumerable.Repeat((byte)2, 50)], received);
        Assert.Equal(1, _owner.Writes);
        _channel.EndTurn(last: false);
        Assert.Equal(0, _budgets.Replies.Bytes);
    }

    [Fact]
    public async Task A_flush_with_nothing_pending_does_nothing()
    {
        _channel.Flush();
        Write(10, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        _channel.Flush();
        await ReceiveAsync(10);
        Assert.Equal(1, _owner.Writes);
        Assert.Equal(0, _owner.Finished);
    }

    [Fact]
    public async Task What_comes_during_a_send_follows_it()
    {
        const int large = 8_000_000;
        Write(large, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        for (byte turn = 2; turn < 10; turn++)
        {
            Write(10, turn);
            _channel.EndTurn(last: false);
            Assert.True(_budgets.Replies.Bytes >= large, "the far side has read nothing yet");
            _channel.Flush();
        }

        Assert.Equal(0, _owner.Writes);
        byte[] received = await ReceiveAsync(large + 80);
        Assert.All(Enumerable.Range(2, 8), turn => Assert.Equal(turn, received[large + ((turn - 2) * 10)]));
        await Eventually.TrueAsync(() => _owner.Writes == (large >> 22) + 2, "the small turns left in one write");
    }

    [Fact]
    public async Task Much_unread_output_is_not_copied_again_and_leaves_in_order()
    {
        var expected = new List<byte>();
        long allocated = 0;
        for (byte turn = 0; turn < 100; turn++)
        {
            int bytes = turn % 3 == 0 ? 10 : 200_000;
            Write(bytes, turn);
            expected.AddRange(Enumerable.Repeat(turn, bytes));
            long before = GC.GetAllocatedBytesForCurrentThread();
            _channel.EndTurn(last: turn == 99);
            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        _channel.Flush();
        byte[] received = await ReceiveAsync(expected.Count);
        Assert.True(expected.SequenceEqual(received));
        await Eventually.TrueAsync(() => _owner.Finished == 1, "the last byte");
        Assert.InRange(allocated, 0, 1 << 20);
        Assert.InRange(_owner.Writes, 60, 100);
    }

    [Fact]
    public async Task Whoever_saw_it_full_hears_that_it_is_drained()
    {
        Write(8_000_000, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        Assert.True(_account.IsOutputFull);
        Assert.Equal(0, _owner.DrainedTimes);
        await ReceiveAsync(8_000_000);
        await Eventually.TrueAsync(() => _owner.DrainedTimes == 1, "it is told once");
        Assert.False(_account.IsOutputFull);
        Assert.Equal(0, _budgets.Replies.Bytes);
    }

    [Fact]
    public async Task Short_replies_in_large_buffers_count_with_their_buffers_while_the_client_does_not_read()
    {
        const int Reply = 2_000_000;
        const int Buffer = 16 << 20;
        foreach (int length in (int[])[Reply, 20])
        {
            Write(Buffer, 1);
            _channel.Turn.Truncate(length);
            _channel.EndTurn(last: false);
            _channel.Flush();
        }

        Assert.Equal(Buffer, _budgets.Replies.Bytes);
        await ReceiveAsync(Reply + 20);
        await Eventually.TrueAsync(() => _budgets.Replies.Bytes == 0, "all is given back");
    }

    [Fact]
    public async Task A_channel_lets_go_of_its_unread_buffer_when_the_client_hangs_up()
    {
        Write(8_000_000, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        Assert.True(_account.IsSendBlocked);
        _far.Close(timeout: 0);
        await Eventually.TrueAsync(() => _budgets.Replies.Bytes == 0, "the buffer to be dropped");
    }

    [Fact]
    public void What_a_dead_channel_had_counts_no_more()
    {
        Write(100, 1);
        _channel.EndTurn(last: false);
        Assert.Equal(100, _budgets.Replies.Bytes);
        _channel.Kill();
        _channel.Kill();
        Assert.Equal(0, _budgets.Replies.Bytes);
    }

    [Fact]
    public async Task The_last_byte_is_told_once()
    {
        Write(100, 1);
        _channel.EndTurn(last: true);
        Assert.Equal(0, _owner.Finished);
        _channel.Flush();
        await ReceiveAsync(100);
        Assert.Equal(1, _owner.Finished);
    }

    [Fact]
    public void The_last_byte_of_nothing_is_told_too()
    {
        _channel.EndTurn(last: true);
        _channel.Flush();
        Assert.Equal(1, _owner.Finished);
    }

    [Fact]
    public async Task A_send_that_fails_is_told_and_ends_it()
    {
        _near.Dispose();
        Write(100, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        await Eventually.TrueAsync(() => _owner.Failures == 1, "the failure is told");

        Write(100, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        Assert.Equal(1, _owner.Failures);
    }

    [Fact]
    public async Task A_send_that_fails_halfway_is_told()
    {
        Write(8_000_000, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        _far.LingerState = new LingerOption(true, 0);
        _far.Close();
        await Eventually.TrueAsync(() => _owner.Failures == 1, "the failure is told");
        Assert.Equal(0, _owner.Finished);
    }

    [Theory]
    [InlineData(1, 30_000_000)]
    [InlineData(30, 1_000_000)]
    public async Task A_fast_reader_does_not_keep_the_thread_that_flushes(int turns, int bytes)
    {
        using var wire = new FastWire(_far);
        var channel = new OutputChannel(_owner, wire, _pools, _account);
        for (int turn = 1; turn <= turns; turn++)
        {
            channel.Turn.Reserve(bytes);
            channel.EndTurn(last: turn == turns);
        }

        new Thread(channel.Flush).Start();
        await Eventually.TrueAsync(() => _owner.Finished == 1, "all is sent");
        Assert.Equal(turns * bytes, wire.Sends.Sum(static send => send.Bytes));
        Assert.InRange(wire.Sends.Sum(static send => send.IsOnPool ? 0 : send.Bytes), 0, 4 << 20);
        Assert.InRange(wire.Sends.Max(static send => send.Bytes), 0, 4 << 20);
    }

    [Fact]
    public void A_dead_channel_takes_and_forgets()
    {
        Write(100, 1);
        _channel.EndTurn(last: false);
        _channel.Kill();
        _channel.Flush();
        for (int turn = 0; turn < 5; turn++)
        {
            Assert.Equal(0, _channel.Turn.Length);
            Write(100, 1);
            _channel.EndTurn(last: turn == 4);
            _channel.Flush();
        }

        Assert.Equal(0, _far.Available);
        Assert.Equal((0, 0, 0), (_owner.Writes, _owner.Finished, _owner.Failures));
    }

    [Fact]
    public void An_idle_channel_holds_no_buffer()
    {
        Write(100, 1);
        _channel.EndTurn(last: false);
        _channel.Flush();
        _ = _channel.Turn;
        _channel.EndTurn(last: false);
        Assert.True(_channel.TurnBytes.IsEmpty);
        Assert.NotSame(_pools.RentWriter(), _pools.RentWriter());
    }

    private void Write(int count, byte value)
    {
        byte[] bytes = new byte[count];
        bytes.AsSpan().Fill(value);
        _channel.Turn.WriteRaw(bytes);
    }

    private async Task<byte[]> ReceiveAsync(int count)
    {
        byte[] bytes = new byte[count];
        int position = 0;
        while (position < count)
        {
            int read = await _far.ReceiveAsync(bytes.AsMemory(position)).AsTask().WaitAsync(Eventually.Patience);
            Assert.NotEqual(0, read);
            position += read;
        }

        return bytes;
    }

    private sealed class FastWire(Socket socket) : NetworkWire(new(socket))
    {
        public List<(int Bytes, bool IsOnPool)> Sends { get; } = [];

        public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes)
        {
            Sends.Add((bytes.Length, Thread.CurrentThread.IsThreadPoolThread));
            return ValueTask.CompletedTask;
        }

        public override ValueTask<int> ReceiveAsync(Memory<byte> room) => throw new NotSupportedException();

        public override void EndSending() => throw new NotSupportedException();

        public override void Dispose() => Connection.Dispose();
    }

    private sealed class Owner : IOutputOwner, IAccountOwner
    {
        private int _writes;
        private int _finished;
        private int _failures;
        private int _drained;

        public int DrainedTimes => Volatile.Read(ref _drained);

        public int Writes => Volatile.Read(ref _writes);

        public int Finished => Volatile.Read(ref _finished);

        public int Failures => Volatile.Read(ref _failures);

        public void Sent() => Interlocked.Increment(ref _writes);

        public void Evict(string reason) => throw new NotSupportedException();

        public void Readable() => throw new NotSupportedException();

        public void Drained() => Interlocked.Increment(ref _drained);

        public void LastByteSent() => Interlocked.Increment(ref _finished);

        public void SendFailed(Exception exception) => Interlocked.Increment(ref _failures);
    }
}
