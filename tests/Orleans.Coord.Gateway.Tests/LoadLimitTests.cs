namespace Orleans.Coord.Gateway.Tests;

/// <summary>The limits on all connections together.</summary>
public sealed class LoadLimitTests
{
    [Fact]
    public async Task Floods_are_not_read_far_ahead_but_a_pipeline_of_tiny_requests_goes_on()
    {
        const int Batch = 64 << 10;
        var shared = new SharedIntake(maxRequests: 65_536, 0, maxLargeBytes: 256 << 20);
        IntakeGate Gate(int bytes)
        {
            IntakeGate gate = Learned(shared);
            gate.Enter(bytes, frames: 20);
            return gate;
        }

        // Large requests count for little.
        shared.Enter(shared.ShareOf(30 << 20, frames: 1));
        Assert.True(Gate(Batch).WaitAsync().AsTask().IsCompleted);

        IntakeGate[] flood = [.. Enumerable.Range(0, CoordLimits.MaxReadAheadBytes / Batch).Select(_ => Gate(Batch))];
        Task waits = flood[0].WaitAsync().AsTask();
        Assert.False(waits.IsCompleted);
        Assert.True(Gate(1_000).WaitAsync().AsTask().IsCompleted);

        // The same holds for a connection that has sent more before.
        IntakeGate mixed = Gate(Batch);
        Task first = mixed.WaitAsync().AsTask();
        mixed.Leave(Batch, frames: 20);
        await first.WaitAsync(Eventually.Patience);
        mixed.Enter(1_000, frames: 20);
        Assert.True(mixed.WaitAsync().AsTask().IsCompleted);

        Array.ForEach(flood[1..], static gate => gate.Leave(Batch, frames: 20));
        await waits.WaitAsync(Eventually.Patience);
    }

    [Fact]
    public async Task Too_many_requests_of_all_make_everybody_wait_until_half_of_them_are_executed()
    {
        var shared = new SharedIntake(maxRequests: 100, 0, 0);
        IntakeGate busy = Learned(shared);
        IntakeGate other = Learned(shared);
        busy.Enter(80, 80);
        other.Enter(19, 19);
        Assert.True(other.WaitAsync().AsTask().IsCompletedSuccessfully);
        other.Enter(1, 1);
        Task waiting = other.WaitAsync().AsTask();
        Task alsoWaiting = busy.WaitAsync().AsTask();
        busy.Leave(49, 49);
        Assert.False(waiting.IsCompleted || alsoWaiting.IsCompleted);
        busy.Leave(1, 1);
        await Task.WhenAll(waiting, alsoWaiting).WaitAsync(Eventually.Patience);
        Assert.Equal(2, shared.Waits);
    }

    [Fact]
    public void Who_has_few_requests_does_not_wait_for_those_of_others()
    {
        var shared = new SharedIntake(maxRequests: 100, 0, 0);
        IntakeGate busy = Learned(shared);
        IntakeGate neighbour = Learned(shared);
        busy.Enter(100, 100);
        neighbour.Enter(1, 1);
        Assert.False(busy.WaitAsync().AsTask().IsCompleted);
        Assert.True(neighbour.WaitAsync().AsTask().IsCompletedSuccessfully);
        neighbour.Enter(16 * 1024, 1);
        Assert.False(neighbour.WaitAsync().AsTask().IsCompleted);
    }

