using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.TestingHost;

namespace Application.Tests;

public interface IPollerGrain : IGrainWithStringKey
{
    Task<long> AddAsync(string padding = "");
}

[GenerateSerializer]
public sealed class Cursor
{
    [Id(0)]
    public long Position { get; set; }

    [Id(1)]
    public string? Padding { get; set; }
}

/// <summary>Where each key works. It notices two runs of a key at once, and a token that does not rise.</summary>
public sealed class Witness
{
    private readonly Dictionary<string, long> _tokens = [];

    // With this lock, each run that SharesAsync has seen is counted in Runs too.
    private readonly Lock _gate = new();
    private int _runs;

    public ConcurrentDictionary<string, SiloAddress> Working { get; } = new();

    public ConcurrentQueue<string> Faults { get; } = new();

    public Func<string, SiloAddress, CancellationToken, Task> Work { get; set; } =
        static (_, _, lost) => Task.Delay(Timeout.Infinite, lost);

    public int Runs
    {
        get
        {
            lock (_gate)
            {
                return _runs;
            }
        }
    }

    public async Task RunAsync(string key, SiloAddress silo, long token, CancellationToken lost)
    {
        Func<string, SiloAddress, CancellationToken, Task> work = Work;
        lock (_gate)
        {
            if (!Working.TryAdd(key, silo) || token <= _tokens.GetValueOrDefault(key))
            {
                Faults.Enqueue(key);
            }

            _tokens[key] = token;
            _runs++;
        }

        try
        {
            await work(key, silo, lost);
        }
        finally
        {
            Working.TryRemove(key, out _);
        }
    }

    public Task SharesAsync(params int[] shares) => Eventually.TrueAsync(
        () => Working.Values.CountBy(static silo => silo).Select(static silo => silo.Value).Order()
            .SequenceEqual(shares),
        $"the shares are {string.Join(", ", shares)}");
}

[GrainType(Name)]
public sealed class PollerGrain(Witness witness) : SingletonGrain<Cursor>, IPollerGrain
{
    public const string Name = "poller";

    public async Task<long> AddAsync(string padding = "")
    {
        await WaitForHoldAsync();
        (State.Position, State.Padding) = (State.Position + 1, padding);
        await WriteStateAsync();
        return State.Position;
    }

    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => witness.RunAsync(
        this.GetGrainId().Key.ToString() ?? "", GrainContext.Address.SiloAddress!, hold.FencingToken, lost);
}

[SuppressMessage("Design", "CA1001", Justification = "The log holds nothing to dispose")]
public sealed class KeyedSingletonTests : TwoSilos
{
    private const string Name = PollerGrain.Name;

    private readonly Witness _witness = new();
    private readonly TestLog _log = new() { Least = LogLevel.Warning };
    private bool _hasClass = true;

    private CoordSingletonKeys Keys => Cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSingletonKeys>();

