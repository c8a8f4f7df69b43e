using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Client.Hosting.Tests.WithServer;

public sealed class HostingServerTests : IAsyncLifetime
{
    private readonly string _root = $"/hosting-tests-{Guid.NewGuid():N}";
    private readonly string _cacheFile = Path.Combine(Path.GetTempPath(), $"coord-{Guid.NewGuid():N}.json");
    private CoordClient _client = null!;

    private static string Server => Environment.GetEnvironmentVariable(ServerFactAttribute.Variable) ?? "";

    public async ValueTask InitializeAsync()
    {
        if (Server.Length > 0)
        {
            _client = await CoordClient.ConnectAsync(
                new CoordClientOptions { ConnectionString = Server + _root, ConnectTimeout = Eventually.Patience });
            await _client.EnsurePathAsync("/app/Log");
            await _client.CreateAsync("/app/Name", Encoding.UTF8.GetBytes("one"));
            await _client.CreateAsync("/app/Log/Level", Encoding.UTF8.GetBytes("Debug"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        File.Delete(_cacheFile);
        if (_client is not null)
        {
            await _client.DeleteRecursiveAsync("/");
            await _client.DisposeAsync();
        }
    }

    [ServerFact]
    public async Task Configuration_follows_the_znodes_and_outlives_the_servers()
    {
        // A new session may be at a member of the ensemble that is behind; in the end it is not.
        await _client.SyncAsync("/");
        using (var live = (ConfigurationRoot)new ConfigurationBuilder()
            .AddCoord(Server + _root, "/app", _cacheFile).Build())
        {
            await UntilAsync(live, () => live["Log:Level"] == "Debug" && live["name"] == "one");
            await _client.SetAsync("/app/Name", Encoding.UTF8.GetBytes("two"));
            await _client.DeleteAsync("/app/Log/Level");
            await UntilAsync(live, () => live["Name"] == "two" && live["Log:Level"] is null);
            await Eventually.TrueAsync(
                () => File.ReadAllText(_cacheFile).Contains("two", StringComparison.Ordinal), "the file follows");
        }

        // Nothing listens at port 1.
        Assert.True(OperatingSystem.IsWindows() || !File.GetUnixFileMode(_cacheFile).HasFlag(UnixFileMode.OtherRead));
        using var offline = (ConfigurationRoot)new ConfigurationBuilder().Add(Offline(_cacheFile)).Build();
        Assert.Equal("two", offline["Name"]);
        Assert.Contains("could not be read", Assert.Throws<InvalidOperationException>(
            () => new ConfigurationBuilder().Add(Offline(null)).Build()).Message, StringComparison.Ordinal);
    }

    [ServerFact]
    public async Task The_health_check_tells_a_live_session_from_none()
    {
        await using ServiceProvider services = Services();
        var source = services.GetRequiredService<CoordDataSource>();
        var check = services.GetRequiredService<CoordHealthCheck>();
        var context = new HealthCheckContext
        {
            Registration = new HealthCheckRegistration("coord", check, HealthStatus.Unhealthy, null),
        };
        await AssertHealthyAsync();
        await source.Current.DisposeAsync();
        await AssertHealthyAsync();
        await _client.SetAclAsync("/", [new Acl(Permissions.Admin, "world", "anyone")]);
        await AssertHealthyAsync();
        await _client.SetAclAsync("/", [new Acl(Permissions.All, "world", "anyone")]);
        await source.DisposeAsync();
        Assert.Equal(HealthStatus.Unhealthy, (await check.CheckHealthAsync(context)).Status);
        await using var nowhere = new CoordDataSource(new() { ConnectionString = "127.0.0.1:1" });
        var hasty = new CoordHealthCheck(nowhere, TimeSpan.FromMilliseconds(100));
        Assert.Equal(HealthStatus.Unhealthy, (await hasty.CheckHealthAsync(context)).Status);

        // A check takes two seconds at most, which may be too short for a busy machine.
        Task AssertHealthyAsync() => Eventually.TrueAsync(
            async () => (await check.CheckHealthAsync(context)).Status == HealthStatus.Healthy, "it is healthy");
    }

    [ServerFact]
    public async Task One_of_the_leader_services_leads_and_another_takes_over()
    {
        await using ServiceProvider first = Services();
        await using ServiceProvider second = Services();
        using var one = new Leader(first.GetRequiredService<CoordDataSource>(), "one");
        using var two = new Leader(second.GetRequiredService<CoordDataSource>(), "two");
        await one.StartAsync(CancellationToken.None);
        long token = await one.Led.Reader.ReadAsync().AsTask().Soon();
        await two.StartAsync(CancellationToken.None);
        await CandidatesAsync(2);
        Assert.False(two.Led.Reader.TryRead(out _));

        // The session ends under the leader; it stands again with the next one, behind the other.
        await first.GetRequiredService<CoordDataSource>().Current.DisposeAsync();
        long next = await two.Led.Reader.ReadAsync().AsTask().Soon();
        Assert.True(next > token);
        await two.StopAsync(CancellationToken.None);
        Assert.True(await one.Led.Reader.ReadAsync().AsTask().Soon() > next);
        await one.StopAsync(CancellationToken.None);
    }

    [ServerFact]
    public async Task A_leader_service_whose_znode_another_hand_deletes_stands_again()
    {
        await using ServiceProvider services = Services();
        using var leader = new Leader(services.GetRequiredService<CoordDataSource>(), "one");
        await leader.StartAsync(CancellationToken.None);
        long token = await leader.Led.Reader.ReadAsync().AsTask().Soon();
        await DeleteLeaderAsync();
        Assert.True(await leader.Led.Reader.ReadAsync().AsTask().Soon() > token);
        await leader.StopAsync(CancellationToken.None);
    }

    [ServerFact]
    public async Task A_guarded_write_that_comes_too_late_ends_the_term_and_not_the_application()
    {
        using var log = new CollectedLog();
        await using ServiceProvider services = Services(log: log);
        int terms = 0;
        var second = new TaskCompletionSource();
        var source = services.GetRequiredService<CoordDataSource>();
        using var leader = new Leader(source, "one", async (leadership, lost) =>
        {
            if (++terms > 1)
            {
                second.SetResult();
                await Task.Delay(Timeout.Infinite, lost);
            }

            await DeleteLeaderAsync();
            await leadership.CreateGuardedTransaction().Set("/app/Name", default).CommitAsync(CancellationToken.None);
        });
        await leader.StartAsync(CancellationToken.None);
        await second.Task.Soon();
        Assert.False(leader.ExecuteTask!.IsCompleted);
        await leader.StopAsync(CancellationToken.None);
        Assert.True(leader.ExecuteTask.IsCompletedSuccessfully);
        Assert.Equal(
            2, log.Entries.Count(entry => entry.Text.StartsWith("one leads at /leader", StringComparison.Ordinal)));
        Assert.Single(log.Entries, entry => entry.Level >= LogLevel.Warning
            && entry.Text.StartsWith("one", StringComparison.Ordinal));
    }

    [ServerFact]
    public async Task Terms_that_end_at_once_are_followed_by_waits()
    {
        var clock = new ManualClock();
        await using ServiceProvider services = Services(clock);
        using var leader = new Leader(
            services.GetRequiredService<CoordDataSource>(), "one", (_, _) => Task.CompletedTask);
        await leader.StartAsync(CancellationToken.None);
        TimeSpan wait = TermPace.First;
        for (int terms = 1; terms < 5; terms++)
        {
            await clock.UntilSetAsync(wait);
            Assert.Equal(terms, leader.Led.Reader.Count);
            clock.Advance(wait);
            wait *= 2;
        }

        await leader.StopAsync(CancellationToken.None);
    }

    [ServerFact]
    public async Task An_error_of_the_applications_own_ends_only_the_term()
    {
        await using ServiceProvider services = Services();
        using var leader = new Leader(
            services.GetRequiredService<CoordDataSource>(), "one", (_, _) => throw new InvalidOperationException());
        await leader.StartAsync(CancellationToken.None);
        long first = await leader.Led.Reader.ReadAsync().AsTask().Soon();
        Assert.True(await leader.Led.Reader.ReadAsync().AsTask().Soon() > first);
        await leader.StopAsync(CancellationToken.None);
    }

    private async Task CandidatesAsync(int count)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        await foreach (ZnodeChildren? candidates in _client.WatchChildrenAsync("/leader", limit.Token))
        {
            if (candidates?.Names.Count == count)
            {
                return;
            }
        }
    }

    private static async Task UntilAsync(IConfiguration configuration, Func<bool> holds)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using IDisposable registration = ChangeToken.OnChange(
                configuration.GetReloadToken, () => changed.TrySetResult());
            if (holds())
            {
                return;
            }

            await changed.Task.WaitAsync(limit.Token);
        }
    }

