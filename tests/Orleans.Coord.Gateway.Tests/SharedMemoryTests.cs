using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>At a limit that all clients share, the cause goes, and not the client that comes last.</summary>
public sealed class SharedMemoryTests
{
    private readonly SharedMemory<string> _memory = new(1_000_000);

    [Fact]
    public void Nobody_goes_within_the_limit()
    {
        _memory.Change("a", 0, 500_000);
        Assert.False(_memory.IsHigh);
        _memory.Change("a", 500_000, 1_000_000);
        Assert.True(_memory.IsHigh);
        Assert.Null(Evicted());
    }

    [Fact]
    public void A_limit_of_zero_is_no_limit()
    {
        var memory = new SharedMemory<string>(0);
        memory.Change("a", 0, long.MaxValue);
        Assert.False(memory.IsHigh || memory.TryEvict(out _));
    }

    [Fact]
    public void The_oldest_holder_goes_unless_it_has_given_something_back()
    {
        for (int i = 0; i < 10; i++)
        {
            _memory.Change($"{i}", 0, 99_000);
        }

        _memory.Change("0", 99_000, 98_000);
        _memory.Change("1", 99_000, 100_000);
        _memory.Change("new", 0, 200_000);

        Assert.Equal("1", Evicted());
        _memory.Change("1", 100_000, 0);
        Assert.Equal("2", Evicted());
        _memory.Change("2", 99_000, 0);
        Assert.Null(Evicted());
    }

    [Fact]
    public void A_newcomer_goes_if_it_takes_nearly_everything()
    {
        _memory.Change("old", 0, 20_000);
        _memory.Change("new", 0, 990_000);
        Assert.Equal("new", Evicted());
    }

    [Fact]
    public void Many_small_holders_of_one_origin_go_before_a_larger_one_elsewhere()
    {
        var memory = new SharedMemory<string>(1_000_000, static client => client[0]);
        memory.Change("other", 0, 90_000);
        for (int i = 0; i < 31; i++)
        {
            memory.Change($"flood {i}", 0, 30_000);
        }

        Assert.True(memory.TryEvict(out string? evicted));
        Assert.Equal("flood 0", evicted);
    }

    [Fact]
    public void A_client_with_little_never_goes()
    {
        for (int i = 0; i < 200; i++)
        {
            _memory.Change($"{i}", 0, SharedMemory<string>.LittleBytes);
        }

        Assert.Null(Evicted());
    }

    [Fact]
    public async Task Unfinished_requests_of_others_keep_no_larger_request_out()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { MaxLargeRequestsBytes = 1_000_000 });
        byte[] request = Wire.Request(1, bodyBytes: 99_000);
        await PassesAsync(gateway, request[..^1], Wire.Request(2, bodyBytes: 200_000));
    }

    [Fact]
    public async Task Unread_replies_of_others_keep_no_reply_out()
    {
        // The kernel takes a few megabytes.
        byte[] reply = Wire.Request(2, bodyBytes: 8_000_000);
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { UnsentBytesOfAll = 10L * reply.Length });
        gateway.Frontend.OnRequest = (connection, _) =>
        {
            // Equal replies would share their memory.
            reply[^1]++;
            connection.Output.WriteRaw(reply);
            connection.FlushAfterTurn();
        };
        await PassesAsync(gateway, Wire.Request(1), Wire.Request(2));
    }

    [LinuxFact]
    public async Task A_crowd_that_is_slow_to_read_one_large_reply_each_gets_them_all()
    {
        byte[] reply = Wire.Request(2, bodyBytes: 500_000);
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { UnsentBytesOfAll = 10L * reply.Length });
        TestClient[] crowd = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => gateway.ConnectAsync()));
        foreach (IClientConnection connection in gateway.Frontend.Connections)
        {
            reply[^1]++;
            gateway.Frontend.Turn(() =>
            {
                connection.Output.WriteRaw(reply);
                connection.FlushAfterTurn();
            });
        }

        foreach (TestClient client in crowd)
        {
            Assert.Equal(2, Wire.Xid((await client.ReadFrameAsync())!));
        }

        Array.ForEach(crowd, client => client.Dispose());
    }

    // Eleven clients send something for which ten have room. Then another one sends its request.
    private static async Task PassesAsync(GatewayFixture gateway, byte[] hoarded, byte[] request)
    {
        TestClient[] crowd = await Task.WhenAll(Enumerable.Range(0, 11).Select(_ => gateway.ConnectAsync(4096)));
        foreach (TestClient client in crowd)
        {
            await client.TrySendAsync(hoarded);
        }

        await Eventually.TrueAsync(() => !gateway.Frontend.Gone.IsEmpty, "the limit is reached");
        using TestClient other = await gateway.ConnectAsync();
        Assert.Equal(2, Wire.Xid(await other.RequestAsync(request)));
        Array.ForEach(crowd, client => client.Dispose());
    }

    [Fact]
    public void Many_small_holders_go_oldest_first_until_a_larger_one_overtakes_them()
    {
        for (int i = 0; i < 1_000; i++)
        {
            _memory.Change($"{i}", 0, 10_000);
        }

        for (int i = 0; i < 100; i++)
        {
            Assert.Equal($"{i}", Evicted());
            _memory.Change($"{i}", 10_000, 0);
        }

        _memory.Change("100", 10_000, 0);
        Assert.Equal("101", Evicted());
        _memory.Change("500", 10_000, 100_000);
        Assert.Equal("500", Evicted());
    }

    private string? Evicted() => _memory.TryEvict(out string? client) ? client : null;
}
