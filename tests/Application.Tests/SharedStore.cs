using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Server;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Application.Tests;

/// <summary>A durable grain storage in memory, which outlives the silos and can have the faults of real ones.</summary>
internal sealed class SharedStore
{
    private readonly Dictionary<string, (BinaryData? Data, string Etag)> _rows = [];
    private long _etags;

    /// <summary>The silos that do not reach it.</summary>
    public ConcurrentDictionary<SiloAddress, bool> CutOff { get; } = [];

    /// <summary>What a write of so many bytes throws; null for nothing.</summary>
    public Func<int, Exception?> Refuses { get; set; } = static _ => null;

    /// <summary>
    /// Runs in the midst of each insert, with its key. Like Orleans' tables, the store looks for the row before that,
    /// and two inserts that both saw none make two rows.
    /// </summary>
    public Func<string, Task>? DuringInsert { get; set; }

    /// <summary>The keys with two rows. Reading them fails, as on PostgreSQL.</summary>
    public ConcurrentDictionary<string, bool> Doubled { get; } = [];

    public bool IsAway { get; set; }

    public bool IgnoresEtags { get; set; }

    /// <summary>So many further calls get a dead connection, and never an answer.</summary>
    public ConcurrentBag<bool> DeadConnections { get; } = [];

    /// <summary>How often a state was cleared.</summary>
    public int Clears { get; private set; }

    public long Writes => Interlocked.Read(ref _etags);

    public Dictionary<string, (BinaryData? Data, string Etag)> Rows
    {
        get
        {
            lock (_rows)
            {
                return new(_rows);
            }
        }

        set
        {
            lock (_rows)
            {
                _rows.Clear();
                value.ToList().ForEach(row => _rows.Add(row.Key, row.Value));
            }
        }
    }

    /// <summary>One silo's provider, which finds its serializer as Orleans' own do.</summary>
    public IGrainStorage For(IServiceProvider silo) => new Provider(
        this, silo.GetRequiredService<ILocalSiloDetails>().SiloAddress,
        silo.GetRequiredService<IOptionsMonitor<ProviderOptions>>().Get("log").GrainStorageSerializer
            ?? silo.GetRequiredService<IGrainStorageSerializer>());

    private sealed class ProviderOptions : IStorageProviderSerializerOptions
    {
        public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;
    }

    private sealed class Provider(SharedStore store, SiloAddress silo, IGrainStorageSerializer serializer)
        : IGrainStorage, ILifecycleParticipant<ISiloLifecycle>
    {
        private bool _isStarted;

        // Orleans' own providers connect in this stage too.
        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
            "store", ServiceLifecycleStage.ApplicationServices, _ => CallAsync(() => _isStarted = true, starts: true));

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => CallAsync(() =>
        {
            if (store.Doubled.ContainsKey($"{grainId}"))
            {
                throw new InvalidOperationException("Sequence contains more than one element");
            }

            (BinaryData? data, grainState.ETag) = store._rows.GetValueOrDefault($"{grainId}");
            grainState.RecordExists = data is not null;
            grainState.State = data is null ? grainState.State : serializer.Deserialize<T>(data)!;
        });

        public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            string key = $"{grainId}";
            bool sawNoRow = store.DuringInsert is not null && grainState.ETag is null && !store.Rows.ContainsKey(key);
            await (sawNoRow ? store.DuringInsert!(key) : Task.CompletedTask);
            await CallAsync(() =>
            {
                if (sawNoRow && store._rows.Remove(key))
                {
                    store.Doubled[key] = true;
                }

                BinaryData data = serializer.Serialize(grainState.State);
                grainState.ETag = store.Refuses(data.ToMemory().Length) is { } refusal
                    ? throw refusal
                    : Put(key, data, grainState.ETag);
                grainState.RecordExists = true;
            });
        }

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => CallAsync(() =>
        {
            Put($"{grainId}", null, grainState.ETag);
            store._rows.Remove($"{grainId}");
            store.Clears++;
        });

        private string Put(string key, BinaryData? data, string? etag)
        {
            if (store._rows.GetValueOrDefault(key).Etag != etag && !store.IgnoresEtags)
            {
                throw new InconsistentStateException(key);
            }

            store._rows[key] = (data, (++store._etags).ToString(CultureInfo.InvariantCulture));
            return store._rows[key].Etag;
        }

        private async Task CallAsync(Action call, bool starts = false)
        {
            await Task.Yield();
            await (store.DeadConnections.TryTake(out _) ? new TaskCompletionSource().Task : Task.CompletedTask);
            Assert.True(starts || _isStarted);
            if (store.IsAway || store.CutOff.ContainsKey(silo))
            {
                throw new TimeoutException("No route to the store");
            }

            lock (store._rows)
            {
                call();
            }
        }
    }
}

