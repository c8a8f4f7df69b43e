using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Tcp;
using Orleans.Hosting;
using Orleans.Storage;

namespace Orleans.Coord.Server.Tests;

/// <summary><c>UseCoordCluster</c>: an application's silos keep their own membership and state.</summary>
public sealed class OwnClusterTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-own-");
    private readonly string _member = $"127.0.0.1:{FreePorts.Find()}";
    private readonly string _key = EnsembleKey.NewText();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_further_silo_and_a_client_need_only_the_members_and_the_key()
    {
        using IHost further = Silo(dataDirectory: null);
        using IHost member = Silo(_folder.FullName);
        await Task.WhenAll(further.StartAsync(), member.StartAsync()).WaitAsync(Eventually.Patience);
        using IHost client = Client(_key);
        await client.StartAsync();

        await GrainsOf(client).GetGrain<IZnodeGrain>("/a").CreateAsync([1]);
        Assert.Equal([1], (await GrainsOf(further).GetGrain<IZnodeGrain>("/a").GetAsync()).Data);
        CoordClient session = await further.Services.GetRequiredService<CoordDataSource>().GetAsync();
        await session.CreateAsync("/a/held", default, CreateMode.Ephemeral);
        IClientSessionGrain own = GrainsOf(further).GetSession(session.SessionId);
        Assert.Equal(["/a/held"], await own.GetEphemeralsAsync());
        Assert.Equal(1, (await own.DescribeAsync())?.Connection?.Member);
        Assert.Null(await GrainsOf(client).GetSession(1).DescribeAsync());

        var grain = GrainId.Create("test", "one");
        await further.Services.GetRequiredService<IGrainStorage>().WriteStateAsync("n", grain, new GrainState<int>(7));
        await further.Services.GetRequiredService<IReminderTable>().UpsertRow(
            new ReminderEntry { GrainId = grain, ReminderName = "r", StartAt = DateTime.MaxValue.Date });
        var state = new GrainState<int>(0);
        await member.Services.GetRequiredService<IGrainStorage>().ReadStateAsync("n", grain, state);
        Assert.Equal(7, state.State);
        Assert.NotNull(await member.Services.GetRequiredService<IReminderTable>().ReadRow(grain, "r"));
        CoordException hidden =
            await Assert.ThrowsAsync<CoordException>(
                () => session.GetChildrenAsync("/zookeeper/orleans/coord/storage"));
        Assert.Equal(CoordErrorCode.NoAuth, hidden.Code);

        using IHost stranger = Client(EnsembleKey.NewText());
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => stranger.StartAsync());
        Assert.Contains($"key is not that of {_member}", refusal.Message, StringComparison.Ordinal);
        await session.DisposeAsync();
        await client.StopAsync();
        await further.StopAsync();
        await member.StopAsync();
    }

    [Fact]
    public async Task The_only_voter_stops_its_application_when_its_replica_fails()
    {
        using IHost member = Silo(_folder.FullName);
        await member.StartAsync().WaitAsync(Eventually.Patience);
        File.Delete(Path.Combine(_folder.FullName, "LOCK"));
        await member.WaitForShutdownAsync().WaitAsync(Eventually.Patience);
        Assert.True(member.Services.GetRequiredService<CoordSilo>().Failure.IsCompleted);
    }

    [Fact]
    public void Settings_that_the_application_has_made_stay()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(static ids => ids.ClusterId = "shop")
            .Configure<SiloOptions>(static own => own.SiloName = "first")
            .Configure<EndpointOptions>(static own => own.SiloPort = 7)
            .UseCoordCluster(
                cluster => (cluster.Members, cluster.Key, cluster.DataDirectory) = (_member, _key, "unused")));
        using IHost host = builder.Build();
        Assert.Equal(
            ("shop", "first", 7),
            (Of<ClusterOptions>().ClusterId, Of<SiloOptions>().SiloName, Of<EndpointOptions>().SiloPort));

        T Of<T>()
            where T : class => host.Services.GetRequiredService<IOptions<T>>().Value;
    }

    private static IGrainFactory GrainsOf(IHost host) => host.Services.GetRequiredService<IGrainFactory>();

    private IHost Silo(string? dataDirectory) => Host.CreateEmptyApplicationBuilder(new())
        .UseOrleans(silo => silo.UseCoordCluster(
            cluster => (cluster.Members, cluster.Key, cluster.DataDirectory) = (_member, _key, dataDirectory)))
        .Build();

    private IHost Client(string key) => Host.CreateEmptyApplicationBuilder(new())
        .UseOrleansClient(client => client.UseCoordCluster(cluster => (cluster.Members, cluster.Key) = (_member, key)))
        .Build();
}
