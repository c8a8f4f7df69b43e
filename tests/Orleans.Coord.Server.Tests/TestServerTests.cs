using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Server.Tests;

public sealed class TestServerTests
{
    private static readonly byte[] Data = Encoding.UTF8.GetBytes("data");

    [Fact]
    public async Task A_server_in_memory_takes_clients_at_once()
    {
        await using CoordServer server = await CoordServer.StartAsync(new() { InMemory = true });
        await using CoordClient client = await PatientClient.ConnectAsync(server.ConnectionString);
        await client.CreateAsync("/a", Data);
        Assert.Equal(Data, (await client.GetAsync("/a")).Data.ToArray());
        Assert.True(client.HasKnownOutcomes);
    }

    [Fact]
    public async Task Operators_get_lists_of_all_sessions_and_watches_however_many_there_are()
    {
        const int Many = 5_000;
        var options = new CoordServerOptions { InMemory = true, Settings = { ["FourLetterWords"] = "*" } };
        await using CoordServer server = await CoordServer.StartAsync(options);
        await using CoordClient few = await PatientClient.ConnectAsync(server.ConnectionString);
        await using CoordClient many = await PatientClient.ConnectAsync(server.ConnectionString);
        await few.CreateAsync("/few", default, CreateMode.Ephemeral);
        await Task.WhenAll(Enumerable.Range(0, Many).Select(
            i => many.CreateAsync($"/many-{i:d4}", default, CreateMode.Ephemeral)));
        await Task.WhenAll(Enumerable.Range(0, Many).Select(i => many.ExistsAndWatchAsync($"/many-{i:d4}")));

        string dump = await AskAsync(server, "dump");
        Assert.Equal(1 + Many, dump.Split("\n\t/").Length - 1);
        Assert.Contains("Sessions with Ephemerals (2):", dump, StringComparison.Ordinal);
        string watches = await AskAsync(server, "wchp");
        Assert.Equal(Many, watches.Split("/many-").Length - 1);
    }

