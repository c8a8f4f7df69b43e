using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The limits on all connections together.</summary>
public sealed class LoadLimitTests
{
    private readonly ClientBudgets _littleRoom = FakeFrontend.NewBudgets(requestBytes: 250_000);

    [Fact]
    public async Task Requests_of_many_connections_are_all_answered_under_a_small_limit()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            budgets: FakeFrontend.NewBudgets(requests: 3));
        TestClient[] clients = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => gateway.ConnectAsync()));
        await Task.WhenAll(clients.Select(async client =>
        {
            await client.SendAsync(Wire.Requests(200));
            for (int i = 0; i < 200; i++)
            {
                Assert.NotNull(await client.ReadFrameAsync());
            }
        }));
        foreach (TestClient client in clients)
        {
            client.Dispose();
        }
    }

    [Fact]
    public async Task A_large_request_without_room_is_not_read_until_there_is_some_and_small_ones_pass()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(budgets: _littleRoom);
        using TestClient first = await gateway.ConnectAsync();
        using TestClient second = await gateway.ConnectAsync();
        gateway.Frontend.Hold = true;
        await first.SendAsync(Wire.Request(1, bodyBytes: 200_000));
        await Eventually.TrueAsync(() => gateway.Frontend.Requests == 1, "the first is under way");
        long waits = gateway.Frontend.Budgets.Waits;
        Task sending = second.SendAsync(Wire.Request(2, bodyBytes: 140_000));
        await Eventually.TrueAsync(() => gateway.Frontend.Budgets.Waits > waits, "the second waits");
        gateway.Frontend.Hold = false;
        await gateway.AssertHealthyAsync();
        Assert.InRange(gateway.Frontend.Budgets.Requests.Bytes, 1, 250_000);

        gateway.Frontend.ReleaseHeld();
        await sending;
        Assert.Equal(2, Wire.Xid((await second.ReadFrameAsync())!));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_does_not_finish_its_request_or_does_not_read_loses_the_room(bool finishes)
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(budgets: _littleRoom);
        using TestClient stalled = await gateway.ConnectAsync();
        IClientConnection connection = Assert.Single(gateway.Frontend.Connections);
        gateway.Frontend.Hold = true;
        await stalled.SendAsync(Wire.Request(1, bodyBytes: 200_000).AsMemory(..^(finishes ? 0 : 1)));
        await Eventually.TrueAsync(() => gateway.Frontend.Budgets.Requests.IsShort, "the request has its room");
        gateway.Frontend.Turn(() => gateway.Frontend.Reply(connection, new byte[finishes ? 16 << 20 : 8]));

        using TestClient other = await gateway.ConnectAsync();
        await other.SendAsync(Wire.Request(2, bodyBytes: 140_000));
        await Eventually.TrueAsync(() => gateway.Frontend.Gone.Contains(connection), "the stalled one to be closed");
        await Eventually.TrueAsync(() => gateway.Frontend.Requests == (finishes ? 2 : 1), "the other one to pass");
        Assert.True(gateway.Log.Has(111, "MaxLargeRequestsBytes"));
    }

    [Fact]
    public async Task The_room_of_a_large_request_that_never_came_whole_is_given_back()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(budgets: _littleRoom);
        using (TestClient half = await gateway.ConnectAsync())
        {
            await half.SendAsync(Wire.Request(1, bodyBytes: 200_000).AsMemory(0, 100_000));
        }

        await Eventually.TrueAsync(() => gateway.Server.Connections == 0, "it is gone");
        using TestClient whole = await gateway.ConnectAsync();
        Assert.Equal(2, Wire.Xid(await whole.RequestAsync(Wire.Request(2, bodyBytes: 200_000))));
    }

    [Fact]
    public async Task More_clients_than_a_second_allows_are_refused()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { MaxConnectsPerSecond = 1 });
        using TestClient served = await gateway.ConnectAsync();
        int refused = 0;
        for (int i = 0; i < 20; i++)
        {
            using TestClient client = await gateway.OpenAsync();
            await client.TrySendAsync(Wire.ConnectFrame());
            refused += (await client.ReadFrameAsync()) is null ? 1 : 0;
        }

        Assert.True(refused > 0);
        Assert.Equal(refused, gateway.Server.Counters.ConnectionsRefused.Value);
        Assert.Equal("imok", await gateway.AskAsync("ruok"));
    }

    [Fact]
    public void One_address_cannot_take_all_new_connections()
    {
        long now = 1000;
        var bucket = new TokenBucket(10, () => now);
        int taken = 0;
        for (; now < 11_000; now++)
        {
            taken += bucket.TryTake("flood") ? 1 : 0;
            Assert.True(now % 500 != 0 || bucket.TryTake(now));
        }

        Assert.InRange(taken, 100, 110);
        Assert.InRange(Enumerable.Range(0, 100).Count(other => bucket.TryTake(other)), 3, 4);
    }

    [Fact]
    public void A_bucket_lets_a_burst_through_and_then_its_rate()
    {
        long now = 1000;
        var bucket = new TokenBucket(10, () => now);
        Assert.Equal(10, Enumerable.Range(0, 15).Count(_ => bucket.TryTake("one")));
        now += 99;
        Assert.False(bucket.TryTake("one"));
        now += 1;
        Assert.True(bucket.TryTake("one"));
        Assert.False(bucket.TryTake("one"));
        now += 60_000;
        Assert.Equal(10, Enumerable.Range(0, 15).Count(_ => bucket.TryTake("one")));
        now -= 5_000;
        Assert.False(bucket.TryTake("one"));
    }
}