/// <summary>Identical silos in this process, with their log in a <see cref="SharedStore"/>.</summary>
internal sealed class StoreCluster : IAsyncDisposable
{
    private readonly InProcessTestCluster _cluster;

    public StoreCluster(SharedStore store, string clusterId = "blue")
    {
        var builder = new InProcessTestClusterBuilder(0);
        (builder.Options.ClusterId, builder.Options.ServiceId) = (clusterId, "shop");
        (builder.Options.InitializeClientOnDeploy, builder.Options.ConfigureFileLogging) = (false, false);
        builder.ConfigureSilo((_, silo) =>
        {
            silo.Services.AddSingleton<ILoggerFactory>(Log).AddHealthChecks().AddCoordOwner();
            if (!HasCoord)
            {
                return;
            }

            silo.Services.AddKeyedSingleton("log", (services, _) => store.For(services));
            silo.Services.AddSingleton(static services =>
                (ILifecycleParticipant<ISiloLifecycle>)services.GetRequiredKeyedService<IGrainStorage>("log"));
            silo.Services.AddCoordGrainClient(Client);
            // On a busy machine no silo may be declared dead, because it would end the tests' process.
            silo.Configure<ClusterMembershipOptions>(static options => options.ProbeTimeout = Eventually.Patience)
                .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Eventually.Patience);
            Silo(silo.AddCoord(coord =>
            {
                (coord.GrainStorage, coord.TickTime) = ("log", Eventually.Patience / 10);
                Coord(coord);
            }));
        });
        builder.ConfigureClient(static client => client.Services.AddCoordGrainClient());
        _cluster = builder.Build();
    }

    public TestLog Log { get; } = new() { Least = LogLevel.Information };

    /// <summary>Further options of the silos that start from now on.</summary>
    public Action<CoordSiloOptions> Coord { get; set; } = static _ => { };

    /// <summary>The options of their sessions.</summary>
    public Action<CoordClientOptions> Client { get; set; } = Patient;

    /// <summary>Whether they call <c>AddCoord</c> at all.</summary>
    public bool HasCoord { get; set; } = true;

    /// <summary>Further services of the silos that start from now on.</summary>
    public Action<ISiloBuilder> Silo { get; set; } = static _ => { };

    public List<InProcessSiloHandle> Silos { get; } = [];

    public static void Patient(CoordClientOptions options) => options.SessionTimeout =
        options.ConnectTimeout = options.OperationTimeout = Eventually.Patience;

    public static CoordDataSource SourceOf(InProcessSiloHandle silo) =>
        silo.ServiceProvider.GetRequiredService<CoordDataSource>();

    public static Task<System.Net.IPEndPoint?> ServingAsync(InProcessSiloHandle silo) =>
        silo.ServiceProvider.GetRequiredService<CoordSilo>().Serving.Soon();

    public static HealthReportEntry HealthOf(InProcessSiloHandle silo) => silo.ServiceProvider
        .GetRequiredService<HealthCheckService>().CheckHealthAsync().GetAwaiter().GetResult().Entries["coord-owner"];

    public static Task SaysAsync(InProcessSiloHandle silo, string words) => Eventually.TrueAsync(
        () => HealthOf(silo) is { Status: HealthStatus.Unhealthy, Description: { } text }
            && text.Contains(words, StringComparison.Ordinal),
        $"the health check says '{words}'");

    public async Task<InProcessSiloHandle> StartAsync()
    {
        Silos.Add(await _cluster.StartAdditionalSiloAsync().Soon());
        return Silos[^1];
    }

    public Task StopAsync(InProcessSiloHandle silo)
    {
        Silos.Remove(silo);
        return _cluster.StopSiloAsync(silo).Soon();
    }

    /// <summary>Waits for a healthy owner.</summary>
    public async Task<InProcessSiloHandle> OwnerAsync(InProcessSiloHandle? other = null)
    {
        InProcessSiloHandle? owner = null;
        await Eventually.TrueAsync(
            () => (owner = Silos.Find(silo => silo != other
                && HealthOf(silo) is { Status: HealthStatus.Healthy } health && (bool)health.Data["isOwner"])) != null,
            "a silo owns the log");
        return owner!;
    }

    public async Task<IClusterClient> ConnectClientAsync()
    {
        await _cluster.InitializeClientAsync().Soon();
        return _cluster.Client;
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