    [Fact]
    public async Task Who_waits_for_all_still_waits_for_its_own()
    {
        var shared = new SharedIntake(maxRequests: 40, 0, 0);
        IntakeGate gate = Learned(shared);
        gate.Enter(40, 40);
        gate.SetOutputFull(true);
        Task waiting = gate.WaitAsync().AsTask();
        gate.Leave(40, 40);
        Assert.False(waiting.IsCompleted);
        gate.SetOutputFull(false);
        await waiting.WaitAsync(Eventually.Patience);
        Assert.True(gate.WaitAsync().AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_closing_connection_waits_for_nobody()
    {
        var shared = new SharedIntake(maxRequests: 20, 0, 0);
        IntakeGate gate = Learned(shared);
        gate.Enter(20, 20);
        Task waiting = gate.WaitAsync().AsTask();
        gate.Stop();
        await waiting.WaitAsync(Eventually.Patience);
        Assert.True(gate.WaitAsync().AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Requests_of_many_connections_are_all_answered_under_a_small_limit()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { MaxOutstandingRequestsOfAll = 3 });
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
    public async Task A_large_request_without_room_waits_until_an_unfinished_one_needs_its_memory()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(new GatewayOptions
        {
            LargeRequestBytes = 64 * 1024, MaxLargeRequestsBytes = 250_000,
        });
        using TestClient first = await gateway.ConnectAsync();
        using TestClient second = await gateway.ConnectAsync();
        using TestClient third = await gateway.ConnectAsync();
        gateway.Frontend.Hold = true;
        await first.SendAsync(Wire.Request(1, bodyBytes: 200_000));
        await Eventually.TrueAsync(() => gateway.Frontend.Requests == 1, "the first is under way");
        await second.TrySendAsync(Wire.Request(2, bodyBytes: 140_000));
        await Eventually.TrueAsync(() => gateway.Server.Intake.Waits == 1, "the second waits");
        // These are too small to need a turn before they arrive.
        using TestClient fourth = await gateway.ConnectAsync();
        byte[] small = Wire.Request(2, bodyBytes: 60_000);
        await Task.WhenAll(third.SendAsync(small.AsMemory(..^1)), fourth.SendAsync(small.AsMemory(..^1)));
        Assert.Empty(await second.ReadToEndAsync());
        Assert.Equal((1, 1), (gateway.Frontend.Requests, gateway.Server.Intake.RejectedLarge));
        await third.SendAsync((byte[])[small[^1], .. Wire.Request(3, bodyBytes: 140_000)]);
        await Eventually.TrueAsync(() => gateway.Server.Intake.Waits == 2, "the third waits");
        gateway.Frontend.Hold = false;
        gateway.Frontend.ReleaseHeld();
        Assert.NotNull(await third.ReadFrameAsync());
        Assert.Equal(3, Wire.Xid((await third.ReadFrameAsync())!));
        Assert.NotNull(await first.ReadFrameAsync());
        for (int xid = 3; xid < 6; xid++)
        {
            Assert.Equal(xid, Wire.Xid(await first.RequestAsync(Wire.Request(xid, bodyBytes: 200_000))));
        }
    }

    [Theory]
    [InlineData(100_000)]
    [InlineData(200_000)]
    public void Addresses_take_turns_for_room_and_nobody_passes_them(int length)
    {
        var shared = new SharedIntake(maxRequests: 0, largeRequestBytes: 100_000, maxLargeBytes: 400_000);
        IntakeShare share = shared.ShareOf(sizeof(int) + length, frames: 1);
        for (int i = 0; i < 100 && shared.TryAdmit(length, connections: 10); i++)
        {
            shared.Enter(share);
        }

        string[] origins = ["flood", "flood", "flood", "other"];
        RoomLine.Place[] places = [.. origins.Select(origin => shared.Join(shared.Line.NewReader(origin), length))];
        shared.Leave(share);
        Assert.Equal([true, false, false, false], places.Select(place => place.Turn.Task.IsCompleted));
        Assert.False(shared.TryAdmit(length, connections: 10));
        Assert.Equal(!shared.IsLarge(length), shared.TryAdmit(length, connections: 1));

        // The first one closes instead of using its turn.
        places[0].Dispose();
        Assert.Equal([true, false, false, true], places.Select(place => place.Turn.Task.IsCompleted));
        Array.ForEach(places[1..], static place => place.Dispose());
        Assert.True(shared.TryAdmit(length, connections: 10));
    }

    [Fact]
    public void Parked_requests_keep_nobody_waiting_and_are_counted_once()
    {
        var shared = new SharedIntake(maxRequests: 100, largeRequestBytes: 100_000, maxLargeBytes: 400_000);
        IntakeGate slow = new(1 << 20, 1000, shared), other = new(1 << 20, 1000, shared);
        for (int replies = 0; replies < 50; replies++)
        {
            slow.NoteReplies(bytes: 1, frames: 1);
        }

        Assert.True(shared.TryAdmit(300_000, connections: 9));
        slow.Enter(sizeof(int) + 300_000, 1);
        slow.Enter(1000, 100);
        other.Enter(20_000, 1);
        ValueTask waiting = other.WaitAsync();
        Assert.False(waiting.IsCompleted);

        slow.Park();
        Assert.False(slow.WaitAsync().AsTask().IsCompleted);
        Assert.True(waiting.IsCompleted && shared.TryAdmit(300_000, connections: 9));
        Assert.Equal((102, true), (shared.Outstanding, slow.ParkedBytes > 301_000));

        slow.Enter(5000, 7);
        slow.Leave(5000, 7);
        slow.Leave(sizeof(int) + 300_000, 1);
        slow.Leave(1000, 100);
        Assert.Equal((1, 0), (shared.Outstanding, slow.ParkedBytes));
        Assert.False(shared.TryAdmit(300_000, connections: 9));
    }

    [Fact]
    public async Task A_client_that_does_not_read_loses_the_room_of_its_large_request_to_others()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(new GatewayOptions
        {
            LargeRequestBytes = 64 * 1024, MaxLargeRequestsBytes = 250_000,
        });
        using TestClient slow = await gateway.ConnectAsync();
        gateway.Frontend.Hold = true;
        await slow.SendAsync(Wire.Request(1, bodyBytes: 200_000));
        await Eventually.TrueAsync(() => gateway.Frontend.Requests == 1, "the request is under way");
        gateway.Frontend.Turn(() => gateway.Frontend.Reply(gateway.Frontend.Connections.First(), new byte[16 << 20]));
        await Eventually.TrueAsync(
            async () =>
            {
                using TestClient other = await gateway.ConnectAsync();
                await other.TrySendAsync(Wire.Request(2, bodyBytes: 140_000));
                return gateway.Frontend.Requests > 1
                    && gateway.Frontend.Gone.Contains(gateway.Frontend.Connections.First());
            },
            "room for another client");
    }

    [Fact]
    public async Task Who_never_finishes_a_request_is_closed_if_all_have_sent_too_much()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(new GatewayOptions
        {
            LargeRequestBytes = 64 * 1024, MaxLargeRequestsBytes = 100_000,
        });
        using TestClient small = await gateway.ConnectAsync();
        using TestClient large = await gateway.ConnectAsync();
        await small.SendAsync(Wire.Request(1, bodyBytes: 40_000).AsMemory(0, 10_000));
        await large.TrySendAsync(Wire.Request(1, bodyBytes: 120_000).AsMemory(0, 99_000));
        Assert.Empty(await large.ReadToEndAsync());
        await small.SendAsync(Wire.Request(1, bodyBytes: 40_000).AsMemory(10_000));
        Assert.NotNull(await small.ReadFrameAsync());
    }

