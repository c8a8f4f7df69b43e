using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Server;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>A grain that tells where it is.</summary>
public interface IWhereGrain : IGrainWithIntegerKey
{
    /// <summary>The silo and the activation.</summary>
    Task<(string Silo, Guid Activation)> WhereAsync();
}

/// <summary>As its interface says.</summary>
[Orleans.Placement.RandomPlacement]
public sealed class WhereGrain : Grain, IWhereGrain
{
    private readonly Guid _activation = Guid.NewGuid();

    /// <inheritdoc/>
    public Task<(string Silo, Guid Activation)> WhereAsync() => Task.FromResult((RuntimeIdentity, _activation));
}

/// <summary>
/// An Orleans application that knows nothing of grids but where its membership and its grain directory are kept.
/// </summary>
public sealed class ClusterTests(OneServer coord) : IClassFixture<OneServer>
{
    private readonly string _cluster = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task Two_silos_find_each_other_and_a_client_finds_them()
    {
        using IHost first = await StartSiloAsync();
        using IHost second = await StartSiloAsync();
        using IHost client = await StartClientAsync();
        var management = client.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        Assert.Equal(2, (await management.GetHosts(onlyActive: true)).Count);
        await second.StopAsync();
        Assert.Single(await management.GetHosts(onlyActive: true));
        await client.StopAsync();
        await first.StopAsync();
    }

    [Fact]
    public async Task A_grain_that_two_silos_call_at_once_is_active_once_and_moves_when_its_silo_stops()
    {
        const int Grains = 40;
        using IHost first = await StartSiloAsync();
        using IHost second = await StartSiloAsync();
        await SeeAsync(first, 2);
        await SeeAsync(second, 2);
        (string Silo, Guid Activation)[][] told =
            await Task.WhenAll(CallAsync(first, Grains), CallAsync(second, Grains), CallAsync(first, Grains));
        Assert.Equal(told[0], told[1]);
        Assert.Equal(told[0], told[2]);
        Assert.Equal(2, told[0].Select(where => where.Silo).Distinct().Count());
        CoordClient client = coord.Clients.Current;
        string root = $"/orleans/{_cluster}/directories/default";
        Assert.Equal(2, (await client.GetChildrenAsync($"{root}/silos")).Names.Count);

        await second.StopAsync();
        (string Silo, Guid Activation)[] after = await CallAsync(first, Grains);
        Assert.Single(after.Select(where => where.Silo).Distinct());
        Assert.Equal(
            told[0].Where(where => where.Silo == after[0].Silo),
            after.Where(where => told[0].Contains(where)));
        await first.StopAsync();
    }

    // Until a silo knows another one, it activates all grains itself.
    private static Task SeeAsync(IHost silo, int count)
    {
        var silos = silo.Services.GetRequiredService<ISiloStatusOracle>();
        return Eventually.TrueAsync(
            () => silos.GetApproximateSiloStatuses(onlyActive: true).Count >= count, $"it knows {count} silos");
    }

    private static Task<(string Silo, Guid Activation)[]> CallAsync(IHost silo, int grains)
    {
        IGrainFactory factory = silo.Services.GetRequiredService<IGrainFactory>();
        return Task.WhenAll(Enumerable.Range(0, grains).Select(i => factory.GetGrain<IWhereGrain>(i).WhereAsync()));
    }

