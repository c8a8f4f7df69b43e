using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The small parts, one by one.</summary>
public sealed class PartsTests
{
    private static readonly IPEndPoint _client = new(IPAddress.Loopback, 1234);

    [Fact]
    public void A_buffer_that_finds_no_memory_is_tried_again_after_a_full_collection()
    {
        List<int> collections = [];
        var buffers = new LargeBuffers
        {
            Allocate = size =>
            {
                collections.Add(GC.CollectionCount(GC.MaxGeneration));
                return collections.Count == 1 ? throw new InsufficientMemoryException() : new byte[size];
            },
        };
        Assert.Equal(1 << 20, buffers.Rent(1 << 20).Length);
        Assert.True(collections[1] > collections[0]);
    }

    [Fact]
    public void A_writer_that_was_huge_gives_its_buffer_back()
    {
        var pools = new BufferPools();
        JuteWriter huge = pools.RentWriter();
        huge.WriteRaw(new byte[1_000_000]);
        pools.Return(huge);
        Assert.Same(huge, pools.RentWriter());
        Assert.Equal(0, huge.Length);
        Assert.InRange(huge.Capacity, 1, 10_000);
    }

    [Fact]
    public void A_large_buffer_is_used_again_by_whoever_needs_one()
    {
        var buffers = new LargeBuffers();
        var writers = new[] { new JuteWriter { LargeBuffers = buffers }, new JuteWriter { LargeBuffers = buffers } };
        byte[] held = buffers.Rent(1_000_000);
        buffers.Return(held);
        var written = new List<byte>();
        for (int round = 0; round < 4; round++)
        {
            JuteWriter writer = writers[round % 2];
            written.Clear();
            for (int i = 0; writer.Length < 900_000; i += 7)
            {
                byte[] some = [.. Enumerable.Range(i, 5_000).Select(at => (byte)at)];
                writer.WriteRaw(some);
                written.AddRange(some);
            }

            Assert.Equal(written, writer.Written.ToArray());
            Assert.True(writer.Written.Overlaps(held));
            writer.Clear(100);
        }
    }

    [Fact]
    public void The_large_buffers_of_a_hundred_clients_are_all_used_again()
    {
        var buffers = new LargeBuffers();
        byte[][] held = [.. Enumerable.Range(0, 100).Select(_ => buffers.Rent(100_000))];
        Array.ForEach(held, buffer => buffers.Return(buffer));
        Assert.All(held.Reverse(), buffer => Assert.Same(buffer, buffers.Rent(100_000)));
    }

    [Fact]
    public void The_writers_of_a_crowd_are_all_used_again()
    {
        var pools = new BufferPools();
        JuteWriter[] used = [.. Enumerable.Range(0, 5_000).Select(_ => pools.RentWriter())];
        Array.ForEach(used, pools.Return);
        Assert.Empty(used.Select(_ => pools.RentWriter()).Except(used));
    }

    [Fact]
    public void Spare_writers_keep_a_few_megabytes_in_all()
    {
        var pools = new BufferPools();
        JuteWriter[] used = [.. Enumerable.Range(0, 250).Select(_ => pools.RentWriter())];
        Array.ForEach(used, static writer => writer.Reserve(128 << 10));
        Array.ForEach(used, pools.Return);
        Assert.InRange(used.Sum(_ => pools.RentWriter().Capacity), 4 << 20, 9 << 20);
    }

    [Fact]
    public async Task All_outputs_of_a_turn_are_sent_however_many_there_are()
    {
        const int Many = 1_000;
        var outputs = new TurnOutputs();
        using var sent = new CountdownEvent(2 * Many);
        for (int turn = 0; turn < 2; turn++)
        {
            for (int i = 0; i < Many; i++)
            {
                outputs.Add(new CountedOutput(sent));
            }

            outputs.Flush(outputs.EndTurn());
        }

        await Task.Run(sent.Wait);
    }

