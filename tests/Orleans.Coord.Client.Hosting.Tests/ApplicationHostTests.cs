using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>What the client takes from the application around it: settings, a clock, and async locals.</summary>
public sealed class ApplicationHostTests : WithOneServer, IDisposable
{
    private static readonly AsyncLocal<object?> Request = new();
    private readonly TestLog _log = new();

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("Coord:ConnectTimeout", "'Coord:ConnectTimeout' is '5'; it must be a duration with a unit")]
    [InlineData("Bound:OperationTimeout", "OperationTimeout is 5 days.* write 00:00:05")]
    [InlineData("Job:Timeout", "Timeout.* is 5 days.* write 00:00:05")]
    [InlineData("Queue:RetryDelay", "RetryDelay is 5 days.* write 00:00:05")]
    [InlineData("Source:StartTimeout", "StartTimeout is 5 days.* write 00:00:05")]
    public async Task A_duration_without_a_unit_is_refused(string key, string refusal) =>
        Assert.Matches(refusal, (await Assert.ThrowsAnyAsync<Exception>(() => StartWithAsync(key, "5"))).Message);

    [Theory]
    [InlineData("Coord:CloseTimeout", "5s", 5000)]
    [InlineData("Coord:CloseTimeout", "500ms", 500)]
    [InlineData("Coord:CloseTimeout", "00:00:05", 5000)]
    [InlineData("Coord:CloseTimeout", "0", 0)]
    [InlineData("Job:Timeout", "5.00:00:00", 2000)]
    [InlineData("Queue:RetryDelay", "1.00:00:00", 2000)]
    public async Task A_duration_with_a_unit_is_read(string key, string value, int closeMs) =>
        Assert.Equal(closeMs, (await StartWithAsync(key, value)).CloseTimeout.TotalMilliseconds);

    private async Task<CoordClientOptions> StartWithAsync(string key, string value)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = [$"--{key}={value}"] });
        ConfigurationManager settings = builder.Configuration;
        builder.Services.AddSingleton<ILoggerFactory>(_log)
            .AddCoordClient(settings.GetSection("Coord"), options => options.ConnectionString = Server.ConnectionString)
            .Configure<CoordClientOptions>(settings.GetSection("Bound"))
            .AddCoordJob<Idle>("Idle", "@yearly", settings.GetSection("Job").Bind);
        ((IConfigurationBuilder)settings).Add(new CoordConfigurationSource
        {
            Client = new() { ConnectionString = Server.ConnectionString },
            Path = "/settings",
            StartTimeout = settings.GetValue("Source:StartTimeout", Eventually.Patience),
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        CoordDataSource source = host.Services.GetRequiredService<CoordDataSource>();
        _ = new CoordQueue(source, "/queue", settings.GetSection("Queue").Get<CoordQueueOptions>());
        await host.StopAsync();
        return host.Services.GetRequiredService<IOptions<CoordClientOptions>>().Value;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clock_that_stands_still_does_not_keep_the_client_from_reconnecting(bool isInOptions)
    {
        var clock = new FakeTimeProvider();
        await using ServiceProvider services = Services(clock, options =>
            options.TimeProvider = isInOptions ? clock : TimeProvider.System);
        CoordDataSource source = services.GetRequiredService<CoordDataSource>();
        await using CoordHandle held = await source.CreateLock("/lock").AcquireAsync();
        for (int loss = 0; loss < 3; loss++)
        {
            Server.DropConnections(source.Current.SessionId);
            await source.Current.SyncAsync("/").Soon();
        }

        Assert.True(held.IsHeld);
    }

    [Fact]
    public async Task The_applications_clock_moves_schedules_but_ends_no_call_and_delays_no_election()
    {
        var clock = new FakeTimeProvider();
        await using ServiceProvider services = Services(clock);
        CoordDataSource source = services.GetRequiredService<CoordDataSource>();
        CoordQueue queue = source.CreateQueue("/queue");
        await queue.EnqueueAfterAsync(Bytes("later"), TimeSpan.FromHours(1));
        Server.Freeze();
        Task<Stat?> read = source.Current.ExistsAsync("/queue");
        clock.Advance(TimeSpan.FromHours(1));
        Server.Thaw();
        Assert.NotNull(await read.Soon());
        await using QueueItem? due = await queue.TryTakeAsync();
        Assert.NotNull(due);

        using var leader = new Leader(source);
        await leader.StartAsync(CancellationToken.None);
        await Eventually.TrueAsync(() => leader.Terms == 1, "it leads");
        await Server.ExpireSessionAsync(source.Current);
        await Eventually.TrueAsync(() => leader.Terms == 2, "it leads again");
        await leader.StopAsync(CancellationToken.None);
    }

    [Theory]
    [InlineData("client")]
    [InlineData("registration")]
    [InlineData("latch")]
    [InlineData("ttl")]
    [InlineData("cache")]
    [InlineData("discovery")]
    public async Task The_request_that_starts_something_does_not_live_on_in_it(string what)
    {
        await using ServiceProvider services = Services(TimeProvider.System);
        CoordDataSource source = services.GetRequiredService<CoordDataSource>();
        (WeakReference request, Task<IAsyncDisposable?> starting) = InRequest(async () =>
        {
            await source.GetAsync();
            if (what == "discovery")
            {
                await services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://a", default);
            }

            return what switch
            {
                "registration" => CoordRegistration.Start(source, "/present"),
                "latch" => CoordLeaderLatch.Start(source, "/latch", ""),
                "ttl" => CoordTtlNode.Start(source, "/ttl", TimeSpan.FromHours(1)),
                "cache" => await CoordTreeCache.StartAsync(source, "/cache"),
                _ => (IAsyncDisposable?)null,
            };
        });
        await using IAsyncDisposable? started = await starting;
        await Eventually.TrueAsync(
            async () =>
            {
                // The server shares this process. Its next work replaces what its threads still refer to.
                await source.Current.SyncAsync("/");
                GC.Collect();
                return !request.IsAlive;
            },
            "the request is collected");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (WeakReference, Task<T>) InRequest<T>(Func<Task<T>> work)
    {
        Request.Value = new object();
        (WeakReference, Task<T>) started = (new(Request.Value), Task.Run(work));
        Request.Value = null;
        return started;
    }

    private ServiceProvider Services(TimeProvider clock, Action<CoordClientOptions>? configure = null) =>
        new ServiceCollection().AddSingleton(clock).AddServiceDiscoveryCore().AddCoordServiceEndpointProvider()
            .AddCoordClient(options =>
            {
                PatientClient.Configure(options);
                options.ConnectionString = Server.ConnectionString;
                configure?.Invoke(options);
            })
            .BuildServiceProvider();

    private sealed class Idle : ICoordJob
    {
        public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Leader(CoordDataSource source) : LeaderBackgroundService(source, "/leader")
    {
        private int _terms;

        public int Terms => Volatile.Read(ref _terms);

        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost)
        {
            Interlocked.Increment(ref _terms);
            return Task.Delay(Timeout.Infinite, lost);
        }
    }
}
