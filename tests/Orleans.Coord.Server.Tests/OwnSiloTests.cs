using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Replication;
using Orleans.Hosting;
using Orleans.TestingHost;

namespace Orleans.Coord.Server.Tests;

/// <summary>An application's own silos host the group.</summary>
public sealed class OwnSiloTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-own-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_silo_serves_grains_and_clients_from_one_tree()
    {
        await using InProcessTestCluster cluster = await StartAsync(1, static _ => { });
        IPEndPoint port = (await cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>().Serving)!;
        await using CoordClient client = await PatientClient.ConnectAsync(port.ToString());
        await client.CreateAsync("/a", new byte[] { 1 });
        ZnodeValue read = await cluster.Client.GetGrain<IZnodeGrain>("/a").GetAsync();
        Assert.Equal([1], read.Data);
    }

    [Fact]
    public async Task A_silo_says_that_it_carries_no_namespaces()
    {
        const string Request = "/zookeeper/grid-request";
        await using InProcessTestCluster cluster = await StartAsync(1, static _ => { });
        IPEndPoint port = (await cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>().Serving)!;
        await using CoordClient client = await PatientClient.ConnectAsync(port.ToString());
        await client.CreateAsync(Request, """{"action":"Create","name":"a"}"""u8.ToArray(), CreateMode.Ephemeral);
        await Eventually.TrueAsync(async () => (await client.GetAsync(Request)).Stat.Version > 0, "it is answered");
        Assert.Contains("carry no namespaces", (await client.GetAsync(Request)).GetText(), StringComparison.Ordinal);

        Exception[] refusals =
        [
            await Assert.ThrowsAsync<ZnodeException>(() => cluster.Client.GetZnode("a", "/").GetAsync()),
            Assert.Throws<CoordServerException>(() => Host.CreateEmptyApplicationBuilder(new())
                .UseOrleans(static silo => silo.AddCoord(static options => options.Settings["Zone"] = "east"))),
        ];
        Assert.All(refusals, static refusal => Assert.Matches("carries no(ne| namespaces)", refusal.Message));
    }

    [Fact]
    public async Task Two_silos_without_voters_say_that_they_have_different_trees()
    {
        var log = new TestLog();
        await using InProcessTestCluster cluster = await StartAsync(2, static options => options.ReplicaId = 1, log);
        await Eventually.TrueAsync(() => log.Count(391) == 2, "both say it");
    }

    [Fact]
    public async Task Three_silos_make_one_group_and_survive_one()
    {
        await using InProcessTestCluster cluster = await StartAsync(3, static options =>
        {
            options.Voters.Add(1);
            options.Voters.Add(2);
            options.Voters.Add(3);
        });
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
    public async Task A_silo_with_another_key_stays_outside_of_the_group()
    {
        var log = new TestLog();
        string key = NewKey();
        await using InProcessTestCluster cluster = await StartAsync(3, options =>
        {
            options.Voters.Add(1);
            options.Voters.Add(2);
            options.Voters.Add(3);
            options.Settings["EnsembleKey"] = options.ReplicaId == 3 ? NewKey() : key;
        }, log);
        List<Task<IPEndPoint?>> serving =
            [.. cluster.Silos.Select(static silo => silo.ServiceProvider.GetRequiredService<CoordSilo>().Serving)];
        IPEndPoint port = (await await Task.WhenAny(serving).WaitAsync(Eventually.Patience))!;
        await using CoordClient client = await PatientClient.ConnectAsync(port.ToString());
        await client.CreateAsync("/a");
        await Eventually.TrueAsync(() => log.Has(221, "ensemble key"), "a member refuses the other key");
        Assert.False(log.Has(210, "member 3") || log.Has(213, "Member 3"));
        Assert.Contains(serving, static silo => !silo.IsCompleted);
        Assert.True(log.Has(435, "only in memory"));

        static string NewKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
    }

    [Fact]
    public async Task A_stranger_cannot_fill_the_log_of_an_application()
    {
        TestLog siloLog = new(), serverLog = new();
        await using InProcessTestCluster cluster = await StartAsync(1, static _ => { }, siloLog);
        IPEndPoint silo = (await cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>().Serving)!;
        await using CoordServer server =
            await CoordServer.StartAsync(new CoordServerOptions { LoggerFactory = serverLog });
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
        string data = Path.Combine(_folder.FullName, "data");
        await using InProcessTestCluster cluster = await StartAsync(1, options => options.DataDirectory = data);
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
    public async Task A_silo_uses_the_folder_and_port_in_its_settings_and_reports_a_failure_even_if_the_port_is_taken()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string data = Path.Combine(_folder.FullName, "data");
        await using InProcessTestCluster cluster = await StartAsync(1, options =>
        {
            options.ClientPort = null;
            options.Settings["ClientPort"] = $"{((IPEndPoint)taken.LocalEndpoint).Port}";
            options.Settings["DataDirectory"] = data;
        });
        CoordSilo silo = cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>();
        await Assert.ThrowsAsync<CoordServerException>(() => silo.Serving);
        Directory.Move(data, data + ".old");
        Assert.IsType<StorageException>(await silo.Failure.WaitAsync(Eventually.Patience));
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
        var options = new CoordServerOptions { Settings = { ["Host"] = "orleans", ["Voters"] = "1,2,3" } };
        Exception refusal = await Assert.ThrowsAsync<CoordServerException>(() => CoordServer.StartAsync(options));
        Assert.Contains("call AddCoord", refusal.Message, StringComparison.Ordinal);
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
    public async Task A_replica_that_has_stopped_fails_the_calls_of_grains()
    {
        string data = Path.Combine(_folder.FullName, "data");
        await using InProcessTestCluster cluster = await StartAsync(1, options => options.DataDirectory = data);
        CoordSilo silo = cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>();
        await silo.Serving;
        IZnodeGrain root = cluster.Client.GetGrain<IZnodeGrain>("/");
        await root.GetAsync();
        Directory.Move(data, data + ".old");
        await silo.Failure.WaitAsync(Eventually.Patience);
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => root.GetAsync());
        Assert.Equal(CoordErrorCode.ConnectionLoss, Assert.IsType<ZnodeException>(error).Code);
    }

    [Fact]
    public async Task Grains_leave_a_silo_whose_replica_has_stopped()
    {
        await using InProcessTestCluster cluster = await StartAsync(3, options =>
        {
            options.DataDirectory = Path.Combine(_folder.FullName, $"{options.ReplicaId}");
            Array.ForEach([1, 2, 3], options.Voters.Add);
        });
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

    [Fact]
    public async Task A_replica_that_stops_before_it_has_a_quorum_says_so()
    {
        string data = Path.Combine(_folder.FullName, "data");
        await using InProcessTestCluster cluster = await StartAsync(1, options =>
        {
            options.DataDirectory = data;
            options.Voters.Add(1);
            options.Voters.Add(2);
        });
        CoordSilo silo = cluster.Silos[0].ServiceProvider.GetRequiredService<CoordSilo>();
        Directory.Move(data, data + ".old");
        await Assert.ThrowsAsync<CoordServerException>(() => silo.Serving.WaitAsync(Eventually.Patience));
        Assert.IsType<StorageException>(await silo.Failure.WaitAsync(Eventually.Patience));
    }

    [Theory]
    [InlineData("Database", "Setting Database belongs to the silo program")]
    [InlineData("PeerTls:CertificateFile", "call UseTls")]
    [InlineData("Backup:To", "Set DataDirectory")]
    [InlineData("AdminPort", "no effect without ClientPort")]
    [InlineData("EnsembleKeyFile", "call UseTls")]
    public void Settings_that_would_have_no_effect_are_refused(string setting, string reason)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        CoordServerException refused = Assert.Throws<CoordServerException>(
            () => builder.UseOrleans(silo => silo.AddCoord(options => options.Settings[setting] = "x")));
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_that_other_machines_can_reach_says_who_has_to_protect_its_ports()
    {
        var log = new TestLog();
        var builder = new InProcessTestClusterBuilder(1);
        builder.ConfigureSilo((_, silo) => silo
            .AddCoord()
            .ConfigureServices(services => services.AddSingleton<ILoggerFactory>(log))
            // The test cluster connects its silos in memory, so nothing listens there.
            .Configure<EndpointOptions>(static own => own.SiloListeningEndpoint = new(IPAddress.Any, 1)));
        await using InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();
        await Eventually.TrueAsync(
            () => log.Has(434, "Neither PeerTls nor the ensemble's key protects them"), "the warning");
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
            static silo => silo.AddCoord(),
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
        using IHost host = Build(static silo => silo.AddCoord());
        ClusterMembershipOptions membership = OptionsOf<ClusterMembershipOptions>(host);
        Assert.Equal((2, 2), (membership.ProbeTimeout.TotalSeconds, membership.MaxProbeTimeout.TotalSeconds));
    }

    [Fact]
    public void The_documented_silo_can_be_built()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo.UseLocalhostClustering());
        builder.UseOrleans(silo => silo.AddCoord(coord =>
        {
            coord.ReplicaId = 1;
            coord.Voters.Add(1);
            coord.Voters.Add(2);
            coord.Voters.Add(3);
            coord.DataDirectory = "data";
            coord.ClientPort = 2181;
        }));
        using IHost host = builder.Build();
        Assert.False(host.Services.GetRequiredService<CoordSilo>().Serving.IsCompleted);
    }

    [Fact]
    public void The_documented_lines_name_a_key_file_that_is_missing()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        Exception ofSilo = Assert.Throws<CoordServerException>(() =>
        {
            builder.UseOrleans(silo => silo.UseCoordCluster("a.example,b.example,c.example", "ensemble.key", "data"));
        });
        builder = Host.CreateEmptyApplicationBuilder(new());
        Exception ofClient = Assert.Throws<CoordServerException>(() =>
        {
            builder.UseOrleansClient(client => client.UseCoordCluster("a.example,b.example,c.example", "ensemble.key"));
        });
        Assert.All(
            [ofSilo, ofClient],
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

    private static async Task<InProcessTestCluster> StartAsync(
        short silos, Action<CoordSiloOptions> configure, TestLog? log = null)
    {
        var builder = new InProcessTestClusterBuilder(silos);
        int next = 0;
        builder.ConfigureSilo((_, silo) => silo.AddCoord(options =>
        {
            options.ReplicaId = Interlocked.Increment(ref next);
            options.ClientPort = 0;
            configure(options);
        }));
        if (log is not null)
        {
            builder.ConfigureSilo((_, silo) => silo.Services.AddSingleton<ILoggerFactory>(log));
        }

        InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync();
        return cluster;
    }
}