    [Fact]
    public void The_table_counts_by_address()
    {
        var table = new ConnectionTable(maxConnections: 3, maxPerAddress: 2);
        IPAddress one = IPAddress.Parse("10.0.0.1");
        IPAddress other = IPAddress.Parse("10.0.0.2");
        Admission first = Admit(table, one);
        Admit(table, one);
        Assert.Null(table.TryAdmit(one, () => { }, out string why));
        Assert.Contains("from one address", why);
        Admit(table, other);
        Assert.Null(table.TryAdmit(other, () => { }, out why));
        Assert.Contains("limit of 3", why);
        table.Leave(first);
        Admit(table, one);
        Assert.Equal(3, table.Count);
    }

    [Fact]
    public void Who_is_silent_for_longest_makes_room()
    {
        var table = new ConnectionTable(maxConnections: 3, maxPerAddress: 2);
        IPAddress one = IPAddress.Parse("10.0.0.1");
        var aborted = new List<string>();
        Admission a = table.TryAdmit(one, () => aborted.Add("a"), out _)!;
        Admission b = table.TryAdmit(one, () => aborted.Add("b"), out _)!;
        table.Spoke(a);
        Admission c = table.TryAdmit(one, () => aborted.Add("c"), out _)!;
        Assert.Equal(["b"], aborted);

        // Of another address, for which only the limit of all counts.
        Admit(table, IPAddress.Parse("10.0.0.2"));
        Admit(table, IPAddress.Parse("10.0.0.3"));
        Assert.Equal(["b", "c"], aborted);
        Assert.Equal((3, 2), (table.Count, table.Evicted));
        table.Leave(b);
        table.Leave(c);
        table.Leave(a);
        Assert.Equal(2, table.Count);
    }

    [Fact]
    public void Two_addresses_leave_the_last_connections_to_others()
    {
        var table = new ConnectionTable(maxConnections: 640, maxPerAddress: 320);
        string refusal = "";
        for (int i = 0; table.TryAdmit(new IPAddress(1 + (i % 2)), static () => { }, out refusal) is { } place; i++)
        {
            table.Spoke(place);
        }

        Assert.Equal(630, table.Count);
        Assert.Contains("its address has many", refusal, StringComparison.Ordinal);
        Assert.NotNull(table.TryAdmit(new IPAddress(3), static () => Assert.Fail("replaced"), out _));
        Assert.Null(table.TryAdmit(new IPAddress(1), static () => { }, out _));
    }

    [Theory]
    [InlineData(20_000, 1_048_576, 100, 20_000)]
    [InlineData(0, 1_048_576, 100, 1_031_770)]
    [InlineData(20_000, 1024, 100, 586)]
    [InlineData(20_000, 512, 100, 206)]
    [InlineData(20_000, 200, 150, 8)]
    [InlineData(20_000, -1, -1, 20_000)]
    public void Connections_leave_descriptors_for_all_else(int wanted, long limit, long open, int expected) =>
        Assert.Equal(expected, DescriptorLimits.MaxConnections(wanted, limit, open));

    private static Admission Admit(ConnectionTable table, IPAddress address)
    {
        Admission? admission = table.TryAdmit(address, () => { }, out string refusal);
        Assert.True(admission is not null, refusal);
        // From now on it makes no room for others.
        table.Spoke(admission);
        return admission;
    }

    [Fact]
    public void Latencies_are_summed_up()
    {
        var meter = new LatencyMeter();
        Assert.Equal((0, 0.0, 0), (meter.MinMs, meter.AverageMs, meter.MaxMs));
        long ms = System.Diagnostics.Stopwatch.Frequency / 1000;
        meter.Add(4 * ms, 1);
        meter.Add(1 * ms, 3);
        Assert.Equal((1, 1.75, 4, 1), (meter.MinMs, meter.AverageMs, meter.MaxMs, meter.LastMs));
        meter.Reset();
        Assert.Equal((0, 0.0, 0), (meter.MinMs, meter.AverageMs, meter.MaxMs));
    }

