using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Tcp;
using Orleans.Coord.Wal;
using Orleans.Hosting;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Each row of <c>docs/MODES.md</c> starts, takes writes, and has what the row says.</summary>
public sealed class ModesTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-modes-").FullName;
    private readonly string _key = EnsembleKey.NewText();
    private readonly string _member = $"127.0.0.1:{FreePorts.Find()}";
    private readonly Stack<Func<Task>> _stops = [];

    /// <summary>The way to start, and the columns for grains and namespaces.</summary>
    public static TheoryData<string, bool, bool> Rows
    {
        get
        {
            string folder = AppContext.BaseDirectory;
            while (!File.Exists(Path.Combine(folder, "Orleans.Coord.sln")))
            {
                folder = Path.GetDirectoryName(folder)!;
            }

            var rows = new TheoryData<string, bool, bool>();
            foreach (string[] cells in File.ReadLines(Path.Combine(folder, "docs", "MODES.md"))
                .Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
                .Select(static line => line.Replace("`", "", StringComparison.Ordinal)
                    .Split('|', StringSplitOptions.TrimEntries)))
            {
                rows.Add(cells[1], cells[3] == "yes", cells[4] == "yes");
            }

            return rows;
        }
    }

    private string Data => Path.Combine(_folder, "data");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (_stops.TryPop(out Func<Task>? stop))
        {
            await stop();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Rows))]
    public async Task Each_way_to_start_takes_writes(string way, bool hasGrains, bool hasNamespaces)
    {
        (string, string)[] cluster = [("Cluster", _member), ("EnsembleKey", _key)];
        (int port, IGrainFactory? grains) = await (way switch
        {
            "coord up --cluster a,b,c" => UpAsync(cluster),
            "UseCoordCluster" => ApplicationAsync(silo => silo.UseCoordCluster(options =>
            {
                (options.Members, options.Key, options.DataDirectory, options.ClientPort) = (_member, _key, Data, 0);
                options.Settings["NamespaceMemoryBytes"] = $"{1 << 30}";
            })),
            "coord up" => UpAsync(),
            "coord up with Voters" => UpAsync(("Voters", "1")),
            "coord up with Storage=GrainStorage" =>
                UpAsync(("Voters", "1"), ("Storage", "GrainStorage"), ("Database", "Host=none")),
            "coord up --cluster a,b,c --host standalone" => UpAsync([.. cluster, ("Host", "standalone")]),
            "coord up with Members" => UpAsync(("Members", $"1={_member}")),
            "AddCoord" => ApplicationAsync(silo => silo
                .UseLocalhostClustering(FreePorts.Find(), FreePorts.Find())
                .AddCoord(options =>
                {
                    (options.DataDirectory, options.ClientPort) = (Data, 0);
                    options.Settings["NamespaceMemoryBytes"] = $"{1 << 30}";
                })),
            "AddCoord with GrainStorage" => ApplicationAsync(silo => silo
                .UseLocalhostClustering(FreePorts.Find(), FreePorts.Find())
                .AddMemoryGrainStorage("coord")
                .AddCoord(options => (options.GrainStorage, options.ClientPort) = ("coord", 0))),
            "CoordServer" => ServerAsync(),
            _ => throw new InvalidOperationException($"No test starts '{way}'."),
        }).Soon();

        await using CoordClient client = await CoordClient.ConnectAsync(new CoordClientOptions
        {
            ConnectionString = $"127.0.0.1:{port}", ConnectTimeout = Eventually.Patience,
            SessionTimeout = TimeSpan.FromSeconds(40),
        });
        await client.CreateAsync("/written", new byte[] { 7 });
        Assert.Equal(hasGrains, grains is not null);
        Assert.True(grains is null || (await grains.GetGrain<IZnodeGrain>("/written").GetAsync()).Data is [7]);
        Assert.Equal(hasNamespaces, Description?.CarriesNamespaces ?? false);
    }

    [Fact]
    public async Task Servers_with_one_Cluster_setting_are_one_group()
    {
        string[] addresses = [.. FreePorts.Find(3).Select(static port => $"127.0.0.1:{port}")];
        CoordServer[] servers = await Task.WhenAll(addresses.Select(address => CoordServer.StartAsync(
            new CoordServerOptions
            {
                EnsembleKey = _key,
                Settings =
                {
                    ["Cluster"] = string.Join(',', addresses), ["MemberAddress"] = address,
                    ["ElectionTimeoutMs"] = "2000",
                },
            }))).Soon();
        _stops.Push(() => Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask())));

        int holders = 0;
        foreach (CoordServer server in servers)
        {
            await using CoordClient client = await CoordClient.ConnectAsync(new CoordClientOptions
            {
                ConnectionString = server.ConnectionString, ConnectTimeout = Eventually.Patience,
                SessionTimeout = TimeSpan.FromSeconds(40),
            });
            holders += (await client.TryCreateAsync("/only-once")).Succeeded ? 1 : 0;
        }

        Assert.Equal(1, holders);
    }

    [Theory]
    [InlineData("JoinIfUnlisted", "true")]
    [InlineData("Join", "true")]
    [InlineData("Voters", "1,2,3")]
    [InlineData("Database", "Host=db")]
    public async Task A_server_does_not_serve_alone_with_a_setting_that_names_a_group(string name, string value)
    {
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(
            () => CoordServer.StartAsync(new CoordServerOptions { Settings = { [name] = value } }));
        Assert.Contains(name, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("OtlpEndpoint", "http://127.0.0.1:1")]
    [InlineData("TrustNetwork", "true")]
    public async Task A_server_names_a_setting_that_it_does_not_use(string name, string value)
    {
        var log = new TestLog();
        await (await CoordServer.StartAsync(
            new CoordServerOptions { LoggerFactory = log, Settings = { [name] = value } })).DisposeAsync();
        Assert.Contains($"Coord:{name} has no effect", Assert.Single(log.Lines, static line => line.Id == 425).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_silo_has_one_replica() => Assert.Contains(
        "only once",
        Assert.Throws<CoordServerException>(
            () => Host.CreateEmptyApplicationBuilder(new()).UseOrleans(static silo => silo.AddCoord().AddCoord()))
            .Message,
        StringComparison.Ordinal);

    private SiloDescription? Description { get; set; }

    private async Task<(int, IGrainFactory?)> UpAsync(params (string Name, string Value)[] given)
    {
        CoordSettings settings = SettingsLoader.Bind(
            given.Append(("DataDirectory", Data)).Append(("ClientPort", "0"))
                .Select(static one => KeyValuePair.Create(one.Item1, (string?)one.Item2)));
        Description = SiloDescription.Of(
            settings, database: settings.Database.Length > 0 ? new MemoryDatabase(_folder) : null);
        SiloComposition silo = await SiloComposition.OpenAsync(Description, NullLoggerFactory.Instance);
        _stops.Push(() => silo.DisposeAsync().AsTask());
        await silo.ServeAsync(CancellationToken.None);
        await silo.Started;
        IServiceProvider? services = silo.Grains is OwnOrleans own ? await own.JoinAsync() : null;
        return (silo.Root.ClientEndPoint.Port, services?.GetRequiredService<IGrainFactory>());
    }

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
        // A silo whose log is in a store has no replica of its own.
        Description = host.Services.GetService<SiloOrleans>()?.Description;
        return (clients!.Port, host.Services.GetRequiredService<IGrainFactory>());
    }

    private async Task<(int, IGrainFactory?)> ServerAsync()
    {
        var options = new CoordServerOptions { DataDirectory = Data };
        CoordServer server = await CoordServer.StartAsync(options);
        _stops.Push(() => server.DisposeAsync().AsTask());
        Description = options.Describe(disk: null);
        return (server.EndPoint.Port, null);
    }

    // The suites `postgres` and `diskless` have the real one.
    private sealed class MemoryDatabase(string folder) : IClusterDatabase
    {
        private readonly MemoryRecords _records = new();

        public string Name => "memory";

        public Task CheckAsync() => Task.CompletedTask;

        public Task<bool> HasReplicaAsync() => Task.FromResult(false);

        public Task UntilItAnswersAsync(Func<Task> work, CancellationToken cancelled) => work();

        public void Configure(ISiloBuilder silo) => silo.UseFileClustering(Path.Combine(folder, "cluster"));

        public IRecordStore RecordsOf(IServiceProvider silo, ReplicaId replica) => _records;
    }
}
