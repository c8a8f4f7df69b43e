using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Server;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>
/// A silo and rows of others in its table, whose sessions end. Orleans' own probes and reads come too late to matter.
/// </summary>
public sealed class SiloPresenceTests(OneServer coord) : IClassFixture<OneServer>
{
    private readonly string _cluster = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task A_silo_is_dead_when_its_session_has_ended_and_nobody_listens()
    {
        using var living = new TcpListener(IPAddress.Loopback, 0);
        living.Start();
        using Socket dead = TakePort();
        using IHost silo = await StartSiloAsync();
        SiloAddress alive = SiloAddress.New((IPEndPoint)living.LocalEndpoint, 1);
        SiloAddress killed = SiloAddress.New((IPEndPoint)dead.LocalEndPoint!, 1);
        await using CoordClient aliveSession = await AppearAsync(silo, alive);
        await using CoordClient killedSession = await AppearAsync(silo, killed);
        Assert.Equal(SiloStatus.Active, await StatusAsync(silo, killed));

        // The living one has lost its session only.
        await coord.Server.ExpireSessionAsync(aliveSession);
        await coord.Server.ExpireSessionAsync(killedSession);
        await WaitUntilDeadAsync(silo, killed);
        Assert.Equal(SiloStatus.Active, await StatusAsync(silo, alive));

        // It would be told of the stop, and never answer.
        living.Stop();
        await silo.StopAsync();
    }

    [Fact]
    public async Task A_silo_starts_at_once_after_all_others_were_killed()
    {
        using Socket dead = TakePort();
        SiloAddress killed = SiloAddress.New((IPEndPoint)dead.LocalEndPoint!, 1);
        using (IHost before = await StartSiloAsync())
        {
            await using CoordClient session = await AppearAsync(before, killed);
            await before.StopAsync();
        }

        using IHost silo = await StartSiloAsync();
        await WaitUntilDeadAsync(silo, killed);
        await silo.StopAsync();
    }

    [Fact]
    public async Task A_read_of_the_table_that_is_under_way_does_not_hide_a_death()
    {
        using Socket dead = TakePort();
        SiloAddress killed = SiloAddress.New((IPEndPoint)dead.LocalEndPoint!, 1);
        using var log = new TestLog();
        using IHost silo = await StartSiloAsync(log);
        await using CoordClient session = await AppearAsync(silo, killed);
        var store = (HeldStore)silo.Services.GetRequiredService<ISiloTableStore>();
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Hold = release.Task;
        Task read = silo.Services.GetRequiredService<IClusterMembershipService>().Refresh().AsTask();
        await Eventually.TrueAsync(() => store.IsHolding, "Orleans has read the old table");

        await coord.Server.ExpireSessionAsync(session);
        await Eventually.TrueAsync(() => log.Has(1, "Declared dead"), "the table has the death");
        release.SetResult();
        await read;
        await WaitUntilDeadAsync(silo, killed);
        await silo.StopAsync();
    }

    [Fact]
    public async Task A_silo_is_present_again_after_somebody_has_deleted_the_folder()
    {
        using IHost silo = await StartSiloAsync();
        string silos = $"/orleans/{_cluster}/present";
        await using CoordClient client = await coord.Server.ConnectAsync();
        string own = $"{silos}/{Assert.Single((await client.GetChildrenAsync(silos)).Names)}";
        await client.CreateTransaction().Delete(own).Delete(silos).CommitAsync();
        await Eventually.TrueAsync(async () => await client.ExistsAsync(own) is not null, "it is there again");
        await silo.StopAsync();
    }

    [Fact]
    public async Task After_the_table_was_deleted_a_new_silo_waits_until_the_old_ones_have_stopped()
    {
        string root = $"/orleans/{_cluster}";
        await using CoordClient client = await coord.Server.ConnectAsync();
        await client.EnsurePathAsync($"{root}/present/127.0.0.1:1@1");
        using var log = new TestLog();
        Task<IHost> start = StartSiloAsync(log);
        await Eventually.TrueAsync(() => log.Has(3, "second cluster"), "the log to give the reason");
        Assert.Single((await client.GetChildrenAsync($"{root}/present")).Names);

        await client.DeleteAsync($"{root}/present/127.0.0.1:1@1");
        using IHost silo = await start;
        await silo.StopAsync();
    }

