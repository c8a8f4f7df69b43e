using Orleans.Coord.Jute;
using static Orleans.Coord.Client.Tests.Bodies;

namespace Orleans.Coord.Client.Tests;

/// <summary>Nothing waits for ever, by a clock that the test moves.</summary>
public sealed class TimeoutTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private readonly ManualClock _clock = new();

    [Fact]
    public async Task Connecting_ends_after_its_timeout_and_says_what_was_met()
    {
        CoordClientOptions options = ForNobody();
        Task<CoordClient> connecting = CoordClient.ConnectAsync(options);
        await _clock.UntilSetAsync(options.ConnectTimeout);
        Assert.False(connecting.IsCompleted);
        _clock.Advance(options.ConnectTimeout);
        CoordTimeoutException error = await Assert.ThrowsAsync<CoordTimeoutException>(() => connecting.Soon());
        Assert.StartsWith("Not connected to 127.0.0.1:1 within 5 s: ", error.Message, StringComparison.Ordinal);
        Assert.Equal(CoordErrorCode.OperationTimeout, error.Code);
    }

    [Fact]
    public async Task A_source_gives_no_client_in_time_when_there_is_no_server()
    {
        CoordClientOptions options = ForNobody();
        await using var source = new CoordDataSource(options);
        Task<CoordClient> asked = source.GetAsync().AsTask();
        await _clock.UntilSetAsync(options.ConnectTimeout);
        _clock.Advance(options.ConnectTimeout);
        await Assert.ThrowsAsync<CoordTimeoutException>(() => asked.Soon());
    }

    [Fact]
    public void Somebody_who_says_nothing_connects_within_five_seconds_and_waits_half_a_minute_for_an_answer()
    {
        var options = new CoordClientOptions();
        Assert.Equal((5, 30), (options.ConnectTimeout.TotalSeconds, options.OperationTimeout.TotalSeconds));
    }

    [Fact]
    public async Task A_read_without_an_answer_ends_and_the_session_goes_on()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server);
        using FakeConnection connection = await server.WelcomeAsync();
        Task<ZnodeData> get = client.GetAsync("/a");
        FakeRequest late = await connection.ExpectAsync(OpCode.GetData);
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(Limit - TimeSpan.FromSeconds(1));
        Assert.False(get.IsCompleted);
        _clock.Advance(TimeSpan.FromSeconds(1));
        CoordTimeoutException error = await Assert.ThrowsAsync<CoordTimeoutException>(() => get.Soon());
        Assert.False(error.OutcomeUnknown);
        Assert.Equal("/a", error.Path);
        Assert.Contains($"the client is connected to {server.Address}", error.Message, StringComparison.Ordinal);

        Task<ZnodeData> next = client.GetAsync("/b");
        await connection.ReplyAsync(late, 1, Data("too late"));
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.GetData), 2, Data("b"));
        Assert.Equal("b", (await next.Soon()).Text());
    }

    [Fact]
    public async Task A_write_that_was_sent_may_have_happened()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server);
        using FakeConnection connection = await server.WelcomeAsync();
        Task<Stat> set = client.SetAsync("/a", default);
        await connection.ExpectAsync(OpCode.SetData);
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(Limit);
        Assert.True((await Assert.ThrowsAsync<CoordTimeoutException>(() => set.Soon())).OutcomeUnknown);
    }

    [Fact]
    public async Task A_write_that_found_no_server_is_never_sent()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server);
        using FakeConnection connection = await server.AcceptAsync();
        Task<Stat> set = client.SetAsync("/a", default);
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(Limit);
        Assert.False((await Assert.ThrowsAsync<CoordTimeoutException>(() => set.Soon())).OutcomeUnknown);

        await connection.SendWelcomeAsync(60_000, FakeServer.SessionId);
        await connection.TellExtensionsAsync();
        Task<ZnodeData> get = client.GetAsync("/b");
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.GetData), 1, Data("b"));
        await get.Soon();
    }

    [Fact]
    public async Task Each_operation_has_its_own_time()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server);
        using FakeConnection connection = await server.WelcomeAsync();
        Task<ZnodeData> first = client.GetAsync("/a");
        await connection.ExpectAsync(OpCode.GetData);
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(TimeSpan.FromSeconds(20));
        Task<ZnodeData> second = client.GetAsync("/b");
        await connection.ExpectAsync(OpCode.GetData);
        _clock.Advance(TimeSpan.FromSeconds(10));
        await Assert.ThrowsAsync<CoordTimeoutException>(() => first.Soon());
        Assert.False(second.IsCompleted);
        _clock.Advance(TimeSpan.FromSeconds(20));
        await Assert.ThrowsAsync<CoordTimeoutException>(() => second.Soon());
    }

    [Fact]
    public async Task Waiting_for_a_place_among_too_many_operations_ends_too()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server, options => options.MaxPendingRequests = 1);
        using FakeConnection connection = await server.AcceptAsync();
        Task<ZnodeData> first = client.GetAsync("/a");
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Task<ZnodeData> second = client.GetAsync("/b");
        await _clock.UntilSetAsync(Limit);
        _clock.Advance(Limit);
        await Assert.ThrowsAsync<CoordTimeoutException>(() => first.Soon());
        await Assert.ThrowsAsync<CoordTimeoutException>(() => second.Soon());
    }

    [Fact]
    public async Task A_read_that_waits_for_the_next_connection_has_its_time_as_well()
    {
        using var server = new FakeServer();
        await using CoordClient client = NewClient(server);
        Task<ZnodeData> get;
        using (FakeConnection first = await server.WelcomeAsync())
        {
            get = client.GetAsync("/a");
            await first.ExpectAsync(OpCode.GetData);
        }

        using FakeConnection second = await server.AcceptAsync();
        _clock.Advance(Limit);
        await Assert.ThrowsAsync<CoordTimeoutException>(() => get.Soon());
    }

    // Nothing listens at port 1.
    private CoordClientOptions ForNobody() => new()
    {
        ConnectionString = "127.0.0.1:1",
        AttemptTimeout = TimeSpan.FromHours(12),
        TimeProvider = _clock,
    };

    private CoordClient NewClient(FakeServer server, Action<CoordClientOptions>? configure = null) =>
        server.NewClient(configure: options =>
        {
            options.TimeProvider = _clock;
            options.AttemptTimeout = TimeSpan.FromHours(12);
            configure?.Invoke(options);
        });
}