    [Fact]
    public void A_connection_s_figures_come_off_the_wire()
    {
        var figures = new ConnectionStatistics();
        var welcome = new JuteWriter();
        welcome.WriteInt(36);
        welcome.WriteInt(0);
        welcome.WriteInt(6000);
        welcome.WriteLong(0x77);
        welcome.WriteBuffer(new byte[16]);
        int reply = welcome.Length;
        welcome.WriteInt(16);
        welcome.WriteInt(1);
        welcome.WriteLong(0x99);
        welcome.WriteInt(0);

        figures.NoteSent(2, welcome.Written, reply);
        Assert.Equal((6000, 0x77L, 2L), (figures.TimeoutMs, figures.SessionId, figures.Sent));
        Assert.Equal(-1, figures.LastZxid);
        figures.NoteSent(1, welcome.Written[reply..], 0);
        Assert.Equal(0x99, figures.LastZxid);
    }

    [Fact]
    public void An_event_does_not_count_as_the_last_reply()
    {
        var figures = new ConnectionStatistics();
        figures.NoteSent(1, new byte[40], 0);
        var notification = new JuteWriter();
        notification.WriteInt(16);
        notification.WriteInt(-1);
        notification.WriteLong(0x99);
        notification.WriteInt(0);
        figures.NoteSent(1, notification.Written, 0);
        Assert.Equal(-1, figures.LastZxid);
    }

    [Fact]
    public void A_ping_does_not_hide_the_last_request_s_number()
    {
        var figures = new ConnectionStatistics();
        figures.NoteReceived(2, Wire.Request(9, OpCode.Exists).AsSpan(4));
        figures.NoteReceived(1, Wire.Request(-2, OpCode.Ping).AsSpan(4));
        Assert.Equal((3L, 9, OpCode.Ping), (figures.Received, figures.LastXid, figures.LastOperation));
    }

    [Fact]
    public void Values_look_like_java_s()
    {
        Assert.Equal("5.5", JavaText.Number(5.5));
        Assert.Equal("0.0", JavaText.Number(0));
        Assert.Equal("1.4286", JavaText.Number(10 / 7.0));
        Assert.Equal("0xffffffffffffffff", JavaText.Hex(-1));
        Assert.Equal("/127.0.0.1:1234", JavaText.Address(_client));
        Assert.Equal(
            "Wed Jan 07 04:05:06 UTC 2026",
            JavaText.Date(new DateTimeOffset(2026, 1, 7, 5, 5, 6, TimeSpan.FromHours(1))));
    }

    [Fact]
    public void Every_operation_has_a_name()
    {
        foreach (OpCode operation in Enum.GetValues<OpCode>())
        {
            bool named = operation is not (OpCode.Error or OpCode.Notification or OpCode.Auth or OpCode.Sasl);
            Assert.Equal(named, Operation.Of(operation).Name != "NA");
        }
    }

    [Fact]
    public void The_version_is_one_that_monitoring_can_parse()
    {
        Assert.Matches(
            @"^3\.9\.3-orleans\.coord\.\d+\.\d+\.\d+, built on \d{4}-\d\d-\d\d \d\d:\d\d UTC$", ServerVersion.Text);
    }

    [Fact]
    public void Turn_outputs_end_and_flush_each_output()
    {
        var outputs = new TurnOutputs();
        Assert.Null(outputs.EndTurn());
        var first = new CountingOutput();
        outputs.Add(first);
        List<ITurnOutput>? written = outputs.EndTurn();
        Assert.Equal((1, 0), (first.Ended, first.Flushed));

        // The next turn ends before this one is flushed.
        var second = new CountingOutput();
        outputs.Add(second);
        List<ITurnOutput>? writtenNext = outputs.EndTurn();
        outputs.Flush(writtenNext);
        outputs.Flush(written);
        outputs.Flush(null);
        Assert.Equal((1, 1), (first.Ended, first.Flushed));
        Assert.Equal((1, 1), (second.Ended, second.Flushed));
        Assert.Null(outputs.EndTurn());
    }

    private sealed class CountingOutput : ITurnOutput
    {
        public int Ended { get; private set; }

        public int Flushed { get; private set; }

        public void EndTurn() => Ended++;

        public void Flush() => Flushed++;
    }

    private sealed class CountedOutput(CountdownEvent sent) : ITurnOutput
    {
        private bool _ended;

        public void EndTurn() => _ended = true;

        public void Flush()
        {
            Assert.True(_ended);
            sent.Signal();
        }
    }
}