    [Fact]
    public async Task Small_requests_wait_if_those_of_all_connections_take_too_much_memory()
    {
        var shared = new SharedIntake(maxRequests: 0, 0, maxLargeBytes: 400_000);
        IntakeGate busy = Learned(shared);
        busy.Enter(100_000, 20);
        Task waiting = busy.WaitAsync().AsTask();
        Assert.False(waiting.IsCompleted);
        Assert.True(Learned(shared).WaitAsync().AsTask().IsCompletedSuccessfully);
        busy.Leave(50_000, 10);
        await waiting.WaitAsync(Eventually.Patience);
    }

    [Fact]
    public void The_longest_request_that_is_not_large_counts_as_a_small_one()
    {
        var shared = new SharedIntake(maxRequests: 0, largeRequestBytes: 100_000, maxLargeBytes: 400_000);
        Assert.False(shared.IsLarge(100_000));
        shared.Enter(shared.ShareOf(sizeof(int) + 100_000, frames: 1));
        Assert.True(shared.IsFull);
    }

    [Fact]
    public void Requests_just_below_the_large_ones_get_an_equal_share_once_too_many_wait()
    {
        var shared = new SharedIntake(maxRequests: 0, largeRequestBytes: 100_000, maxLargeBytes: 400_000);
        int allowed = 0;
        for (; allowed < 100 && shared.TryAdmit(100_000, connections: 10); allowed++)
        {
            shared.Enter(shared.ShareOf(100_000, frames: 1));
        }

        Assert.Equal(8, allowed);
        Assert.True(shared.TryAdmit(40_000, connections: 10));
    }

    [Fact]
    public void Later_requests_do_not_pass_one_that_waits_although_it_is_within_its_share()
    {
        var shared = new SharedIntake(maxRequests: 0, largeRequestBytes: 100_000, maxLargeBytes: 400_000);
        IntakeShare share = shared.ShareOf(40_000, frames: 1);
        for (int i = 0; i < 100 && shared.TryAdmit(40_000, connections: 10); i++)
        {
            shared.Enter(share);
        }

        using (shared.Join(shared.Line.NewReader("first"), 40_000))
        {
            shared.Leave(share);
            Assert.False(shared.TryAdmit(40_000, connections: 10));
        }

        Assert.True(shared.TryAdmit(40_000, connections: 10));
    }

    [Fact]
    public void Connections_that_take_an_equal_share_one_after_the_other_hold_bounded_memory()
    {
        const int Limit = 16 << 20;
        var shared = new SharedIntake(maxRequests: 0, largeRequestBytes: 128 << 10, maxLargeBytes: Limit);
        long held = 0;
        for (int connections = 2; connections < 1000; connections++)
        {
            int length = Limit / connections;
            if (shared.TryAdmit(length, connections))
            {
                shared.Enter(shared.ShareOf(sizeof(int) + length, frames: 1));
                held += length;
            }
        }

        Assert.InRange(held, 3L * Limit, 4L * Limit);
    }

    [Fact]
    public async Task The_room_of_a_large_request_that_never_came_whole_is_given_back()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(new GatewayOptions
        {
            LargeRequestBytes = 64 * 1024, MaxLargeRequestsBytes = 250_000,
        });
        using (TestClient half = await gateway.ConnectAsync())
        {
            await half.SendAsync(Wire.Request(1, bodyBytes: 200_000).AsMemory(0, 100_000));
        }

        await Eventually.TrueAsync(() => gateway.Server.Connections == 0, "it is gone");
        using TestClient whole = await gateway.ConnectAsync();
        Assert.Equal(2, Wire.Xid(await whole.RequestAsync(Wire.Request(2, bodyBytes: 200_000))));
    }

    [Fact]
    public void A_large_request_is_not_small() => Assert.Throws<ArgumentException>(() => new GatewayServer(
        new GatewayOptions { LargeRequestBytes = 1000 }, new FakeFrontend(), new TestLog()));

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
        Assert.Equal(refused, gateway.Server.Counters.ConnectionsRefused);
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

    // It knows that replies are small, so only the limits themselves count.
    private static IntakeGate Learned(SharedIntake shared)
    {
        var gate = new IntakeGate(1_000_000, 1000, shared);
        for (int i = 0; i < 50; i++)
        {
            gate.NoteReplies(100, 100);
        }

        return gate;
    }
}