    [Fact]
    public async Task Keys_are_spread_and_only_a_silos_share_moves_when_it_comes_or_goes()
    {
        await AddAsync(24);
        await _witness.SharesAsync(12, 12);
        InProcessSiloHandle third = await Cluster.StartAdditionalSiloAsync();
        await _witness.SharesAsync(8, 8, 8);

        // A silo of a version without the class gets none.
        _hasClass = false;
        await Cluster.StartAdditionalSiloAsync();
        Dictionary<string, SiloAddress> before = new(_witness.Working);
        await Cluster.StopSiloAsync(third);
        await _witness.SharesAsync(12, 12);
        Assert.InRange(before.Count(key => !key.Value.Equals(_witness.Working.GetValueOrDefault(key.Key))), 8, 14);
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task Removing_a_key_stops_its_work_and_keeps_or_deletes_its_state()
    {
        IPollerGrain ann = Cluster.Client.GetGrain<IPollerGrain>("ann");
        await Assert.ThrowsAsync<KeyNotFoundException>(() => ann.AddAsync());
        await using CoordDataSource coord = Server.CreateDataSource(Patient);
        var outside = new CoordSingletonKeys(coord, Cluster.Options.ServiceId);
        await Assert.ThrowsAsync<KeyNotFoundException>(() => outside.AddAsync("pollr", "ann"));
        Assert.Equal((true, false), (await Keys.AddAsync(Name, "ann"), await outside.AddAsync(Name, "ann")));
        Assert.Equal(1, await ann.AddAsync());

        Assert.True(await outside.RemoveAsync(Name, "ann", keepState: true));
        Assert.Empty(_witness.Working);
        Assert.Empty(await Keys.ListAsync(Name));
        await Assert.ThrowsAsync<KeyNotFoundException>(() => ann.AddAsync());
        await Keys.AddAsync(Name, "ann");
        Assert.Equal(2, await ann.AddAsync());

        Assert.True(await Keys.RemoveAsync(Name, "ann", keepState: false));
        await Keys.AddAsync(Name, "ann");
        Assert.Equal(1, await ann.AddAsync());

        await Keys.RemoveAsync(Name, "ann", keepState: true);
        Assert.False(await Keys.RemoveAsync(Name, "ann", keepState: false));
        await Eventually.TrueAsync(
            async () => await coord.Current.ExistsAsync($"/orleans/{Cluster.Options.ServiceId}/singletons")
                is { NumChildren: 2 },
            "only the lists of classes and hosts are left");
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task Work_that_ignores_its_removal_cannot_write_and_is_waited_for()
    {
        var mayEnd = new TaskCompletionSource();
        _witness.Work = (_, _, _) => mayEnd.Task;
        await Keys.AddAsync(Name, "ann");
        IPollerGrain ann = Cluster.Client.GetGrain<IPollerGrain>("ann");
        Assert.Equal(1, await ann.AddAsync());
        await _witness.SharesAsync(1);
        Task<bool> removed = Keys.RemoveAsync(Name, "ann", keepState: false);
        await Eventually.TrueAsync(async () => await Keys.ListAsync(Name) is [], "the key is gone");
        Assert.False(removed.IsCompleted);

        await Keys.AddAsync(Name, "ann");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ann.AddAsync());
        _witness.Work = static (_, _, lost) => Task.Delay(Timeout.Infinite, lost);
        int runs = _witness.Runs;
        mayEnd.SetResult();
        await Eventually.TrueAsync(() => _witness.Runs > runs, "it runs again");
        Assert.Equal((true, 1), (await removed, await ann.AddAsync()));
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task A_singleton_can_remove_its_own_key()
    {
        _witness.Work = (key, _, lost) => Keys.RemoveAsync(Name, key, keepState: false, lost);
        await Keys.AddAsync(Name, "ann");
        await using CoordClient client = await Server.ConnectAsync(Patient);
        await Eventually.TrueAsync(
            async () => _witness.Runs > 0 && await Keys.ListAsync(Name) is []
                && await client.ExistsAsync($"/orleans/{Cluster.Options.ServiceId}/singletons/poller%2Fann") is null,
            "nothing of it is left");
    }

    [Fact]
    public async Task A_grain_can_be_paused_and_shows_its_error()
    {
        CoordSingletons singletons = Cluster.Silos[1].ServiceProvider.GetRequiredService<CoordSingletons>();
        IPollerGrain ann = Cluster.Client.GetGrain<IPollerGrain>("ann");
        await singletons.AddAsync(Name, "ann");
        Assert.Equal(1, await ann.AddAsync());
        Assert.True(await singletons.PauseAsync(Name, "ann"));
        await _witness.SharesAsync();
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => ann.AddAsync());
        Assert.Contains("is paused", refusal.Message, StringComparison.Ordinal);

        _witness.Work = static (_, _, _) => throw new IOException("No feed");
        Assert.True(await singletons.ResumeAsync(Name, "ann"));
        await Eventually.TrueAsync(
            async () => await singletons.GetAsync(Name, "ann") is { IsFailing: true,
            LastError: "IOException: No feed" },
            "the error is in its status");
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task A_silo_on_standby_gives_its_grains_away_and_takes_them_back()
    {
        await AddAsync(8);
        await _witness.SharesAsync(4, 4);
        var settings = (IConfigurationRoot)Cluster.Silos[0].ServiceProvider.GetRequiredService<IConfiguration>();
        settings["Coord:Standby"] = "true";
        settings.Reload();
        await _witness.SharesAsync(8);
        Assert.DoesNotContain(Cluster.Silos[0].SiloAddress, _witness.Working.Values);
        settings["Coord:Standby"] = "false";
        settings.Reload();
        await _witness.SharesAsync(4, 4);
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task Grains_start_elsewhere_although_a_silo_remembers_them_on_one_that_is_on_standby()
    {
        await AddAsync(32);
        await _witness.SharesAsync(16, 16);
        (IServiceProvider resting, IServiceProvider other) =
            (Cluster.Silos[0].ServiceProvider, Cluster.Silos[1].ServiceProvider);
        string[] keys = [.. Enumerable.Range(0, 32).Select(static key => $"tenant-{key}")];

        // The calls fill the other silo's directory cache. The pause ends the activations without telling that cache.
        IGrainFactory grains = other.GetRequiredService<IGrainFactory>();
        await Task.WhenAll(keys.Select(key => grains.GetGrain<ISingletonGrain>(GrainId.Create(Name, key)).WakeAsync()));
        CoordSingletons singletons = other.GetRequiredService<CoordSingletons>();
        await Task.WhenAll(keys.Select(key => singletons.PauseAsync(Name, key)));
        await _witness.SharesAsync();

        var settings = (IConfigurationRoot)resting.GetRequiredService<IConfiguration>();
        settings["Coord:Standby"] = "true";
        settings.Reload();
        await Task.WhenAll(keys.Select(key => singletons.ResumeAsync(Name, key)));
        await _witness.SharesAsync(32);
        Assert.DoesNotContain(Cluster.Silos[0].SiloAddress, _witness.Working.Values);
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task A_key_is_any_text()
    {
        string[] keys = ["", " ", "..", "a/b", "A/B", "a%2Fb", "line\nbreak\0", "Köln 😀", new string('ü', 500)];
        await Task.WhenAll(keys.Select(key => Keys.AddAsync(Name, key)));
        await _witness.SharesAsync(4, 5);
        Assert.Equal(keys.Order(StringComparer.Ordinal), await Keys.ListAsync(Name));
        Assert.Equal(keys.Order(StringComparer.Ordinal), _witness.Working.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Keys_that_fail_on_one_silo_work_on_the_other_and_the_cause_is_logged_once()
    {
        SiloAddress broken = Cluster.Silos[0].SiloAddress;
        _witness.Work = (key, silo, lost) =>
            silo.Equals(broken) ? throw new IOException($"No disk for {key}") : Task.Delay(Timeout.Infinite, lost);
        await AddAsync(20);
        await _witness.SharesAsync(20);
        Assert.Equal(1, _log.Lines.Count(static line => line is (642, > LogLevel.Debug, _)));
        Assert.Empty(_witness.Faults);
    }

    [Fact]
    public async Task A_singleton_that_returns_again_and_again_moves_to_a_new_silo_too()
    {
        var seen = new ConcurrentDictionary<SiloAddress, bool>();
        _witness.Work = (_, silo, _) => Task.FromResult(seen[silo] = true);
        await AddAsync(6);
        await Eventually.TrueAsync(() => _witness.Runs > 12, "they run again");
        SiloAddress third = (await Cluster.StartAdditionalSiloAsync()).SiloAddress;
        await Eventually.TrueAsync(() => seen.ContainsKey(third), "one runs on the new silo");
    }

    [Fact]
    public async Task The_next_silo_stands_in_for_one_that_does_not_start_its_keys()
    {
        await using CoordDataSource coord = Server.CreateDataSource(Patient);
        await Keys.ListAsync(Name);
        await using CoordHandle idle = await coord
            .CreateGroup($"/orleans/{Cluster.Options.ServiceId}/singletons/hosts/{Cluster.Options.ClusterId}")
            .JoinAsync("127.0.0.1:1@1", "poller"u8.ToArray());
        await AddAsync(3);
        await Eventually.TrueAsync(() => _witness.Working.Count == 3, "all keys work");
    }

    [Fact]
    public async Task Keys_that_were_refused_while_silos_came_and_went_start_when_they_may()
    {
        await using CoordDataSource coord = Server.CreateDataSource(Patient);
        string root = $"/orleans/{Cluster.Options.ServiceId}/singletons";
        CoordGroup hosts = coord.CreateGroup($"{root}/hosts/{Cluster.Options.ClusterId}");
        await Eventually.TrueAsync(async () => (await hosts.GetMembersAsync()).Count == 2, "both silos are hosts");
        await coord.Current.SetAclAsync(root, [new(Permissions.All & ~Permissions.Create, "world", "anyone")]);
        await AddAsync(12);
        await Eventually.TrueAsync(() => _log.Lines.Any(static line => line is (643, _, _)), "a lock is refused");

        // For a moment, neither silo is among the first two of some keys. No lock changes meanwhile.
        CoordHandle[] others = await Task.WhenAll(
            Enumerable.Range(1, 10).Select(port => hosts.JoinAsync($"127.0.0.1:{port}@1", "poller"u8.ToArray())));
        await Task.Delay(TimeSpan.FromSeconds(2));
        await Task.WhenAll(others.Select(static other => other.DisposeAsync().AsTask()));
        await coord.Current.SetAclAsync(root, [new(Permissions.All, "world", "anyone")]);
        await Eventually.TrueAsync(() => _witness.Working.Count == 12, "all keys work");
    }

    [Fact]
    public Task A_call_with_a_key_that_is_too_long_finds_no_key() => Assert.ThrowsAsync<KeyNotFoundException>(
        () => Cluster.Client.GetGrain<IPollerGrain>(new string('ü', 501)).AddAsync().Soon());

    [Fact]
    public void Orleans_does_not_move_singletons_to_balance_its_silos() => Assert.Contains(
        "immovable",
        Cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest
            .Grains[GrainType.Create(Name)].Properties.Keys);

    protected override void Configure(ISiloBuilder silo)
    {
        ((IConfigurationBuilder)silo.Configuration).AddInMemoryCollection();
        silo.Services.AddSingleton(_witness).AddSingleton<ILoggerProvider>(new OneLog(_log));
        if (_hasClass)
        {
            silo.AddCoordSingletonByKey<PollerGrain>();
        }
    }

    private async Task AddAsync(int keys) =>
        await Task.WhenAll(Enumerable.Range(0, keys).Select(key => Keys.AddAsync(Name, $"tenant-{key}")));

    private sealed class OneLog(ILogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose()
        {
        }
    }
}

public sealed class SpreadSingletonTests : TwoSilos
{
    private readonly Witness _witness = new();

    [Fact]
    public async Task Fixed_singletons_are_spread_again_after_a_rolling_restart()
    {
        await _witness.SharesAsync(5, 5);
        foreach (InProcessSiloHandle silo in Cluster.Silos.ToArray())
        {
            await Cluster.StartAdditionalSiloAsync();
            await Cluster.StopSiloAsync(silo);
        }

        await _witness.SharesAsync(5, 5);
        Assert.Empty(_witness.Faults);
    }

    protected override void Configure(ISiloBuilder silo)
    {
        silo.Services.AddSingleton(_witness);
        for (int key = 0; key < 10; key++)
        {
            silo.AddCoordSingleton<PollerGrain>($"{key}");
        }
    }
}

public sealed class KeysInAFullTreeTests
{
    [Fact]
    public async Task Adding_is_refused_and_all_keys_go_on_also_after_a_restart()
    {
        await using var cluster = new OwnCluster();
        var witness = new Witness();
        (IHost silo, CoordSingletonKeys keys) = await StartAsync();
        int added = 0;
        Exception? refusal;
        while ((refusal = await Record.ExceptionAsync(() => keys.AddAsync(PollerGrain.Name, $"{added}"))) is null)
        {
            Assert.True(++added < 1000, "the tree has a limit");
        }

        Assert.Contains("Coord:MaxTreeBytes", refusal.Message, StringComparison.Ordinal);
        Assert.False(await keys.AddAsync(PollerGrain.Name, "0"));
        await witness.SharesAsync(added);

        await cluster.StopAsync(silo);
        (silo, keys) = await StartAsync(treeBytes: 20_000);
        await witness.SharesAsync(added);
        IPollerGrain poller = silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IPollerGrain>("0");
        Assert.Equal(1, await poller.AddAsync());
        await Assert.ThrowsAnyAsync<CoordException>(() => poller.AddAsync(new string('x', 1000)));
        Assert.True(await keys.RemoveAsync(PollerGrain.Name, "0", keepState: false));

        async Task<(IHost, CoordSingletonKeys)> StartAsync(int treeBytes = 100_000)
        {
            IHost host = await cluster.StartAsync(silo => silo
                .UseCoordCluster(options =>
                {
                    cluster.Member(options);
                    options.Settings["MaxTreeBytes"] = $"{treeBytes}";
                })
                .AddCoordSingletonByKey<PollerGrain>().Services.AddSingleton(witness));
            return (host, host.Services.GetRequiredService<CoordSingletonKeys>());
        }
    }
}