    private static async Task WaitUntilDeadAsync(IHost silo, SiloAddress address)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        IClusterMembershipService membership = silo.Services.GetRequiredService<IClusterMembershipService>();
        await foreach (ClusterMembershipSnapshot now in membership.MembershipUpdates.WithCancellation(limit.Token))
        {
            if (now.GetSiloStatus(address) == SiloStatus.Dead)
            {
                return;
            }
        }
    }

    private static async Task<SiloStatus> StatusAsync(IHost silo, SiloAddress address)
    {
        MembershipTableData table = await silo.Services.GetRequiredService<IMembershipTable>().ReadAllAsync();
        return table.Members.Single(member => member.Item1.SiloAddress.Equals(address)).Item1.Status;
    }

    // Gives a silo its znode and its row. The znode comes first here, because nothing may listen at the address.
    private async Task<CoordClient> AppearAsync(IHost silo, SiloAddress address)
    {
        CoordClient session = await coord.Server.ConnectAsync();
        string silos = $"/orleans/{_cluster}/present";
        await session.EnsurePathAsync(silos);
        await session.CreateAsync($"{silos}/{address.ToParsableString()}", mode: CreateMode.Ephemeral);
        IMembershipTable table = silo.Services.GetRequiredService<IMembershipTable>();
        var entry = new MembershipEntry
        {
            SiloAddress = address,
            SiloName = address.ToString(),
            HostName = "localhost",
            Status = SiloStatus.Active,
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        };
        while (!await table.InsertRowAsync(entry, (await table.ReadAllAsync()).Version.Next()))
        {
            // The silo has written meanwhile.
        }

        return session;
    }

    private async Task<IHost> StartSiloAsync(TestLog? log = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { DisableDefaults = true });
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = (_cluster, _cluster))
            .Configure<ClusterMembershipOptions>(options =>
                (options.ProbeTimeout, options.TableRefreshTimeout) = (TimeSpan.FromMinutes(10), TimeSpan.FromDays(1)))
            .Configure<EndpointOptions>(options =>
            {
                options.AdvertisedIPAddress = IPAddress.Loopback;
                (options.SiloPort, options.GatewayPort) = (FreePorts.Find(), 0);
            })
            .UseCoordClustering(options => options.ConnectionString = coord.ConnectionString));
        ServiceDescriptor real = builder.Services.Last(one => one.ServiceType == typeof(ISiloTableStore));
        builder.Services.AddSingleton<ISiloTableStore>(
            services => new HeldStore((ISiloTableStore)real.ImplementationFactory!(services)));
        if (log is not null)
        {
            builder.Services.AddSingleton<ILoggerFactory>(log);
        }

        IHost host = builder.Build();
        await host.StartAsync().Soon();
        return host;
    }

    // A port that is taken, so that no other program can listen there, and refuses all callers.
    private static Socket TakePort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    // Can hold up Orleans' reads after they have got the table, because they ask for the heartbeats next.
    private sealed class HeldStore(ISiloTableStore real) : ISiloTableStore
    {
        public Task Hold { get; set; } = Task.CompletedTask;

        public bool IsHolding { get; private set; }

        public Task InitializeAsync() => real.InitializeAsync();

        public Task<SiloTable> ReadAsync() => real.ReadAsync();

        public Task<bool> ChangeAsync(Func<SiloTable, bool> change) => real.ChangeAsync(change);

        public Task<bool> TryWriteHeartbeatAsync(string silo, DateTime time) => real.TryWriteHeartbeatAsync(silo, time);

        public async Task ReadHeartbeatsAsync(SiloTable table)
        {
            IsHolding = !Hold.IsCompleted;
            await Hold;
            await real.ReadHeartbeatsAsync(table);
        }
    }
}
