using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Hosting;
using Orleans.TestingHost;

namespace Orleans.Coord.Server.Tests;

/// <summary>An application's own silos host the group, and keep their clustering.</summary>
public sealed class OwnSiloTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-own-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_silo_serves_grains_and_clients_from_one_tree()
    {
        await using InProcessTestCluster cluster = await StartAsync(1);
        IPEndPoint port = (await cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>().Serving)!;
        await using CoordClient client = await PatientClient.ConnectAsync(port.ToString());
        await client.CreateAsync("/a", new byte[] { 1 });
        ZnodeValue read = await cluster.Client.GetGrain<IZnodeGrain>("/a").GetAsync();
        Assert.Equal([1], read.Data);
    }

    [Fact]
    public async Task Three_silos_make_one_group_and_survive_one()
    {
        await using InProcessTestCluster cluster = await StartAsync(3);
        IPEndPoint?[] ports = await Task.WhenAll(cluster.Silos.Select(
            static silo => silo.ServiceProvider.GetRequiredService<CoordSilo>().Serving));
        string servers = string.Join(',', ports.Select(static port => port!.ToString()));
        await using CoordClient client = await PatientClient.ConnectAsync(servers);
        await client.CreateAsync("/a");
        await cluster.KillSiloAsync(cluster.Silos[0]);
        await client.CreateAsync("/a/b");
        Assert.NotNull(await client.ExistsAsync("/a/b", ReadMode.Linearizable));
    }

    [Fact]
    public async Task A_stranger_cannot_fill_the_log_of_an_application()
    {
        TestLog siloLog = new(), serverLog = new();
        await using InProcessTestCluster cluster = await KeptClustering.StartAsync(_folder.FullName, 1, log: siloLog);
        IPEndPoint silo = (await cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>().Serving)!;
        await using CoordServer server =
            await CoordServer.StartAsync(new CoordServerOptions { InMemory = true, LoggerFactory = serverLog });
        await Task.WhenAll(PesterAsync(silo, siloLog), PesterAsync(server.EndPoint, serverLog));

        static Task PesterAsync(IPEndPoint port, TestLog log) => Eventually.TrueAsync(
            async () =>
            {
                using var stranger = new TcpClient();
                await stranger.ConnectAsync(port);
                await stranger.GetStream().WriteAsync(new byte[] { 0xFF, 0xFF, 0xFF, 0xFF });
                return log.Has(420, "event 111");
            },
            "the log leaves out repeated lines");
    }

    [Fact]
    public async Task A_replica_that_has_stopped_closes_its_port()
    {
        string data = Path.Combine(_folder.FullName, "1");
        await using InProcessTestCluster cluster = await StartAsync(1);
        CoordSilo silo = cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>();
        IPEndPoint port = (await silo.Serving)!;
        Assert.True(Listens());
        Directory.Move(data, data + ".old");
        Directory.CreateDirectory(data);
        Exception failure = await silo.Failure.WaitAsync(Eventually.Patience);
        Assert.Contains("was moved or replaced", failure.Message, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => !Listens(), "the port closes");

        bool Listens() => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Contains(port);
    }

    [Fact]
    public async Task A_server_keeps_its_data_in_the_folder_that_its_settings_name()
    {
        var options = new CoordServerOptions { Settings = { ["DataDirectory"] = _folder.FullName } };
        await using (CoordServer first = await CoordServer.StartAsync(options))
        {
            await using CoordClient writer = await PatientClient.ConnectAsync(first.EndPoint.ToString());
            await writer.CreateAsync("/kept");
        }

        await using CoordServer second = await CoordServer.StartAsync(options);
        await using CoordClient reader = await PatientClient.ConnectAsync(second.EndPoint.ToString());
        Assert.NotNull(await reader.ExistsAsync("/kept"));
    }

    [Fact]
    public async Task A_server_logs_its_warnings_and_its_failure_and_then_closes_its_port()
    {
        (var log, string data) = (new TestLog(), Path.Combine(_folder.FullName, "data"));
        await using CoordServer server = await CoordServer.StartAsync(new CoordServerOptions
        {
            DataDirectory = data, LoggerFactory = log, Settings = { ["AcceptTailLoss"] = "true" },
        });
        IPEndPoint port = server.EndPoint;
        Directory.Move(data, data + ".old");
        await Eventually.TrueAsync(() => log.Has(402, "AcceptTailLoss") && log.Count(410) == 1, "both lines");
        await Eventually.TrueAsync(
            () => !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Contains(port), "a closed port");
    }

    [Fact]
    public async Task A_server_refuses_the_orleans_host()
    {
        var options = new CoordServerOptions { InMemory = true, Settings = { ["Host"] = "orleans" } };
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(options));
        Assert.Contains("Coord:Host has no effect with `CoordServer`", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Servers_of_one_process_get_their_own_folders_and_cannot_share_an_audit_log()
    {
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => CoordTestCluster.StartAsync(3, one =>
        {
            one.Settings["DataDirectory"] = _folder.FullName;
            one.Settings["AuditLog"] = "../audit.log";
        }).WaitAsync(Eventually.Patience));
        Assert.Contains("another silo writes to it", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Grains_leave_a_silo_whose_replica_has_stopped()
    {
        await using InProcessTestCluster cluster = await StartAsync(3);
        IServiceProvider first = cluster.Silos.Select(static silo => silo.ServiceProvider)
            .Single(static silo => silo.GetRequiredService<LocalReplicas>().OwnId.Value == 1);
        await first.GetRequiredService<CoordSilo>().Serving;
        var grains = first.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IZnodeGrain>("/used").CreateAsync([1]);

        File.Delete(Path.Combine(_folder.FullName, "1", "LOCK"));
        await first.GetRequiredService<CoordSilo>().Failure.WaitAsync(Eventually.Patience);

        // The call that finds the old activation fails, and moves it.
        await Eventually.TrueAsync(
            async () => await Record.ExceptionAsync(() => grains.GetGrain<IZnodeGrain>("/used").GetAsync()) is null,
            "the grain to move");
        Assert.NotNull(await grains.GetGrain<IZnodeGrain>("/").GetAsync());
    }

    [Theory]
    [InlineData("Database", "Host=db", "no effect with `AddCoord`")]
    [InlineData("PeerTls:CertificateFile", "x", "no effect with `AddCoord`")]
    [InlineData("Backup:To", "x", "no effect with `AddCoord`")]
    [InlineData("AdminPort", "8080", "no effect without ClientPort")]
    [InlineData("Voters", "1,2,3", "no longer exists")]
    public void Settings_that_would_have_no_effect_are_refused(string setting, string value, string reason)
    {
        CoordServerException refused = Assert.Throws<CoordServerException>(() => Build(silo => silo.AddCoord(
            options => (options.GrainStorage, options.Settings[setting]) = ("coord", value))));
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_store_AddCoord_serves_no_tree_and_names_the_way_for_disks() => Assert.Contains(
        "UseCoordCluster with KeepClustering",
        Assert.Throws<CoordServerException>(() => Build(static silo => silo.AddCoord())).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_silo_that_keeps_its_clustering_keeps_its_ids_endpoints_timings_and_providers()
    {
        using IHost plain = Build(static silo => silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, 1)));
        using IHost host = Build(
            static silo => silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, 1)),
            silo => Member(silo, keepsClustering: true));

        Assert.Equal(Facts(plain), Facts(host));

        static object Facts(IHost silo) => (
            OptionsOf<ClusterOptions>(silo).ClusterId, OptionsOf<ClusterOptions>(silo).ServiceId,
            OptionsOf<EndpointOptions>(silo).SiloPort, OptionsOf<ClusterMembershipOptions>(silo).ProbeTimeout,
            silo.Services.GetRequiredService<IMembershipTable>().GetType(),
            silo.Services.GetService<Storage.IGrainStorage>()?.GetType());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Timings_that_the_application_has_set_stay(bool isSetFirst)
    {
        var probe = TimeSpan.FromSeconds(17);
        TimeSpan refresh = new ClusterMembershipOptions().TableRefreshTimeout;
        Action<ISiloBuilder>[] steps =
        [
            silo => silo
                .Configure<ClusterMembershipOptions>(own =>
                    (own.ProbeTimeout, own.TableRefreshTimeout) = (probe, refresh))
                .Configure<SiloMessagingOptions>(own => own.SystemResponseTimeout = probe),
            silo => Member(silo),
        ];
        using IHost host = Build(isSetFirst ? steps : [steps[1], steps[0]]);

        ClusterMembershipOptions membership = OptionsOf<ClusterMembershipOptions>(host);
        Assert.Equal((probe, 4 * probe), (membership.ProbeTimeout, membership.MaxProbeTimeout));
        Assert.Equal(refresh, membership.TableRefreshTimeout);
        Assert.Equal(probe, OptionsOf<SiloMessagingOptions>(host).SystemResponseTimeout);
    }

    [Fact]
    public void Timings_that_the_application_leaves_alone_are_shortened()
    {
        using IHost host = Build(silo => Member(silo));
        ClusterMembershipOptions membership = OptionsOf<ClusterMembershipOptions>(host);
        Assert.Equal((2, 2), (membership.ProbeTimeout.TotalSeconds, membership.MaxProbeTimeout.TotalSeconds));
    }

    [Fact]
    public void The_documented_lines_name_a_key_file_that_is_missing()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        Exception ofSilo = Assert.Throws<CoordServerException>(() =>
        {
            builder.UseOrleans(silo => silo
                .UseCoordCluster("a.example,b.example,c.example", "ensemble.key", "/var/lib/shop/coord"));
        });
        builder = Host.CreateEmptyApplicationBuilder(new());
        Exception ofClient = Assert.Throws<CoordServerException>(() =>
        {
            builder.UseOrleansClient(client => client.UseCoordCluster("a.example,b.example,c.example", "ensemble.key"));
        });
        builder = Host.CreateEmptyApplicationBuilder(new());
        Exception withOwnClustering = Assert.Throws<CoordServerException>(() =>
        {
            builder.UseOrleans(silo => silo.UseCoordCluster(coord =>
            {
                coord.Members = "a.example,b.example,c.example";
                coord.KeyFile = "ensemble.key";
                coord.DataDirectory = "/var/lib/shop/coord";
                coord.KeepClustering = true;
            }));
        });
        Assert.All(
            [ofSilo, ofClient, withOwnClustering],
            static e => Assert.Contains("key new ensemble.key", e.Message, StringComparison.Ordinal));
    }

    private static IHost Build(params Action<ISiloBuilder>[] steps)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => Array.ForEach(steps, step => step(silo)));
        return builder.Build();
    }

    private static T OptionsOf<T>(IHost host)
        where T : class => host.Services.GetRequiredService<IOptions<T>>().Value;

    private void Member(ISiloBuilder silo, bool keepsClustering = false) => silo.UseCoordCluster(options =>
    {
        (options.Members, options.DataDirectory) = ("127.0.0.1", _folder.FullName);
        options.Key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        options.KeepClustering = keepsClustering;
    });

    private Task<InProcessTestCluster> StartAsync(short silos) => KeptClustering.StartAsync(_folder.FullName, silos);
}
