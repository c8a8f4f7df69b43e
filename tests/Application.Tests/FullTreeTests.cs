using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.LeaseProviders;

namespace Application.Tests;

public interface IBlobGrain : IGrainWithIntegerKey
{
    Task WriteAsync(int length);

    Task<int> LengthAsync();

    Task ClearAsync();
}

public sealed class BlobGrain([PersistentState("blob")] IPersistentState<Purse> blob) : Grain, IBlobGrain
{
    public Task WriteAsync(int length)
    {
        blob.State.Owner = new string('x', length);
        return blob.WriteStateAsync();
    }

    public Task<int> LengthAsync() => Task.FromResult(blob.State.Owner?.Length ?? 0);

    public Task ClearAsync() => blob.ClearStateAsync();
}

public sealed class CountingJob : ICoordJob
{
    private int _runs;
    private int _runsByKey;

    public int Runs => Volatile.Read(ref _runs);

    public int RunsByKey => Volatile.Read(ref _runsByKey);

    public Task RunAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        Task.FromResult(Interlocked.Increment(ref run.Key is null ? ref _runs : ref _runsByKey));
}

/// <summary>Grain states have filled the tree of an application's own cluster.</summary>
public sealed class FullTreeTests
{
    private const int Blob = 200_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_writes_of_more_state_fail_and_clearing_states_cures_that(bool deletes)
    {
        await using var cluster = new OwnCluster();
        var job = new CountingJob();
        IHost member = await StartAsync(isMember: true);
        await member.Services.GetRequiredService<CoordJobs>().ScheduleAsync("ByKey", "early", "* * * * * *");
        int stored = 0;
        Exception? failure;
        while ((failure = await Record.ExceptionAsync(() => BlobOf(member, stored).WriteAsync(Blob))) is null)
        {
            Assert.True(++stored < 100, "the tree has a limit");
        }

        CoordException refusal = Assert.IsType<CoordException>(failure.InnerException);
        Assert.Matches("Coord:MaxTreeBytes.*ClearStateAsync", refusal.Message);

        await cluster.StopAsync(member);
        await StartAsync(isMember: true);
        IHost further = await StartAsync(isMember: false);
        Assert.Equal(Blob, await BlobOf(further, 0).LengthAsync());
        Assert.Equal(0, await BlobOf(further, 1000).LengthAsync());
        await BlobOf(further, 0).WriteAsync(Blob - 1);
        await Assert.ThrowsAsync<OrleansException>(() => BlobOf(further, 0).WriteAsync(Blob));

        await further.Services.GetRequiredService<IGrainFactory>().GetGrain<IFeedGrain>(0)
            .WriteAsync(new FeedState { Position = 7 });
        await Assert.ThrowsAsync<CoordException>(
            () => further.Services.GetRequiredService<CoordJobs>().ScheduleAsync("ByKey", "late", "@daily"));
        (int runs, int byKey) = (job.Runs, job.RunsByKey);
        await Eventually.TrueAsync(() => job.Runs > runs + 1 && job.RunsByKey > byKey + 1, "the jobs run");
        AcquireLeaseResult[] leases = await further.Services.GetRequiredService<ILeaseProvider>()
            .Acquire("queues", [new LeaseRequest("first", TimeSpan.FromHours(1))]);
        Assert.Equal(ResponseCode.OK, Assert.Single(leases).StatusCode);

        await Task.WhenAll(Enumerable.Range(0, stored).Select(key => BlobOf(further, key).ClearAsync()));
        await BlobOf(further, 1000).WriteAsync(Blob);

        Task<IHost> StartAsync(bool isMember) => cluster.StartAsync(silo =>
        {
            silo.UseCoordCluster(options =>
            {
                cluster.Member(options);
                options.DataDirectory = isMember ? options.DataDirectory : null;
                options.Settings["MaxTreeBytes"] = "2000000";
            });
            silo.Configure<CoordGrainStorageOptions>(storage => storage.DeleteStateOnClear = deletes);
            silo.AddCoordSingleton<FeedGrain>().UseCoordLeaseProvider();
            silo.Services.AddSingleton<FeedRuns>().AddSingleton(job)
                .AddCoordJob<CountingJob>("CountingJob", "* * * * * *").AddCoordJobByKey<CountingJob>("ByKey");
        });

        static IBlobGrain BlobOf(IHost silo, int key) =>
            silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IBlobGrain>(key);
    }

    [Fact]
    public async Task On_a_low_disk_no_state_is_written_but_grains_and_singletons_start()
    {
        await using var cluster = new OwnCluster();
        (IHost roomy, IGrainFactory grains) = await StartAsync(reserve: 1 << 20);
        await grains.GetGrain<IBlobGrain>(0).WriteAsync(100);
        await cluster.StopAsync(roomy);

        (_, grains) = await StartAsync(reserve: 2 * new DriveInfo(cluster.Folder).TotalSize);
        int length = 0;
        await Eventually.TrueAsync(
            async () => await Record.ExceptionAsync(() => grains.GetGrain<IBlobGrain>(1).WriteAsync(++length))
                is not null,
            "the silo has seen its disk");
        Assert.NotEmpty(await grains.GetGrain<IFeedGrain>(0).ReadAsync());
        await Assert.ThrowsAnyAsync<Exception>(() => grains.GetGrain<IFeedGrain>(0).WriteAsync(new FeedState()));
        await Assert.ThrowsAsync<OrleansException>(() => grains.GetGrain<IBlobGrain>(0).WriteAsync(100));
        await grains.GetGrain<IBlobGrain>(0).ClearAsync();

        async Task<(IHost, IGrainFactory)> StartAsync(long reserve)
        {
            IHost host = await cluster.StartAsync(silo => silo
                .UseCoordCluster(options =>
                {
                    cluster.Member(options);
                    options.Settings["DiskReserveBytes"] = $"{reserve}";
                })
                .AddCoordSingleton<FeedGrain>().Services.AddSingleton<FeedRuns>());
            return (host, host.Services.GetRequiredService<IGrainFactory>());
        }
    }
}
