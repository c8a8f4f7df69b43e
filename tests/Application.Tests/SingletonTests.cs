using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Clustering;
using Orleans.Storage;

namespace Application.Tests;

[GenerateSerializer]
public sealed class FeedState
{
    [Id(0)]
    private int _secret;

    [Id(1)]
    public bool Enabled { get; set; } = true;

    [Id(2)]
    public long Position { get; set; } = -1;

    [Id(3)]
    public string? Cursor { get; set; } = "start";

    [Id(4)]
    public List<int> Shards { get; set; } = [];

    [Id(5)]
    public object? Extra { get; set; }

    public void Hide(int secret) => _secret = secret;

    public override string ToString() => $"{Enabled} {Position} {Cursor} [{string.Join(',', Shards)}] {_secret}";
}

public sealed class Unmarked
{
    public int Count { get; set; }
}

public interface IFeedGrain : IGrainWithIntegerKey
{
    Task WriteAsync(FeedState state);

    Task WriteUnmarkedAsync();

    Task<string> ReadAsync();

    Task EndRunAsync();
}

/// <summary>What the test knows of the singleton's runs, and where they fail.</summary>
public sealed class FeedRuns
{
    public ConcurrentQueue<SiloAddress> Begun { get; } = new();

    public Func<SiloAddress, bool> FailsOn { get; set; } = static _ => false;
}

[GrainType("feed")]
public sealed class FeedGrain(FeedRuns runs) : SingletonGrain<FeedState>, IFeedGrain
{
    private TaskCompletionSource _end = new();

    public async Task WriteAsync(FeedState state)
    {
        await WaitForHoldAsync();
        State = state;
        await WriteStateAsync();
    }

    public Task WriteUnmarkedAsync() => WriteAsync(new FeedState { Extra = new Unmarked() });

    public async Task<string> ReadAsync()
    {
        await WaitForHoldAsync();
        return State.ToString();
    }

    public async Task EndRunAsync()
    {
        await WaitForHoldAsync();
        _end.SetResult();
    }

    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        SiloAddress silo = GrainContext.Address.SiloAddress!;
        bool fails = runs.FailsOn(silo);
        _end = new();
        runs.Begun.Enqueue(silo);
        await (fails ? throw new IOException("This silo's disk is broken") : _end.Task.WaitAsync(lost));
    }
}

[GrainType("unmarked")]
public sealed class UnmarkedGrain : SingletonGrain<Unmarked>
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => WriteStateAsync(lost);
}

/// <summary>A singleton whose types Orleans treats as an application's.</summary>
public sealed class SingletonTests : TwoSilos
{
    private readonly FeedRuns _runs = new();

    private IFeedGrain Feed => Cluster.Client.GetGrain<IFeedGrain>(0);

    private string StatePath => $"/orleans/{Cluster.Options.ServiceId}/singletons/feed%2F0";

