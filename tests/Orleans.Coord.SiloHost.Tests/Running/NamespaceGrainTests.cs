using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Runtime;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>
/// Where the grains of a namespace run. It has one member, on silo 2 or 3. The Orleans client is connected to silo 1.
/// </summary>
public sealed class NamespaceGrainTests : IAsyncLifetime
{
    private const string Name = "orders";

    private readonly string _folder = Directory.CreateTempSubdirectory("coord-grid-").FullName;
    private readonly List<(CoordSettings Settings, SiloComposition Silo)> _silos = [];
    private IHost? _orleans;

    private IGrainFactory Grains => _orleans!.Services.GetRequiredService<IGrainFactory>();

    public async ValueTask InitializeAsync()
    {
        string key = Tcp.EnsembleKey.NewText();
        string[] members = [.. FreePorts.Find(3).Select(static port => $"127.0.0.1:{port}")];
        for (int id = 1; id <= 3; id++)
        {
            var settings = new CoordSettings
            {
                Cluster = string.Join(',', members), MemberAddress = members[id - 1], EnsembleKey = key,
                DataDirectory = Path.Combine(_folder, $"{id}"), ClientPort = FreePorts.Find(),
                SiloPort = FreePorts.Find(), GrainClientPort = FreePorts.Find(), ElectionTimeoutMs = 3000,
                NamespaceMemoryBytes = id == 1 ? 1 : 2L << 30, MaxSessionTimeoutMs = 180_000,
                SuperDigest = Tree.CallerIdentities.DigestId("super:secret"),
            };
            _silos.Add(
                (settings, await SiloComposition.OpenAsync(SiloDescription.Of(settings), NullLoggerFactory.Instance)));
        }

        await Task.WhenAll(_silos.Select(static one => one.Silo.ServeAsync(CancellationToken.None))).Soon();
        await Task.WhenAll(_silos.Select(static one => one.Silo.Started)).Soon();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans => orleans
            .UseCoordCluster(coord => (coord.Members, coord.Key, coord.KeepClustering) = (members[0], key, true))
            .UseStaticClustering(new IPEndPoint(IPAddress.Loopback, _silos[0].Settings.GrainClientPort))
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "coord"));
        _orleans = builder.Build();
        await _orleans.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await (_orleans?.StopAsync() ?? Task.CompletedTask);
        _orleans?.Dispose();
        await Task.WhenAll(_silos.Select(static one => one.Silo.DisposeAsync().AsTask()));
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task The_grains_of_a_namespace_run_on_the_silo_of_its_member_and_follow_it()
    {
        await AskAsync("\"action\":\"Create\",\"members\":1");
        await using CoordClient wire = await CoordClient.ConnectAsync(Options(Name));
        await wire.CreateAsync("/wire", mode: CreateMode.Ephemeral);
        await using CoordClient client = Grains.NewCoordClient(Options(Name));
        await client.CreateAsync("/client", mode: CreateMode.Ephemeral);
        IZnodeGrain znode = Grains.GetGrain<IZnodeGrain>($"{Name}:/a");
        ZnodeCreated created = await znode.CreateAsync([]);
        await using IAsyncEnumerator<ZnodeChange> changes = znode.WatchAsync(since: created.Zxid).GetAsyncEnumerator();
        IClientSessionGrain session = Grains.GetSession(Name, wire.SessionId);
        Task ended = session.WaitForEndAsync();
        int first = (await SilosOfAsync("coord.znode")).Single();
        int second = 5 - first;
        Assert.InRange(first, 2, 3);
        await UseAllAsync(first);

        using var moved = new CancellationTokenSource();
        Task reading = ReadAsync(moved.Token);
        await AskAsync($"\"action\":\"Move\",\"silo\":{first},\"to\":{second}");
        string old = Path.Combine(_folder, $"{first}", "namespaces");
        await Eventually.TrueAsync(() => Directory.GetDirectories(old).Length == 0, "it has moved");
        await moved.CancelAsync();
        await reading;
        await UseAllAsync(second);
        // Raft's messages between the old and the new member were calls to their grains.
        Assert.Contains(second, await SilosOfAsync("coord.replica"));
        Assert.DoesNotContain(1, await SilosOfAsync("coord.replica"));

        Assert.False(ended.IsCompleted);
        Assert.Null(await Grains.GetSession(wire.SessionId).DescribeAsync());
        await Assert.ThrowsAsync<ZnodeException>(session.EndAsync);
        CallerCredentials.Set(CallerCredential.Digest("super", "secret"));
        Assert.True(await session.EndAsync());
        await ended.Soon();
        Assert.Equal(["client"], (await Grains.GetZnode(Name, "/").GetEphemeralsAsync()).Names);

        // No read may fail because of the move.
        async Task ReadAsync(CancellationToken stop)
        {
            for (; !stop.IsCancellationRequested; await Task.Delay(10, CancellationToken.None))
            {
                Assert.NotNull(await znode.ExistsAsync());
            }
        }

        Task UseAllAsync(int home) => Eventually.TrueAsync(
            async () =>
            {
                ZnodeBatch batch = await Grains.GetZnodeBatch(Name).WriteAsync([ZnodeWrite.Set("/a", [])]);
                Assert.Equal(batch.Zxid, (await changes.NextAsync()).Zxid);
                Assert.Equal(batch.Zxid, (await znode.GetAsync()).Stat.Mzxid);
                Assert.Equal(batch.Zxid, (await client.GetAsync("/a", ReadMode.Linearizable)).Stat.Mzxid);
                Assert.Equal(["/wire"], await session.GetEphemeralsAsync());
                string[] types =
                    ["coord.znode", "coord.znodebatch", "coord.znodewatch", "coord.session", "coord.clientsession"];
                return (await Task.WhenAll(types.Select(SilosOfAsync))).All(silos => silos.SequenceEqual([home]));
            },
            $"all grains of the namespace run on silo {home}");
    }

    private async Task<int[]> SilosOfAsync(string type) =>
    [
        .. (await Grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics())
            .Where(grain => grain.GrainId.Type.ToString() == type)
            // The default tree's members have grains too, whose keys are their ids.
            .Where(grain => type != "coord.replica" || grain.GrainId.GetIntegerKey() > byte.MaxValue)
            .Select(grain => 1 + _silos.FindIndex(one => one.Settings.SiloPort == grain.SiloAddress.Endpoint.Port))
            .Distinct(),
    ];

    private CoordClientOptions Options(string? name) => new()
    {
        ConnectionString = $"127.0.0.1:{_silos[0].Settings.ClientPort}",
        Namespace = name,
        SessionTimeout = Eventually.Patience,
        ConnectTimeout = Eventually.Patience,
        OperationTimeout = Eventually.Patience,
    };

    private async Task AskAsync(string fields)
    {
        CoordClientOptions options = Options(null);
        options.Auth.Add(CoordAuth.Digest("super", "secret"));
        await using CoordClient client = await CoordClient.ConnectAsync(options);
        await PlannerRequest.GrantAsync(client, "/zookeeper/config/grid-request", $"{{\"name\":\"{Name}\",{fields}}}");
    }
}
