using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>Many ordinary clients do the same at once, and need more memory than there is.</summary>
public sealed class HerdTests
{
    private readonly SharedMemory<IOutputOwner> _shared = new(250_000);
    private readonly BufferPools _pools = new();

    [Fact]
    public async Task Slow_readers_of_the_same_data_get_their_own_replies_in_order()
    {
        await using GatewayFixture gateway =
            await GatewayFixture.StartAsync(new GatewayOptions { UnsentBytesOfAll = 40_000_000 });
        byte[] large = Wire.Request(0, bodyBytes: 6_000_000)[sizeof(int)..];
        List<TestClient> herd = [];
        for (byte xid = 1; xid <= 20; xid++)
        {
            herd.Add(await gateway.ConnectAsync(32_000));
            IClientConnection connection = gateway.Frontend.Connections.Last();
            large[3] = xid;
            byte[][] requests = [large[..10], large, large[..20]];
            gateway.Frontend.Turn(() => Array.ForEach(requests, one => gateway.Frontend.Reply(connection, one)));
            gateway.Frontend.Turn(() => gateway.Frontend.Reply(connection, large[..30]));
            gateway.Frontend.Turn(() => gateway.Frontend.Reply(connection, large[..20_000]));
        }

        for (int xid = 1; xid <= herd.Count; xid++)
        {
            using TestClient client = herd[xid - 1];
            foreach (int length in (int[])[10, large.Length, 20, 30, 20_000])
            {
                byte[] reply = Assert.IsType<byte[]>(await client.ReadFrameAsync());
                Assert.Equal(xid, Wire.Xid(reply));
                Assert.True(reply.AsSpan(16).SequenceEqual(large.AsSpan(8..length)));
            }
        }
    }

