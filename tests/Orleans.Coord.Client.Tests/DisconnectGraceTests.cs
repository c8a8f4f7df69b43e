using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

public sealed class DisconnectGraceTests : IDisposable
{
    // So long that only a test's own beats can end it.
    private const int GraceMs = 1_000_000;
    private const int TimeoutMs = 10 * GraceMs;
    private const string Extension = "disconnect-grace 1\n";

    private readonly FakeServer _server = new();
    private readonly CollectedLog _log = new();

    public void Dispose()
    {
        _server.Dispose();
        _log.Dispose();
    }

    [Theory]
    [InlineData("a:1;DisconnectGrace=500ms", 500, null)]
    [InlineData("a:1/root; x;disconnectgrace= 1.5 s ;Namespace=orders", 1500, "orders")]
    [InlineData("a:1;Namespace=orders;DisconnectGrace=00:00:02", 2000, "orders")]
    [InlineData("a:1", 0, null)]
    public void The_connection_string_may_name_it(string text, int ms, string? name)
    {
        var options = new CoordClientOptions { ConnectionString = text };
        options.Validate();
        Assert.Equal((TimeSpan.FromMilliseconds(ms), name), (options.Clone().DisconnectGrace, options.Namespace));
        options.DisconnectGrace = TimeSpan.Zero;
        Assert.Equal(TimeSpan.Zero, options.DisconnectGrace);
    }

    [Theory]
    [InlineData("500", typeof(FormatException))]
    [InlineData("", typeof(FormatException))]
    [InlineData("soon", typeof(FormatException))]
    [InlineData("99999999999999999999s", typeof(FormatException))]
    [InlineData("199ms", typeof(ArgumentOutOfRangeException))]
    [InlineData("-00:00:01", typeof(ArgumentOutOfRangeException))]
    [InlineData("10s", typeof(ArgumentOutOfRangeException))]
    public void One_that_cannot_be_read_or_is_not_safe_is_refused_by_name(string text, Type error)
    {
        var options = new CoordClientOptions { ConnectionString = "a;DisconnectGrace=" + text };
        Assert.Contains("DisconnectGrace", Assert.Throws(error, options.Validate).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_session_is_lost_half_a_grace_after_a_break()
    {
        await using CoordClient client = NewClient();
        (await GrantAsync(client)).Dispose();
        using FakeConnection second = await _server.AcceptAsync();
        client.Session.Beat(HeartbeatThread.NowMs + (GraceMs / 4));
        Assert.False(client.SessionLost.IsCancellationRequested);
        client.Session.Beat(HeartbeatThread.NowMs + (GraceMs / 2));
        Assert.True(client.SessionLost.IsCancellationRequested);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_attach_keeps_the_session_but_a_read_only_server_cannot(bool isReadOnly)
    {
        await using CoordClient client = NewClient();
        (await GrantAsync(client)).Dispose();
        using FakeConnection second = await _server.WelcomeAsync(TimeoutMs, isReadOnly: isReadOnly);
        client.Session.Beat(HeartbeatThread.NowMs + GraceMs);
        Assert.Equal(isReadOnly, client.SessionLost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_withdrawn_grace_leaves_the_whole_time_out()
    {
        await using CoordClient client = NewClient();
        using (FakeConnection first = await GrantAsync(client))
        {
            await first.SendAsync(-10, 0, CoordErrorCode.Ok, null);
        }

        using FakeConnection second = await _server.AcceptAsync();
        client.Session.Beat(HeartbeatThread.NowMs + GraceMs);
        Assert.False(client.SessionLost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_silent_server_is_left_without_closing_until_another_has_the_session()
    {
        await using CoordClient client = NewClient();
        using FakeConnection first = await GrantAsync(client);
        client.Session.Beat(HeartbeatThread.NowMs + (TimeoutMs * 2 / 3));
        using FakeConnection second = await _server.AcceptAsync();
        client.Session.Beat(HeartbeatThread.NowMs + GraceMs);
        Assert.False(client.SessionLost.IsCancellationRequested);
        await second.SendWelcomeAsync(TimeoutMs, FakeServer.SessionId);
        await first.WaitForCloseAsync();
    }

    [Fact]
    public async Task A_break_of_a_connection_that_was_left_still_counts()
    {
        await using CoordClient client = NewClient();
        FakeConnection first = await GrantAsync(client);
        client.Session.Beat(HeartbeatThread.NowMs + (TimeoutMs * 2 / 3));
        using FakeConnection second = await _server.AcceptAsync();
        first.Dispose();
        Assert.True(SpinWait.SpinUntil(
            () => client.Session.Beat(HeartbeatThread.NowMs + GraceMs) == long.MaxValue, Eventually.Patience));
        Assert.True(client.SessionLost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_server_without_graces_is_logged_once_and_costs_no_session()
    {
        await using CoordClient client = NewClient();
        for (int connection = 0; connection < 2; connection++)
        {
            using FakeConnection zooKeeper = await _server.WelcomeAsync(TimeoutMs);
            Task<Stat?> look = client.ExistsAsync("/a");
            await zooKeeper.ReplyAsync(await zooKeeper.ExpectAsync(OpCode.Exists), CoordErrorCode.NoNode);
            await look.Soon();
        }

        using FakeConnection third = await _server.AcceptAsync();
        client.Session.Beat(HeartbeatThread.NowMs + GraceMs);
        Assert.False(client.SessionLost.IsCancellationRequested);
        Assert.Single(_log.Entries, static entry => entry.Text.StartsWith("DisconnectGrace", StringComparison.Ordinal));
    }

    [Fact]
    public void After_a_pause_the_end_counts_from_when_the_connection_was_last_seen_open()
    {
        var clock = new GraceClock(graceMs: 400, askedAtMs: 0);
        clock.SeenOpen(1_000);
        Assert.Equal((long.MaxValue, false, true), (clock.GiveUpMs, clock.IsStale(1_100), clock.IsStale(5_000)));
        clock.Ended(5_000);
        Assert.Equal(1_300, clock.GiveUpMs);
    }

    private CoordClient NewClient() => _server.NewClient(configure: options =>
    {
        options.SessionTimeout = TimeSpan.FromMilliseconds(TimeoutMs);
        options.DisconnectGrace = TimeSpan.FromMilliseconds(GraceMs);
        (options.LoggerFactory, options.AllowReadOnly) = (_log, true);
    });

    // The grace is asked for before a request that was made earlier.
    private async Task<FakeConnection> GrantAsync(CoordClient client)
    {
        Task<Stat?> look = client.ExistsAsync("/a");
        FakeConnection connection = await _server.WelcomeAsync(TimeoutMs, extensions: Extension);
        FakeRequest grace = await connection.ExpectAsync(OpCode.DisconnectGrace);
        Assert.Equal(GraceMs, new JuteReader(grace.Body).ReadInt());
        await connection.ReplyAsync(grace, 0);
        await connection.ReplyAsync(await connection.ExpectAsync(OpCode.Exists), CoordErrorCode.NoNode);
        await look.Soon();
        return connection;
    }
}