    private static CoordConfigurationSource Offline(string? file) => new()
    {
        Client = new() { ConnectionString = "127.0.0.1:1" },
        Path = "/app",
        CacheFile = file,
        StartTimeout = TimeSpan.FromMilliseconds(100),
    };

    private ServiceProvider Services(TimeProvider? clock = null, ILoggerFactory? log = null) => new ServiceCollection()
        .AddCoordClient(options =>
        {
            options.ConnectionString = Server + _root;
            options.TimeProvider = clock ?? TimeProvider.System;
            options.LoggerFactory = log;
        })
        .BuildServiceProvider();

    private async Task DeleteLeaderAsync()
    {
        await _client.SyncAsync("/");
        string name = Assert.Single((await _client.GetChildrenAsync("/leader")).Names);
        await _client.DeleteAsync("/leader/" + name);
    }

    private sealed class Leader(
        CoordDataSource source, string name, Func<CoordHandle, CancellationToken, Task>? lead = null)
        : LeaderBackgroundService(source, "/leader", name)
    {
        public System.Threading.Channels.Channel<long> Led { get; } =
            System.Threading.Channels.Channel.CreateUnbounded<long>();

        protected override async Task LeadAsync(CoordHandle leadership, CancellationToken lost)
        {
            Led.Writer.TryWrite(leadership.FencingToken);
            await (lead is null ? Task.Delay(Timeout.Infinite, lost) : lead(leadership, lost));
        }
    }
}