    [Fact]
    public async Task Data_and_sessions_outlive_a_stop()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        await client.CreateAsync("/mine", Data, CreateMode.Ephemeral);
        (long session, string where) = (client.SessionId, server.ConnectionString);
        await server.StopAsync();
        await client.WaitForStateAsync(SessionState.Disconnected);
        await server.StartAgainAsync();
        Assert.Equal(session, (await client.ExistsAsync("/mine"))?.EphemeralOwner);
        Assert.Equal(where, server.ConnectionString);
    }

    [Fact]
    public async Task A_folder_keeps_the_data_for_the_next_server()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory();
        try
        {
            for (int run = 0; run < 2; run++)
            {
                var options = new CoordServerOptions { DataDirectory = folder.FullName };
                await using CoordServer server = await CoordServer.StartAsync(options);
                await using CoordClient client = await PatientClient.ConnectAsync(server.ConnectionString);
                CoordResult<CreatedZnode> made = await client.TryCreateAsync("/a");
                Assert.Equal(run == 0 ? CoordErrorCode.Ok : CoordErrorCode.NodeExists, made.Code);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_frozen_server_answers_when_it_is_thawed()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        server.Freeze();
        Task<CreatedZnode> create = client.CreateAsync("/a");
        await Task.Delay(50);
        Assert.False(create.IsCompleted);
        server.Thaw();
        await create.Soon();
    }

    [Fact]
    public async Task Who_waits_for_a_frozen_server_can_give_up()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        server.Freeze();
        using var giveUp = new CancellationTokenSource();
        Task[] waiting =
        [
            server.AdvanceAsync(TimeSpan.FromMilliseconds(1), giveUp.Token),
            server.ExpireSessionAsync(client, giveUp.Token),
        ];
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(waiting));
        server.Thaw();
    }

    [Fact]
    public async Task An_expired_session_takes_its_znodes_along()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        await using CoordClient other = await server.ConnectAsync();
        await client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        Assert.True(await server.ExpireSessionAsync(client));
        Assert.Null(await other.ExistsAsync("/mine"));
        Assert.Equal(SessionState.Expired, await client.WaitForStateAsync(SessionState.Expired));
        Assert.False(await server.ExpireSessionAsync(client.SessionId));
    }

    [Fact]
    public async Task A_lost_connection_costs_no_session()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        await using CoordClient other = await server.ConnectAsync();
        long session = client.SessionId;
        Assert.Equal(1, server.DropConnections(session));
        await client.SyncAsync();
        Assert.Equal(session, client.SessionId);
        Assert.Equal(SessionState.Connected, other.State);
    }

    [Fact]
    public async Task Time_that_runs_ahead_expires_sessions_and_znodes_with_a_time_to_live()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["ExtendedTypes"] = "true");
        await using CoordClient client = await server.ConnectAsync(o => o.SessionTimeout = TimeSpan.FromSeconds(20));
        await using CoordClient watcher = await server.ConnectAsync(o => o.SessionTimeout = TimeSpan.FromSeconds(40));
        await client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        await client.CreateAsync("/old", mode: CreateMode.PersistentWithTtl, ttl: TimeSpan.FromSeconds(5));
        await server.AdvanceAsync(TimeSpan.FromSeconds(5));
        Assert.NotNull(await watcher.ExistsAsync("/mine"));
        await server.AdvanceAsync(TimeSpan.FromSeconds(20));
        Assert.Null(await watcher.ExistsAsync("/mine"));
        Assert.Equal(SessionState.Expired, await client.WaitForStateAsync(SessionState.Expired));
        for (int checks = 0; checks < 2; checks++)
        {
            await using CoordClient still = await server.ConnectAsync();
            await server.AdvanceAsync(TimeSpan.FromSeconds(61));
        }

        await using CoordClient last = await server.ConnectAsync();
        Assert.Null(await last.ExistsAsync("/old"));
    }

    [Fact]
    public async Task A_refused_time_to_live_names_the_setting_that_allows_it()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using CoordClient client = await server.ConnectAsync();
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() =>
            client.CreateAsync("/old", mode: CreateMode.PersistentWithTtl, ttl: TimeSpan.FromSeconds(5)));
        Assert.Contains("Coord:ExtendedTypes=true", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Under_a_clock_that_stands_still_no_session_expires()
    {
        var clock = new FakeTimeProvider();
        await using CoordTestServer server = await CoordTestServer.StartAsync(o => o.TimeProvider = clock);
        await using CoordClient client = await server.ConnectAsync(o => o.SessionTimeout = TimeSpan.FromSeconds(10));
        await client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        clock.Advance(TimeSpan.FromSeconds(5));
        Assert.NotNull(await client.ExistsAsync("/mine"));
        clock.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal(SessionState.Expired, await client.WaitForStateAsync(SessionState.Expired));
        await Assert.ThrowsAsync<InvalidOperationException>(() => server.AdvanceAsync(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public async Task Three_members_go_on_without_their_leader()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync();
        await using CoordClient client = await cluster.ConnectAsync();
        await client.CreateAsync("/a");
        CoordTestServer leader = await cluster.GetLeaderAsync();
        await leader.StopAsync();
        await client.CreateAsync("/a/b");
        Assert.NotSame(leader, await cluster.GetLeaderAsync());
        await leader.StartAgainAsync();
        await using CoordClient atReturned = await leader.ConnectAsync();
        Assert.NotNull(await atReturned.ExistsAsync("/a/b", ReadMode.Linearizable));
        Assert.True(await cluster.ExpireSessionAsync(client));
    }

    [Fact]
    public async Task What_cannot_be_used_is_refused_by_name()
    {
        var misspelt = new CoordServerOptions { Settings = { ["TickTimeMsec"] = "1" } };
        CoordServerException refused =
            await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(misspelt));
        Assert.Contains("TickTimeMsec", refused.Message, StringComparison.Ordinal);
        await using CoordServer first = await CoordServer.StartAsync(new() { InMemory = true });
        var taken = new CoordServerOptions { InMemory = true, Port = first.EndPoint.Port };
        await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(taken));
        var member = new CoordServerOptions { Members = "1=127.0.0.1:1", TimeProvider = new FakeTimeProvider() };
        await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(member));
        var voters = new CoordServerOptions { Settings = { ["Voters"] = "1,2,3" } };
        await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(voters));
    }

    [Theory]
    [InlineData(null, false, "has no DataDirectory")]
    [InlineData("folder", true, "both a DataDirectory and InMemory")]
    public async Task Memory_is_asked_for_by_name(string? folder, bool inMemory, string said)
    {
        var options = new CoordServerOptions { DataDirectory = folder, InMemory = inMemory };
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(options));
        Assert.Contains(said, refusal.Message, StringComparison.Ordinal);
    }

    private static async Task<string> AskAsync(CoordServer server, string word)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPEndPoint.Parse(server.ConnectionString));
        await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(word));
        using var reader = new StreamReader(connection.GetStream());
        return await reader.ReadToEndAsync();
    }
}
