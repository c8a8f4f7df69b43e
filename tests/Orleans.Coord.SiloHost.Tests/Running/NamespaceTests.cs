using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>The client library on the namespaces of one silo. The suite `namespaces` has several.</summary>
public sealed class NamespaceTests : IAsyncLifetime
{
    private const string Request = "/zookeeper/grid-request";

    private readonly string _folder = Directory.CreateTempSubdirectory("coord-grid-").FullName;
    private readonly int _port = FreePorts.Find();
    private readonly int _memberPort = FreePorts.Find();
    private SiloComposition _running = null!;

    public async ValueTask InitializeAsync()
    {
        var settings = new CoordSettings
        {
            DataDirectory = _folder, ClientPort = _port, NamespaceMemoryBytes = 2L << 30, MaxSessionTimeoutMs = 180_000,
            LinkPort = _memberPort,
        };
        _running = await SiloComposition.OpenAsync(SiloDescription.Of(settings), NullLoggerFactory.Instance);
        await _running.ServeAsync(CancellationToken.None).Soon();
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_client_finds_its_namespace_by_name_and_its_znodes_after_a_restart()
    {
        await CreateAsync($"\"name\":\"orders\",\"port\":{FreePorts.Find()}");
        await using CoordClient client = await CoordClient.ConnectAsync(Options("orders"));
        await client.CreateAsync("/mine", mode: CreateMode.Ephemeral);
        await using (CoordClient other = await CoordClient.ConnectAsync(Options(null)))
        {
            Assert.Null(await other.ExistsAsync("/mine"));
        }

        await StopAsync();
        await InitializeAsync();
        Assert.Equal(client.SessionId, (await client.ExistsAsync("/mine"))?.EphemeralOwner);

        CoordException refusal = await Assert.ThrowsAsync<CoordException>(() => CoordPool.OpenAsync(Options("orders")));
        Assert.Contains("no pool orders", refusal.Message, StringComparison.Ordinal);
        CoordClientOptions unknown = Options("unknown");
        unknown.ConnectTimeout = TimeSpan.FromSeconds(1);
        await Eventually.TrueAsync(
            async () => (await Assert.ThrowsAsync<CoordTimeoutException>(() => CoordClient.ConnectAsync(unknown)))
                .Message.Contains("no namespace unknown", StringComparison.Ordinal),
            "the client says why it does not connect");
    }

    [Fact]
    public async Task A_key_of_a_pool_always_leads_to_the_same_stripe()
    {
        await CreateAsync("\"name\":\"locks\",\"stripes\":3");
        await using CoordPool pool = await CoordPool.OpenAsync(Options("locks"));
        string[] keys = ["/a", "/b", "/c", "/d", "/e", "/grüße"];
        foreach (string key in keys)
        {
            await (await pool.For(key).GetAsync()).CreateAsync(key);
        }

        List<string> found = [];
        for (int stripe = 0; stripe < pool.Stripes.Count; stripe++)
        {
            await using CoordClient client = await CoordClient.ConnectAsync(Options($"locks.{stripe}"));
            found.Add(string.Join(' ', (await client.GetChildrenAsync("/")).Names.Except(["zookeeper"]).Order()));
        }

        // By the rule in docs/service/namespaces.md, worked out with another program.
        Assert.Equal(["a b c", "d e", "grüße"], found);
    }

    [Fact]
    public async Task The_grains_of_a_namespace_use_its_tree_and_its_access_control()
    {
        await CreateAsync($"\"name\":\"orders\",\"port\":{FreePorts.Find()}");
        await using CoordClient client = await CoordClient.ConnectAsync(Options("orders"));
        await client.CreateAsync("/secret", acl: [new Acl(Permissions.All, "ip", "127.0.0.1")]);
        using IHost host = await ConnectOrleansAsync();
        var grains = host.Services.GetRequiredService<IGrainFactory>();

        IZnodeGrain znode = grains.GetZnode("orders", "/a");
        byte[] large = [.. Enumerable.Range(0, 500_000).Select(static i => (byte)i)];
        ZnodeCreated created = await znode.CreateAsync(large);
        Assert.Equal(large, (await znode.GetAsync()).Data);
        Assert.Equal(large, (await client.GetAsync("/a", ReadMode.Linearizable)).Data.ToArray());
        Assert.Null(await grains.GetGrain<IZnodeGrain>("/a").ExistsAsync());

        await using (var changes = znode.WatchAsync(since: created.Zxid).GetAsyncEnumerator())
        {
            ZnodeBatch batch = await grains.GetZnodeBatch("orders").WriteAsync([ZnodeWrite.Delete("/a")]);
            Assert.Equal(new(WatchEventType.NodeDeleted, "/a", batch.Zxid), await changes.NextAsync());
        }

        Assert.Equal(CoordErrorCode.NoAuth, (await RefusalAsync("orders")).Code);
        Assert.Contains("no namespace", (await RefusalAsync("unknown")).Message, StringComparison.Ordinal);
        CoordClientOptions unknown = Options("unknown");
        unknown.OperationTimeout = TimeSpan.FromSeconds(1);
        await using CoordClient lost = grains.NewCoordClient(unknown);
        await Eventually.TrueAsync(
            async () => (await Assert.ThrowsAsync<CoordTimeoutException>(() => lost.ExistsAsync("/")))
                .Message.Contains("no namespace", StringComparison.Ordinal),
            "a client through grains says why it does not connect");
        await host.StopAsync();

        Task<ZnodeException> RefusalAsync(string name) =>
            Assert.ThrowsAsync<ZnodeException>(() => grains.GetZnode(name, "/secret").GetAsync());
    }

    [Fact]
    public async Task Recipes_work_on_the_stripes_of_a_pool_over_sockets_and_through_grains()
    {
        await CreateAsync("\"name\":\"locks\",\"stripes\":2");
        using IHost host = await ConnectOrleansAsync();
        await using (CoordPool ann = await CoordPool.OpenAsync(Options("locks")))
        await using (CoordPool bob =
            await host.Services.GetRequiredService<IGrainFactory>().OpenCoordPoolAsync(Options("locks")))
        {
            string[] some = [.. Enumerable.Range(0, 99).Select(static number => $"/key-{number}")];
            string[] keys = [.. ann.Stripes.Select(stripe => some.First(key => ann.For(key) == stripe))];
            foreach (string key in keys)
            {
                await TakeTurnsAsync(ann.For(key), bob.For(key), key);
            }

            CoordClient first = await ann.Stripes[0].GetAsync();
            Assert.Equal([keys[0][1..], "zookeeper"], (await first.GetChildrenAsync("/")).Names.Order());
        }

        await host.StopAsync();
    }

    [Fact]
    public async Task Configuration_names_the_namespace_by_a_key_or_in_the_connection_string()
    {
        await CreateAsync($"\"name\":\"orders\",\"port\":{FreePorts.Find()}");
        await using CoordClient client = await CoordClient.ConnectAsync(Options("orders"));
        await client.CreateAsync("/app");
        await client.CreateAsync("/app/limit", "10"u8.ToArray());
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:inside"] = $"127.0.0.1:{_port}/app;Namespace=orders",
            ["Coord:ConnectionString"] = $"127.0.0.1:{_port}/app",
            ["Coord:Namespace"] = "orders",
        }).Build();
        await using ServiceProvider services = new ServiceCollection().AddSingleton(configuration)
            .AddCoordClient(configuration.GetSection("Coord"), BePatient)
            .AddKeyedCoordClient("inside", BePatient)
            .BuildServiceProvider();

