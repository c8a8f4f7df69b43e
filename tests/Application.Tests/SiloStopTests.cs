using Microsoft.Extensions.Hosting;
using Orleans.Coord.Server;
using Orleans.TestingHost;

namespace Application.Tests;

/// <summary>A session that runs through the application's own Orleans is closed before that stops.</summary>
public sealed class SiloStopTests
{
    [Fact]
    public async Task With_a_store_a_forgotten_lock_is_free_once_its_silo_or_Orleans_client_has_stopped()
    {
        await using var cluster = new StoreCluster(new SharedStore());
        InProcessSiloHandle owner = await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle other = await cluster.StartAsync();
        CoordDataSource rival = StoreCluster.SourceOf(await cluster.StartAsync());
        IClusterClient client = await cluster.ConnectClientAsync();

        await RequireFreeAfterAsync(client.ServiceProvider, () => ((IHostedService)client).StopAsync(default), rival);
        await RequireFreeAfterAsync(other.ServiceProvider, () => cluster.StopAsync(other), rival);
        await RequireFreeAfterAsync(owner.ServiceProvider, () => cluster.StopAsync(owner), rival);
    }

    [Fact]
    public async Task With_disks_a_service_that_stops_after_the_silo_loses_its_lock_and_ends_without_an_error()
    {
        await using var cluster = new OwnCluster();
        IHost member = await cluster.StartAsync(
            silo => silo.UseCoordCluster(cluster.Member).Services.Configure<CoordClientOptions>(StoreCluster.Patient),
            "Coord:MaxSessionTimeoutMs=600000", "Coord:Members=for the application's own use");
        var rival = member.Services.GetRequiredService<CoordDataSource>();
        Assert.Equal(Eventually.Patience, (await rival.GetAsync()).SessionTimeout);
        IHost further = await cluster.StartAsync(silo => silo.UseCoordCluster(cluster.Further).Services
            .Configure<CoordClientOptions>(StoreCluster.Patient).AddSingleton<Worker>()
            .Insert(0, ServiceDescriptor.Singleton<IHostedService>(static all => all.GetRequiredService<Worker>())));
        Worker worker = further.Services.GetRequiredService<Worker>();
        await worker.Holds.Task.Soon();

        await RequireFreeAfterAsync(further.Services, () => further.StopAsync(), rival);

        await using CoordHandle? next = await rival.CreateLock("/worker").TryAcquireAsync();
        Assert.NotNull(next);
        Assert.False(worker.ExecuteTask!.IsFaulted);
    }

    private static async Task RequireFreeAfterAsync(IServiceProvider holder, Func<Task> stop, CoordDataSource rival)
    {
        CoordLock mutex = holder.GetRequiredService<CoordDataSource>().CreateLock("/forgotten");
        CancellationToken lost = (await mutex.AcquireAsync().Soon()).HandleLostToken;
        await stop().Soon();

        Assert.True(lost.IsCancellationRequested);
        await using CoordHandle? next = await rival.CreateLock("/forgotten").TryAcquireAsync().Soon();
        Assert.NotNull(next);
    }

    private sealed class Worker(CoordDataSource source) : BackgroundService
    {
        public TaskCompletionSource Holds { get; } = new();

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (true)
            {
                await using CoordHandle held = await source.CreateLock("/worker").AcquireAsync(stoppingToken);
                Holds.TrySetResult();
                using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, held.HandleLostToken);
                await Task.Delay(Timeout.Infinite, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
