using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Server;
using Orleans.GrainDirectory;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Application.Tests;

/// <summary><c>UseCoordCluster</c> beside the providers that an application has chosen.</summary>
public sealed class OwnProvidersTests
{
    [Theory]
    [InlineData("before")]
    [InlineData("after")]
    public async Task What_the_application_adds_wins(string when)
    {
        await using var cluster = new OwnCluster();
        var own = new OwnDirectory();
        Action<ISiloBuilder> ours = silo => silo.UseCoordCluster(cluster.Member);
        Action<ISiloBuilder> theirs = silo => silo.AddMemoryGrainStorageAsDefault().UseInMemoryReminderService()
            .AddGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, (_, _) => own);
        IServiceProvider services = cluster.Build(when == "before" ? theirs + ours : ours + theirs).Services;

        Assert.IsType<MemoryGrainStorage>(services.GetService<IGrainStorage>());
        Assert.Equal("InMemoryReminderTable", services.GetService<IReminderTable>()?.GetType().Name);
        Assert.Same(own, DirectoryOf(services));
        Assert.Single(services.GetServices<ILifecycleParticipant<ISiloLifecycle>>(), own.Equals);
    }

    [Fact]
    public async Task What_the_configuration_names_wins()
    {
        await using var cluster = new OwnCluster();
        IHost silo = cluster.Build(
            silo => silo.UseCoordCluster(cluster.Member), "--Orleans:GrainStorage:Default:ProviderType=Memory");
        Assert.IsType<MemoryGrainStorage>(silo.Services.GetService<IGrainStorage>());
        Assert.NotNull(silo.Services.GetService<IReminderTable>());
    }

    [Fact]
    public async Task States_and_reminders_in_the_tree_are_left_behind_only_by_name()
    {
        await using var cluster = new OwnCluster();
        IHost first = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        await PurseOf(first).AddAsync(5);
        await first.Services.GetRequiredService<IReminderTable>().UpsertRow(new ReminderEntry
        {
            GrainId = PurseOf(first).GetGrainId(),
            ReminderName = "pay",
            StartAt = DateTime.UtcNow.AddDays(1),
            Period = TimeSpan.FromDays(1),
        });
        await cluster.StopAsync(first);

        Assert.Contains(
            "1 grain states in /zookeeper/orleans/coord/storage/Default",
            await RefusalAsync(cluster, static silo => silo.AddMemoryGrainStorageAsDefault()));
        Assert.Contains(
            "1 reminders in /zookeeper/orleans/coord/reminders",
            await RefusalAsync(cluster, static silo => silo.UseInMemoryReminderService()));

        IHost second = await cluster.StartAsync(silo => silo.AddMemoryGrainStorageAsDefault().UseCoordCluster(options =>
        {
            cluster.Member(options);
            options.Providers = CoordClusterProviders.None;
        }));
        Assert.Null(second.Services.GetService<IReminderTable>() ?? (object?)DirectoryOf(second.Services));
        Assert.Equal(1, await PurseOf(second).AddAsync(1));
        await cluster.StopAsync(second);

        IHost third = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        Assert.Equal(6, await PurseOf(third).AddAsync(1));
    }

    [Fact]
    public async Task A_configuration_leaves_states_behind_only_if_it_names_the_providers()
    {
        await using var cluster = new OwnCluster();
        IHost first = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        await PurseOf(first).AddAsync(5);
        await cluster.StopAsync(first);

        const string Keep = "--Cluster:KeepClustering=true";
        Assert.Contains("1 grain states in", await cluster.RefusalAsync(Bound, Keep));

        IHost second = await cluster.StartAsync(Bound, Keep, "--Cluster:Providers=None");
        Assert.Equal(1, await PurseOf(second).AddAsync(1));

        void Bound(ISiloBuilder silo) => silo.UseLocalhostClustering(OwnCluster.FreePort(), 0, null, "coord", "coord")
            .AddMemoryGrainStorageAsDefault().UseCoordCluster(options =>
            {
                cluster.Member(options);
                silo.Configuration.Bind("Cluster", options);
            });
    }

    [Theory]
    [InlineData("state", "1 grain states in /zookeeper/orleans/coord/storage/Default")]
    [InlineData("singleton", "singletons' states in /orleans/coord/singletons")]
    [InlineData("key", "singletons' keys in /orleans/coord/singletons/classes/feed")]
    [InlineData("nothing", null)]
    public async Task A_new_service_id_leaves_data_behind_only_by_name(string stored, string? refusal)
    {
        await using var cluster = new OwnCluster();
        Action<ISiloBuilder> member = silo => silo.UseCoordCluster(cluster.Member);
        IHost first = await cluster.StartAsync(member);
        await (stored == "state" ? PurseOf(first).AddAsync(7) : first.Services.GetRequiredService<CoordDataSource>()
            .CreateValue("/orleans/coord/singletons/" + (stored == "key" ? "classes/feed/keys/a" : "feed%2F"))
            .SetAsync(new byte[stored == "singleton" ? 1 : 0]));
        await cluster.StopAsync(first);

        const string Renamed = "--Orleans:ServiceId=shop";
        if (refusal is not null)
        {
            Assert.Contains(refusal, await cluster.RefusalAsync(member, Renamed));
        }

        IHost second = await cluster.StartAsync(
            silo => silo.UseCoordCluster(cluster.Member + (Action<CoordClusterOptions>)silo.Configuration.Bind),
            refusal is null ? [Renamed] : [Renamed, "--OtherServiceIds:0=coord"]);
        Assert.Equal(1, await PurseOf(second).AddAsync(1));
        await cluster.StopAsync(second);

        // Once it has data of its own, it needs the option no longer.
        Assert.Equal(2, await PurseOf(await cluster.StartAsync(member, Renamed)).AddAsync(1));
    }

    [Fact]
    public async Task A_bucket_for_backups_is_refused_before_the_host_is_built()
    {
        await using var cluster = new OwnCluster();
        Exception refusal = Assert.Throws<CoordServerException>(() => cluster.Build(silo => silo.UseCoordCluster(
            cluster.Member + (Action<CoordClusterOptions>)(options => options.Settings["Backup:To"] = "s3://a/b"))));
        Assert.Contains("only to a folder", refusal.Message);
    }

    [Fact]
    public void Binding_does_not_fix_the_default_providers()
    {
        var options = new CoordClusterOptions();
        new ConfigurationBuilder().AddCommandLine(["--Members=a.example"]).Build().Bind(options);
        options.KeepClustering = true;
        Assert.Equal(CoordClusterProviders.None, options.Providers);
    }

    [Theory]
    [InlineData("Default", "coord")]
    [InlineData("orders", "default")]
    public async Task A_store_of_its_own_needs_a_service_id(string provider, string serviceId)
    {
        await using var cluster = new OwnCluster();
        Action<ISiloBuilder> store = silo => silo.Services.AddGrainStorage(provider, static (_, _) => new OwnStorage());
        Assert.Contains($"'{provider}' in a store of its own, but names no", await RefusalAsync(cluster, store));

        IHost named = await cluster.StartAsync(
            store + (silo => silo.UseCoordCluster(cluster.Member)), $"--Orleans:ServiceId={serviceId}");
        Assert.Equal(serviceId, named.Services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId);
    }

    [Fact]
    public async Task A_further_silo_with_another_key_is_refused_before_Orleans_runs()
    {
        await using var cluster = new OwnCluster();
        await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Member));
        Assert.Contains("key", await cluster.RefusalAsync(silo => silo.UseCoordCluster(options =>
        {
            cluster.Further(options);
            options.Key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        })));
    }

    private static Task<string> RefusalAsync(OwnCluster cluster, Action<ISiloBuilder> own) =>
        cluster.RefusalAsync(own + (silo => silo.UseCoordCluster(cluster.Member)));

    private static IGrainDirectory? DirectoryOf(IServiceProvider services) =>
        services.GetKeyedService<IGrainDirectory>(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY);

    private static IPurseGrain PurseOf(IHost silo) =>
        silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IPurseGrain>("ann");

    private sealed class OwnStorage : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> state) => Task.CompletedTask;

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> state) => Task.CompletedTask;

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> state) => Task.CompletedTask;
    }

    private sealed class OwnDirectory : IGrainDirectory, ILifecycleParticipant<ISiloLifecycle>
    {
        public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

        public Task Unregister(GrainAddress address) => Task.CompletedTask;

        public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

        public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;

        public void Participate(ISiloLifecycle observer)
        {
        }
    }
}