        foreach (string? key in new[] { null, "inside" })
        {
            CoordClient configured = await services.GetRequiredKeyedService<CoordDataSource>(key).GetAsync();
            Assert.Equal("10", (await configured.GetAsync("/limit")).GetText());
        }

        static void BePatient(CoordClientOptions options) => options.ConnectTimeout = Eventually.Patience;
    }

    private static async Task TakeTurnsAsync(CoordDataSource ann, CoordDataSource bob, string key)
    {
        CoordHandle held = await ann.CreateLock($"{key}/lock").AcquireAsync().Soon();
        Assert.Null(await bob.CreateLock($"{key}/lock").TryAcquireAsync());
        Task<CoordHandle> waiting = bob.CreateLock($"{key}/lock").AcquireAsync();
        await held.DisposeAsync();
        await using CoordHandle next = await waiting.Soon();
        Assert.True(next.FencingToken > held.FencingToken);

        CoordHandle leading = await ann.CreateElection($"{key}/leader", "ann").CampaignAsync().Soon();
        CoordElection election = bob.CreateElection($"{key}/leader", "bob");
        Task<CoordHandle> campaign = election.CampaignAsync();
        Assert.Equal("ann", (await election.GetLeaderAsync())?.Identifier);
        await leading.DisposeAsync();
        await using CoordHandle successor = await campaign.Soon();
        Assert.Equal("bob", (await election.GetLeaderAsync())?.Identifier);

        long[] counts = await Task.WhenAll(
            new[] { ann, bob, ann, bob }.Select(source => source.CreateCounter($"{key}/count").IncrementAsync()));
        Assert.Equal([1, 2, 3, 4], counts.Order());
    }

    private async Task<IHost> ConnectOrleansAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(orleans => orleans
            .UseCoordCluster($"127.0.0.1:{_memberPort}", Path.Combine(_folder, "ensemble.key")));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private async Task StopAsync()
    {
        await _running.DisposeAsync();
    }

    private CoordClientOptions Options(string? name) => new()
    {
        ConnectionString = $"127.0.0.1:{_port}",
        Namespace = name,
        SessionTimeout = Eventually.Patience,
        ConnectTimeout = Eventually.Patience,
        OperationTimeout = Eventually.Patience,
    };

    private async Task CreateAsync(string fields)
    {
        await using CoordClient client = await CoordClient.ConnectAsync(Options(null));
        await PlannerRequest.GrantAsync(client, Request, $"{{\"action\":\"Create\",\"members\":1,{fields}}}");
    }
}