    // What 0.2.0 has read and written the state with.
    private IGrainStorageSerializer Released =>
        Cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainStorageSerializer>();

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        await Eventually.TrueAsync(() => !_runs.Begun.IsEmpty, "the singleton works");
    }

    [Fact]
    public async Task The_next_run_reads_what_was_written_or_the_write_is_refused()
    {
        var state = new FeedState { Enabled = false, Position = 0, Cursor = null, Shards = [3] };
        state.Hide(7);
        await Feed.WriteAsync(state);
        Assert.Equal("False 0  [3] 7", await ReadInNextRunAsync());

        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(Feed.WriteUnmarkedAsync);
        Assert.Contains(nameof(Unmarked), refusal.Message, StringComparison.Ordinal);
        Assert.Equal("False 0  [3] 7", await ReadInNextRunAsync());
    }

    [Fact]
    public async Task Silos_of_the_last_release_and_of_this_one_read_each_others_states()
    {
        await using CoordClient client = await Server.ConnectAsync();
        await client.SetAsync(StatePath, Encoding.UTF8.GetBytes("""
            {"$id":"1","$type":"Application.Tests.FeedState, Application.Tests","Enabled":true,"Position":41}
            """));
        Assert.Equal("True 41 start [] 0", await ReadInNextRunAsync());

        var plain = new FeedState { Position = 42 };
        await Feed.WriteAsync(plain);
        Assert.Equal(Released.Serialize(plain).ToString(), (await client.GetAsync(StatePath)).GetText());

        await Feed.WriteAsync(new FeedState { Enabled = false, Position = 43 });
        Assert.Equal(43, Released.Deserialize<FeedState>(new((await client.GetAsync(StatePath)).Data))!.Position);
    }

    [Fact]
    public async Task After_a_failure_the_other_silos_try_first()
    {
        SiloAddress first = _runs.Begun.Last();
        SiloAddress third = (await Cluster.StartAdditionalSiloAsync()).SiloAddress;
        await Cluster.WaitForLivenessToStabilizeAsync();
        await using CoordClient client = await Server.ConnectAsync(Patient);
        string hosts = $"/orleans/{Cluster.Options.ServiceId}/singletons/hosts/{Cluster.Options.ClusterId}";
        await Eventually.TrueAsync(
            async () => await client.ExistsAsync(hosts) is { NumChildren: 3 }, "the third silo takes singletons");

        // A silo's only singleton has no reason to move.
        Assert.Equal(first, Assert.Single(_runs.Begun));
        int before = _runs.Begun.Count;
        _runs.FailsOn = silo => !silo.Equals(third);
        await Feed.EndRunAsync();
        await Eventually.TrueAsync(
            () => _runs.Begun.Contains(third) || _runs.Begun.Count > before + 6, "it has run on the third silo");

        SiloAddress[] tries = [.. _runs.Begun.Skip(before)];
        Assert.Equal((first, third), (tries[0], tries[^1]));
        Assert.All(tries.Zip(tries.Skip(1)), static pair => Assert.NotEqual(pair.First, pair.Second));
    }

    protected override void Configure(ISiloBuilder silo) =>
        silo.AddCoordSingleton<FeedGrain>().Services.AddSingleton(_runs);

    private async Task<string> ReadInNextRunAsync()
    {
        int before = _runs.Begun.Count;
        await Feed.EndRunAsync();
        await Eventually.TrueAsync(() => _runs.Begun.Count > before, "the next run has begun");
        return await Feed.ReadAsync();
    }
}

public sealed class SingletonLoopTests
{
    [Fact]
    public async Task A_singleton_runs_again_after_an_exception_that_is_not_the_clients()
    {
        await using var cluster = new OwnCluster();
        var runs = new FeedRuns();
        runs.FailsOn = _ => runs.Begun.IsEmpty;
        await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member).AddCoordSingleton<FeedGrain>().Services
            .AddSingleton(runs).AddSingleton<ILoggerFactory>(new BrokenLog()));
        await Eventually.TrueAsync(() => runs.Begun.Count > 1, "the singleton runs again");
    }

    // Throws while the singleton's failure is logged, which is outside of its work.
    private sealed class BrokenLog : ILoggerFactory, ILogger
    {
        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (eventId.Id == 642)
            {
                throw new IOException("The log's disk is full");
            }
        }

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public void Dispose()
        {
        }
    }
}

public sealed class UnreadableSingletonTests
{
    [Fact]
    public async Task A_state_that_could_not_be_read_back_stops_the_start()
    {
        var silos = new Silos();
        Exception error = await Assert.ThrowsAnyAsync<Exception>(async () => await silos.InitializeAsync());
        await silos.DisposeAsync();
        Assert.Contains("The singleton UnmarkedGrain could not read its state", $"{error}", StringComparison.Ordinal);
    }

    private sealed class Silos : TwoSilos
    {
        protected override void Configure(ISiloBuilder silo) => silo.AddCoordSingleton<UnmarkedGrain>();
    }
}