    [Fact]
    public async Task Orleans_configuration_names_all_that_is_kept_in_znodes()
    {
        HostApplicationBuilder builder = NewBuilder();
        int[] ports = FreePorts.Find(2);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:coord"] = coord.ConnectionString,
            ["Orleans:ClusterId"] = _cluster,
            ["Orleans:ServiceId"] = _cluster,
            ["Orleans:Clustering:ProviderType"] = "Coord",
            ["Orleans:Clustering:ConnectionName"] = "coord",
            ["Orleans:GrainDirectory:Default:ProviderType"] = "Coord",
            ["Orleans:GrainDirectory:Default:ConnectionString"] = coord.ConnectionString,
            ["Orleans:Reminders:ProviderType"] = "Coord",
            ["Orleans:Reminders:ServiceKey"] = "coord",
            ["Orleans:GrainStorage:default:ProviderType"] = "Coord",
            ["Orleans:GrainStorage:default:ServiceKey"] = "coord",
        });
        builder.UseOrleans(silo => silo.Configure<EndpointOptions>(options =>
        {
            options.AdvertisedIPAddress = IPAddress.Loopback;
            (options.SiloPort, options.GatewayPort) = (ports[0], ports[1]);
        }));
        using IHost silo = await StartAsync(builder);
        IGrainFactory grains = silo.Services.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IPurseGrain>("ann").AddAsync(1);
        await grains.GetGrain<IForgetfulGrain>("ann").AskAsync("tea", TimeSpan.FromHours(1));
        foreach (string part in (string[])["silos", "directories", "storage/Default", "reminders"])
        {
            Assert.NotNull(await coord.Clients.Current.ExistsAsync($"/orleans/{_cluster}/{part}"));
        }

        await silo.StopAsync();
    }

    [Fact]
    public async Task With_a_login_in_the_configuration_states_and_reminders_belong_to_that_user()
    {
        HostApplicationBuilder builder = NewBuilder();
        int[] ports = FreePorts.Find(2);
        builder.Configuration["Orleans:ServiceId"] = _cluster;
        foreach (string provider in (string[])["Reminders", "GrainStorage:Default"])
        {
            builder.Configuration[$"Orleans:{provider}:ProviderType"] = "Coord";
            builder.Configuration[$"Orleans:{provider}:ConnectionString"] = coord.ConnectionString;
            builder.Configuration[$"Orleans:{provider}:User"] = "shop";
            builder.Configuration[$"Orleans:{provider}:Password"] = "secret";
        }

        builder.UseOrleans(silo => silo.UseLocalhostClustering(ports[0], ports[1], null, _cluster, _cluster));
        using IHost silo = await StartAsync(builder);
        IGrainFactory grains = silo.Services.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IPurseGrain>("ann").AddAsync(1);
        await grains.GetGrain<IForgetfulGrain>("ann").AskAsync("tea", TimeSpan.FromHours(1));
        await silo.StopAsync();

        CoordClient stranger = coord.Clients.Current;
        await using CoordClient owner = await CoordClient.ConnectAsync(new CoordClientOptions
        {
            ConnectionString = coord.ConnectionString, Auth = { CoordAuth.Digest("shop", "secret") },
        });
        foreach (string part in (string[])["storage/Default", "reminders"])
        {
            string folder = $"/orleans/{_cluster}/{part}";
            folder += "/" + (await owner.GetChildrenAsync(folder)).Names[0];
            string path = folder + "/" + (await owner.GetChildrenAsync(folder)).Names[0];
            var refused = await Assert.ThrowsAnyAsync<CoordException>(() => stranger.GetAsync(path));
            Assert.Equal(CoordErrorCode.NoAuth, refused.Code);
            await Assert.ThrowsAnyAsync<CoordException>(() => stranger.DeleteAsync(path));
        }

        // Providers with another login, or with none, share the folders above.
        await stranger.CreateAsync($"/orleans/{_cluster}/storage/Other");
    }

    [Theory]
    [InlineData("Pasword", "secret", "is not a setting of the client")]
    [InlineData("Tls", "yes", "must be true or false")]
    public void A_providers_setting_is_never_ignored(string name, string value, string said)
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Configuration["Orleans:Clustering:ProviderType"] = "Coord";
        builder.Configuration["Orleans:Clustering:ConnectionString"] = coord.ConnectionString;
        builder.Configuration[$"Orleans:Clustering:{name}"] = value;
        builder.UseOrleans(static _ => { });
        using IHost silo = builder.Build();
        var refused = Assert.Throws<InvalidOperationException>(
            () => silo.Services.GetRequiredService<IMembershipTable>());
        Assert.Contains(said, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_servers_the_configuration_is_refused_by_name()
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Orleans:Clustering:ProviderType"] = "Coord",
        });
        builder.UseOrleans(static _ => { });
        using IHost silo = builder.Build();
        var refused = Assert.Throws<InvalidOperationException>(
            () => silo.Services.GetRequiredService<IMembershipTable>());
        Assert.Contains("Orleans:Clustering:ConnectionString", refused.Message, StringComparison.Ordinal);
    }

    private async Task<IHost> StartSiloAsync()
    {
        HostApplicationBuilder builder = NewBuilder();
        int[] ports = FreePorts.Find(2);
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(SetCluster)
            .Configure<EndpointOptions>(options =>
            {
                options.AdvertisedIPAddress = IPAddress.Loopback;
                (options.SiloPort, options.GatewayPort) = (ports[0], ports[1]);
            })
            .UseCoordClustering(options => options.ConnectionString = coord.ConnectionString)
            .UseCoordGrainDirectoryAsDefault(options => options.ConnectionString = coord.ConnectionString));
        return await StartAsync(builder);
    }

    private async Task<IHost> StartClientAsync()
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.UseOrleansClient(client => client
            .Configure<ClusterOptions>(SetCluster)
            .UseCoordClustering(options => options.ConnectionString = coord.ConnectionString));
        return await StartAsync(builder);
    }

    private void SetCluster(ClusterOptions options) => (options.ClusterId, options.ServiceId) = (_cluster, _cluster);

    private static HostApplicationBuilder NewBuilder() =>
        Host.CreateEmptyApplicationBuilder(new() { DisableDefaults = true });

    private static async Task<IHost> StartAsync(HostApplicationBuilder builder)
    {
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
