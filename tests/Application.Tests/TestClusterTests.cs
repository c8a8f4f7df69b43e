using Orleans.Coord.Server;
using Orleans.TestingHost;

namespace Application.Tests;

/// <summary>An application's own tests, in Orleans' test cluster.</summary>
public sealed class TestClusterTests
{
    private readonly FeedRuns _runs = new();
    private readonly CountingJob _job = new();

    [Fact]
    public async Task One_call_gives_a_test_cluster_singletons_jobs_locks_and_storage()
    {
        CoordTestServer server;
        {
            var builder = new InProcessTestClusterBuilder();
            builder.ConfigureSilo((_, silo) => ConfigureAsInProduction(silo));
            builder.UseCoordTestServer();
            await using InProcessTestCluster cluster = builder.Build();
            await cluster.DeployAsync();

            IServiceProvider client = cluster.Client.ServiceProvider;
            server = client.GetRequiredService<CoordTestServer>();
            await cluster.Client.GetGrain<IFeedGrain>(0).WriteAsync(new FeedState { Position = 7 });
            await cluster.Client.GetGrain<IPurseGrain>("ann").AddAsync(5);
            await using CoordHandle held =
                await client.GetRequiredService<CoordDataSource>().CreateLock("/locks/a").AcquireAsync();

            await cluster.StopSiloAsync(cluster.GetSiloForAddress(_runs.Begun.Last())!);
            IServiceProvider left = cluster.Silos[0].ServiceProvider;
            IGrainFactory grains = left.GetRequiredService<IGrainFactory>();
            Assert.StartsWith("True 7", await grains.GetGrain<IFeedGrain>(0).ReadAsync(), StringComparison.Ordinal);
            Assert.Equal(6, await grains.GetGrain<IPurseGrain>("ann").AddAsync(1));
            Assert.Null(await left.GetRequiredService<CoordDataSource>().CreateLock("/locks/a").TryAcquireAsync());
            int runs = _job.Runs;
            await Eventually.TrueAsync(() => _job.Runs > runs, "the job runs");
        }

        Assert.False(server.IsRunning);
    }

    [Fact]
    public async Task Without_that_call_the_error_names_it()
    {
        await using var own = new OwnCluster();
        var builder = new InProcessTestClusterBuilder(1);
        builder.ConfigureSilo((_, silo) => silo.UseCoordCluster(own.Member));
        await using InProcessTestCluster cluster = builder.Build();
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => cluster.DeployAsync().Soon());
        Assert.Contains("UseCoordTestServer()", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_classic_test_cluster_is_refused_by_name()
    {
        await using var own = new OwnCluster();
        var builder = new TestClusterBuilder(1);
        builder.Options.ConfigureFileLogging = false;
        builder.Properties["Folder"] = own.Folder;
        await using TestCluster cluster = builder.AddSiloBuilderConfigurator<AsInProduction>().Build();
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync().Soon());
        Assert.Contains("Use InProcessTestClusterBuilder", refusal.ToString(), StringComparison.Ordinal);
    }

    private void ConfigureAsInProduction(ISiloBuilder silo)
    {
        silo.UseCoordCluster("a.example,b.example,c.example", "ensemble.key", "/var/lib/shop/coord")
            .AddCoordSingleton<FeedGrain>();
        silo.Services.AddSingleton(_runs).AddSingleton(_job).AddCoordJob<CountingJob>("CountingJob", "* * * * * *");
    }

    private sealed class AsInProduction : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.UseCoordCluster(options =>
        {
            options.Members = $"127.0.0.1:{OwnCluster.FreePort()}";
            options.Key = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(32));
            options.DataDirectory = siloBuilder.Configuration["Folder"];
        });
    }
}