    [Theory]
    [InlineData(-1, true)]
    [InlineData(7, false)]
    public async Task Equal_events_free_their_memory_within_the_turn_and_replies_do_not(int xid, bool frees)
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync();
        using TestClient first = await gateway.ConnectAsync(), second = await gateway.ConnectAsync();
        IClientConnection[] both = [.. gateway.Frontend.Connections];
        byte[] frame = Wire.Request(xid, bodyBytes: 50_000);
        gateway.Frontend.Turn(() =>
        {
            Array.ForEach(both, connection => connection.Output.WriteRaw(frame));
            Array.ForEach(both, static connection => connection.FlushAfterTurn());
            Assert.Equal((false, frees), (both[0].TryShareOutput(), both[1].TryShareOutput()));
            Assert.Equal(frees, both[1].Output.Capacity < 1_000);
        });
        Assert.Equal(frame[sizeof(int)..], await second.ReadFrameAsync());
    }

    [Fact]
    public void Outputs_that_differ_in_one_byte_share_nothing()
    {
        var common = new CommonOutputs(_shared, _pools);
        common.Join(Output(middle: 1), ..);
        Assert.Equal(Output(middle: 2).Written, common.Join(Output(middle: 2), ..).Bytes.Span);
        Assert.Equal(200_000, _shared.Bytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_copy_counts_until_its_last_reader_leaves_and_is_not_reused_during_a_send(bool isSending)
    {
        var common = new CommonOutputs(_shared, _pools);
        CommonOutputs.Copy copy = common.Join(Output(), ..);
        Assert.Same(copy, common.Join(Output(), ..));
        common.Leave(copy, isSending);
        Assert.Equal(100_000, _shared.Bytes);
        common.Leave(copy, isSending: false);
        Assert.Equal(0, _shared.Bytes);
        Assert.Equal(!isSending, _pools.RentWriter() == copy.Buffer);
    }

    [Fact]
    public void Readers_of_one_copy_go_in_the_order_in_which_they_came()
    {
        var shared = new SharedMemory<string>(150_000);
        shared.Add(100_000);
        shared.Change("old", 0, 100_000, common: 100_000);
        shared.Change("alone", 0, 100_000);
        shared.Change("new", 0, 100_000, common: 100_000);

        Assert.True(shared.TryEvict(out string? first));
        shared.Change("old", 100_000, 0, common: -100_000);
        Assert.True(shared.TryEvict(out string? second));
        shared.Change("alone", 100_000, 0);
        Assert.Equal(("old", "alone", false), (first, second, shared.TryEvict(out _)));
    }

    [Fact]
    public async Task Large_requests_that_arrive_together_take_turns()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { LargeRequestBytes = 64 * 1024, MaxLargeRequestsBytes = 2_000_000 });
        gateway.Server.Intake.Arrivals.Delay = static _ => Task.Delay(Timeout.Infinite);
        TestClient[] herd = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => gateway.ConnectAsync()));
        byte[] request = Wire.Request(1, bodyBytes: 200_000);
        await Task.WhenAll(herd.Select(async client =>
        {
            await client.SendAsync(request.AsMemory(..^1));
            await Task.Delay(200);
            Assert.Equal(1, Wire.Xid(await client.RequestAsync(request[^1..])));
            client.Dispose();
        }));
    }

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(10, false, true)]
    [InlineData(20, false, false)]
    [InlineData(0, true, false)]
    public void The_line_opens_if_its_senders_are_slow(int bytesPerTick, bool isHeldUp, bool passes)
    {
        var line = new ArrivalLine(roomBytes: 800, static () => { });
        int ticks = 0;
        line.Delay = _ =>
        {
            line.NoteArrived(bytesPerTick);
            return ++ticks < 20 ? Task.CompletedTask : Task.Delay(Timeout.Infinite);
        };
        var readers = new ReadLine();
        using RoomLine.Place first = line.Join(readers.NewReader(""), 1000);
        using ArrivalLine.HeldUp heldUp = new(isHeldUp ? line : null);
        using RoomLine.Place second = line.Join(readers.NewReader(""), 1000);
        Assert.Equal(passes, second.Turn.Task.IsCompleted);
    }

    [Fact]
    public async Task A_line_that_opens_lets_another_address_pass_the_crowd()
    {
        var first = new TaskCompletionSource();
        var line = new ArrivalLine(roomBytes: 1 << 20, static () => { });
        var readers = new ReadLine();
        int ticks = 0;
        line.Delay = _ => ++ticks <= 5 ? first.Task : Task.Delay(Timeout.Infinite);
        RoomLine.Place[] crowd = [.. Enumerable.Range(0, 50).Select(_ => line.Join(readers.NewReader(""), 1 << 20))];
        using RoomLine.Place other = line.Join(readers.NewReader("other"), 1 << 20);
        first.SetResult();
        await Eventually.TrueAsync(() => Volatile.Read(ref ticks) > 5, "the line to begin to open");
        Assert.Equal((true, 4), (other.Turn.Task.IsCompleted, crowd.Count(static one => one.Turn.Task.IsCompleted)));
    }

    [Fact]
    public void Slow_senders_have_no_places_in_the_next_line()
    {
        var intake = new SharedIntake(0, 0, maxLargeBytes: 2000);
        ArrivalLine old = intake.Arrivals;
        old.Delay = static _ => Task.CompletedTask;
        using RoomLine.Place first = old.Join(intake.Line.NewReader(""), 1000);
        using RoomLine.Place second = old.Join(intake.Line.NewReader(""), 1000);

        Assert.NotSame(old, intake.Arrivals);
        using RoomLine.Place third = intake.Arrivals.Join(intake.Line.NewReader(""), 1000);
        Assert.True(third.Turn.Task.IsCompleted);
    }

    [Fact]
    public async Task Each_client_gets_less_in_a_turn_while_much_output_is_unread()
    {
        await using GatewayFixture gateway =
            await GatewayFixture.StartAsync(new GatewayOptions { UnsentBytesOfAll = 24_000_000 });
        using TestClient slow = await gateway.ConnectAsync(32_000), other = await gateway.ConnectAsync();
        IClientConnection[] both = [.. gateway.Frontend.Connections];
        gateway.Frontend.Turn(() => gateway.Frontend.Reply(both[0], new byte[16_000_000]));
        Assert.Equal(3_000_000, both[1].TurnBytes);
        Assert.NotNull(await slow.ReadFrameAsync());
        await Eventually.TrueAsync(() => both[1].TurnBytes == int.MaxValue, "the limit to end");
    }

    private static JuteWriter Output(int middle = 0)
    {
        var output = new JuteWriter(100_000);
        output.Reserve(output.Capacity);
        output.PatchInt(output.Length / 2, middle);
        return output;
    }
}
