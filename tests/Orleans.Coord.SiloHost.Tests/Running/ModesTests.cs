using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Server.Owner;
using Orleans.Coord.Tcp;
using Orleans.Hosting;
using Orleans.Storage;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Each way of <c>docs/start/ways.md</c> starts, takes writes, and has what that page says.</summary>
public sealed class ModesTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-modes-").FullName;
    private readonly string _key = EnsembleKey.NewText();
    private readonly string _member = $"127.0.0.1:{FreePorts.Find()}";
    private readonly Stack<Func<Task>> _stops = [];
    private readonly MemoryDatabase _database = new();
    private SiloDescription? _description;

    private string Data => Path.Combine(_folder, "data");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await StopAllAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("coord up", true, true)]
    [InlineData("coord up --cluster", true, true)]
    [InlineData("coord up --cluster --host standalone", false, false)]
    [InlineData("coord up with Members", false, false)]
    [InlineData("CoordServer", false, false)]
    [InlineData("UseCoordCluster", true, true)]
    [InlineData("UseCoordCluster with KeepClustering", true, true)]
    [InlineData("coord up with a database", true, false)]
    [InlineData("AddCoord", true, false)]
    public async Task Each_way_to_start_takes_writes(string way, bool hasGrains, bool hasNamespaces)
    {
        (string, string)[] cluster = [("Cluster", _member), ("EnsembleKey", _key)];
        (int port, IGrainFactory? grains) = await (way switch
        {
            "coord up" => StartedAsync(UpAsync()),
            "coord up --cluster" => StartedAsync(UpAsync(cluster)),
            "coord up --cluster --host standalone" => StartedAsync(UpAsync([.. cluster, ("Host", "standalone")])),
            "coord up with Members" => StartedAsync(UpAsync(("Members", $"1={_member}"))),
            "CoordServer" => ServerAsync(),
            "UseCoordCluster" => ApplicationAsync(silo => silo.UseCoordCluster(Member)),
            "UseCoordCluster with KeepClustering" => ApplicationAsync(silo => silo
                .UseLocalhostClustering(FreePorts.Find(), FreePorts.Find())
                .UseCoordCluster(options =>
                {
                    Member(options);
                    options.KeepClustering = true;
                })),
            "coord up with a database" => StartedAsync(UpInStoreAsync()),
            _ => ApplicationAsync(silo => _database.AddStore(silo)
                .UseLocalhostClustering(FreePorts.Find(), FreePorts.Find())
                .AddCoord(options => (options.GrainStorage, options.ClientPort) = ("coord", 0))),
        }).Soon();

        await using CoordClient client = await ConnectAsync(port);
        await client.CreateAsync("/written", new byte[] { 7 });
        Assert.Equal(hasGrains, grains is not null);
        Assert.True(grains is null || (await grains.GetGrain<IZnodeGrain>("/written").GetAsync()).Data is [7]);
        Assert.Equal(hasNamespaces, _description!.CarriesNamespaces);

        void Member(CoordClusterOptions options) =>
            (options.Members, options.Key, options.DataDirectory, options.ClientPort) = (_member, _key, Data, 0);
    }

    [Fact]
    public async Task A_lone_silo_opens_the_data_of_a_server_and_keeps_its_key_to_itself()
    {
        await using (CoordClient writer = await ConnectAsync((await ServerAsync()).Port))
        {
            await writer.CreateAsync("/kept");
        }

        await StopAllAsync();
        SiloComposition silo = await UpAsync(("ClientAddress", "*"), ("AllowAnonymous", "none"));
        await using CoordClient reader = await ConnectAsync(silo.Gateway!.EndPoint.Port);

        Assert.NotNull(await reader.ExistsAsync("/kept"));
        Assert.Null(silo.Description.Warning);
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(Path.Combine(Data, "ensemble.key"))
            == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        // Curator would leave the address that works for the one in this znode.
        Assert.DoesNotContain(";", (await reader.GetAsync("/zookeeper/config")).GetText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_of_a_group_does_not_start_as_a_lone_silo()
    {
        string members = $"1={_member},2=127.0.0.1:{FreePorts.Find()}";
        await OpenAsync(("Members", members));
        await StopAllAsync();

        Exception refusal = await Assert.ThrowsAsync<StartupException>(() => OpenAsync());
        Assert.Contains("cannot run alone", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_of_the_storage_does_not_hide_the_tree()
    {
        await OpenAsync(("Storage", "GrainStorage"), ("Database", "Host=none"));
        await StopAllAsync();
        Exception ofDisk = await Assert.ThrowsAsync<StartupException>(() => OpenAsync());
        File.Delete(Path.Combine(Data, "IN-DATABASE"));
        await OpenAsync();
        Exception ofStore = await Assert.ThrowsAsync<StartupException>(
            () => OpenAsync(("Storage", "GrainStorage"), ("Database", "Host=none")));

        Assert.All(
            [ofDisk, ofStore], static e => Assert.Contains("would be empty", e.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task With_a_database_each_silo_has_probes_and_the_admin_commands_follow_the_owner()
    {
        int[] ports = FreePorts.Find(2);
        SiloComposition first = await UpInStoreAsync(("AdminPort", $"{ports[0]}"));
        SiloComposition second = await UpInStoreAsync(("AdminPort", $"{ports[1]}"), ("DataDirectory", Data + "2"));
        await using (CoordClient client = await ConnectAsync(second.Gateway!.EndPoint.Port))
        {
            await client.CreateAsync("/carried");
        }

        foreach (string path in (string[])["/livez", "/readyz", "/healthz", "/metrics"])
        {
            await AnswersAsync(ports[0], path, HttpStatusCode.OK);
            await AnswersAsync(ports[1], path, HttpStatusCode.OK);
        }

        await AnswersAsync(ports[0], "/commands/mntr", HttpStatusCode.OK, "znode_count");
        await AnswersAsync(ports[1], "/commands/mntr", HttpStatusCode.ServiceUnavailable, "owns the log");
        await first.DisposeAsync();
        await AnswersAsync(ports[1], "/commands/mntr", HttpStatusCode.OK, "znode_count");

        static Task AnswersAsync(int port, string path, HttpStatusCode status, string words = "") =>
            Eventually.TrueAsync(
                async () =>
                {
                    using var http = new HttpClient();
                    using HttpResponseMessage answer = await http.GetAsync(new Uri($"http://127.0.0.1:{port}{path}"));
                    return answer.StatusCode == status
                        && (await answer.Content.ReadAsStringAsync()).Contains(words, StringComparison.Ordinal);
                },
                $"{status} for {path}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Servers_with_one_list_in_either_spelling_are_one_group(bool isOfZooKeeper)
    {
        string[] addresses = [.. FreePorts.Find(3).Select(static port => $"127.0.0.1:{port}")];
        string list = string.Join(',', addresses.Select(static (address, i) => $"{i + 1}={address}"));
        CoordServer[] servers = await Task.WhenAll(addresses.Select((address, i) =>
        {
            var options = new CoordServerOptions
            {
                DataDirectory = Data + i, EnsembleKey = _key, Settings = { ["ElectionTimeoutMs"] = "2000" },
            };
            if (isOfZooKeeper)
            {
                (options.Members, options.ReplicaId) = (list, i + 1);
            }
            else
            {
                (options.Settings["Cluster"], options.Settings["MemberAddress"]) = (list, address);
            }

            return CoordServer.StartAsync(options);
        })).Soon();
        _stops.Push(() => Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask())));

        int holders = 0;
        foreach (CoordServer server in servers)
        {
            await using CoordClient client = await ConnectAsync(server.EndPoint.Port);
            holders += (await client.TryCreateAsync("/only-once")).Succeeded ? 1 : 0;
        }

        Assert.Equal(1, holders);
    }

    [Theory]
    [InlineData("JoinIfUnlisted", "true")]
    [InlineData("Join", "true")]
    [InlineData("Voters", "1,2,3")]
    [InlineData("Database", "Host=db")]
    [InlineData("OtlpEndpoint", "http://127.0.0.1:1")]
    [InlineData("TrustNetwork", "true")]
    public async Task A_server_does_not_start_with_a_setting_that_it_would_ignore(string name, string value)
    {
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(
            new CoordServerOptions { DataDirectory = Data, Settings = { [name] = value } }));
        Assert.Contains(name, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_silo_has_one_replica() => Assert.Contains(
        "only once",
        Assert.Throws<CoordServerException>(() => Host.CreateEmptyApplicationBuilder(new()).UseOrleans(
            static silo => silo.AddCoord(static one => one.GrainStorage = "a")
                .AddCoord(static other => other.GrainStorage = "b"))).Message,
        StringComparison.Ordinal);

    private static Task<CoordClient> ConnectAsync(int port) => CoordClient.ConnectAsync(new CoordClientOptions
    {
        ConnectionString = $"127.0.0.1:{port}", ConnectTimeout = Eventually.Patience,
        SessionTimeout = TimeSpan.FromSeconds(40),
    });

    private static async Task<(int, IGrainFactory?)> StartedAsync(Task<SiloComposition> starting)
    {
        SiloComposition silo = await starting;
        IServiceProvider? services = silo.Grains is { } orleans ? await orleans.Started : null;
        return (silo.Gateway!.EndPoint.Port, services?.GetRequiredService<IGrainFactory>());
    }

    private async Task StopAllAsync()
    {
        while (_stops.TryPop(out Func<Task>? stop))
        {
            await stop();
        }
    }

    private async Task<SiloComposition> OpenAsync(params (string Name, string Value)[] given)
    {
        CoordSettings settings = SettingsLoader.Bind(
            given.Prepend(("DataDirectory", Data)).Prepend(("ClientPort", "0"))
                .Select(static one => KeyValuePair.Create(one.Item1, (string?)one.Item2)));
        _description = SiloDescription.Of(settings, database: settings.Database.Length > 0 ? _database : null);
        SiloComposition silo = await SiloComposition.OpenAsync(_description, NullLoggerFactory.Instance);
        _stops.Push(() => silo.DisposeAsync().AsTask());
        return silo;
    }

    private async Task<SiloComposition> UpAsync(params (string Name, string Value)[] given)
    {
        SiloComposition silo = await OpenAsync(given);
        await silo.ServeAsync(CancellationToken.None).Soon();
        return silo;
    }

    private Task<SiloComposition> UpInStoreAsync(params (string Name, string Value)[] given) =>
        UpAsync([("Storage", "GrainStorage"), ("Database", "Host=none"), .. given]);

    private async Task<(int, IGrainFactory?)> ApplicationAsync(Action<ISiloBuilder> configure)
    {
        IHost host = Host.CreateEmptyApplicationBuilder(new()).UseOrleans(configure).Build();
        _stops.Push(async () =>
        {
            await host.StopAsync();
            host.Dispose();
        });
        await host.StartAsync();
        IPEndPoint? clients = await host.Services.GetRequiredService<CoordSilo>().Serving;
        _description = host.Services.GetRequiredService<SiloOrleans>().Description;
        return (clients!.Port, host.Services.GetRequiredService<IGrainFactory>());
    }

    private async Task<(int Port, IGrainFactory?)> ServerAsync()
    {
        var options = new CoordServerOptions { DataDirectory = Data };
        CoordServer server = await CoordServer.StartAsync(options);
        _stops.Push(() => server.DisposeAsync().AsTask());
        _description = options.Describe(disk: null);
        return (server.EndPoint.Port, null);
    }

    // The suite `diskless` has the real one.
    private sealed class MemoryDatabase : IClusterDatabase, IGrainStorage
    {
        private readonly MemorySiloTable _silos = new();
        private readonly Dictionary<GrainId, (object? State, string ETag)> _states = [];

        public string Name => "memory";

        public Task PrepareAsync(CancellationToken cancelled) => Task.CompletedTask;

        public Task<bool> IsFreeAsync(Orleans.Runtime.SiloAddress silo, CancellationToken cancelled) =>
            Task.FromResult(true);

        public void NoteSession(long sessionId) => throw new NotSupportedException("The program has no session.");

        public Task<DateTimeOffset> ReadClockAsync() => Task.FromResult(DateTimeOffset.UtcNow);

        public long[] TakeLeftSessions() => [];

        public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) => work();

        public void Configure(ISiloBuilder silo) => AddStore(silo).Services
            .AddSingleton<ISiloTableStore>(_silos).AddSingleton<IMembershipTable, StoredMembershipTable>();

        public ISiloBuilder AddStore(ISiloBuilder silo) => silo.ConfigureServices(
            services => services.AddKeyedSingleton<IGrainStorage>(IClusterDatabase.ProviderName, this));

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            lock (_states)
            {
                if (_states.TryGetValue(grainId, out (object? State, string ETag) found))
                {
                    (grainState.State, grainState.ETag, grainState.RecordExists) = ((T)found.State!, found.ETag, true);
                }

                return Task.CompletedTask;
            }
        }

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => ChangeAsync(
            grainId, grainState, () => _states[grainId] = (grainState.State, grainState.ETag = $"{Guid.NewGuid()}"));

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            ChangeAsync(grainId, grainState, () => _states.Remove(grainId));

        private Task ChangeAsync<T>(GrainId id, IGrainState<T> state, Action change)
        {
            lock (_states)
            {
                if (_states.GetValueOrDefault(id).ETag != state.ETag)
                {
                    return Task.FromException(new InconsistentStateException("The etag is old."));
                }

                change();
                return Task.CompletedTask;
            }
        }
    }
}
