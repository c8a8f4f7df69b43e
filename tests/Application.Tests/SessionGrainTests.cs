using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;

namespace Application.Tests;

/// <summary>With the log in a store, everybody but the owner reaches it through one session grain there.</summary>
public sealed class SessionGrainTests
{
    [Fact]
    public async Task Sessions_znode_grains_sockets_and_Orleans_clients_each_have_one_grain_on_the_owner()
    {
        await using var cluster = new StoreCluster(new SharedStore()) { Coord = static coord => coord.ClientPort = 0 };
        await cluster.StartAsync();
        InProcessSiloHandle owner = await cluster.OwnerAsync();
        InProcessSiloHandle other = await cluster.StartAsync();
        var grains = other.ServiceProvider.GetRequiredService<IGrainFactory>();
        CoordClientOptions options = OptionsFor((await ServingAsync(other))!);

        await (await SourceOf(other).GetAsync()).CreateAsync("/session").Soon();
        await grains.GetGrain<IZnodeGrain>("/grain").CreateAsync([]).Soon();
        await using CoordClient socket = await CoordClient.ConnectAsync(options);
        await using CoordClient outside = (await cluster.ConnectClientAsync()).NewCoordClient(options);
        await outside.CreateAsync("/outside").Soon();

        await Eventually.TrueAsync(
            async () => (await grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics())
                .Where(static one => $"{one.GrainId.Type}" == "coord.session").Select(static one => one.SiloAddress)
                .SequenceEqual(Enumerable.Repeat(owner.SiloAddress, 4)),
            "the owner has four session grains, and the other silo has none");
    }

    [Fact]
    public async Task A_carried_socket_keeps_its_address_and_gets_all_replies_also_after_it_has_closed_its_half()
    {
        await using var cluster = new StoreCluster(new SharedStore()) { Coord = static coord => coord.ClientPort = 0 };
        await cluster.StartAsync();
        await cluster.OwnerAsync();
        IPEndPoint port = (await ServingAsync(await cluster.StartAsync()))!;

        await using CoordClient socket = await CoordClient.ConnectAsync(OptionsFor(port));
        byte[] large = new byte[900_000];
        new Random(1).NextBytes(large);
        await socket.CreateAsync("/large", large, acl: [new Acl(Permissions.All, "ip", $"{port.Address}")]).Soon();
        ZnodeData[] all = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => socket.GetAsync("/large"))).Soon();
        Assert.All(all, one => Assert.True(one.Data.Span.SequenceEqual(large)));

        using var asker = new TcpClient();
        await asker.ConnectAsync(port);
        using var answer = new StreamReader(asker.GetStream());
        await asker.Client.SendAsync("srvr"u8.ToArray());
        asker.Client.Shutdown(SocketShutdown.Send);
        Assert.Contains("Node count", await answer.ReadToEndAsync().Soon());
    }

    [Fact]
    public async Task An_Orleans_client_gets_no_grace()
    {
        using var log = new CollectedLog();
        await using var cluster = new StoreCluster(new SharedStore());
        await cluster.StartAsync();
        await cluster.OwnerAsync();
        var options = new CoordClientOptions { DisconnectGrace = TimeSpan.FromSeconds(1), LoggerFactory = log };
        Patient(options);

        await using CoordClient outside = (await cluster.ConnectClientAsync()).NewCoordClient(options);
        await outside.CreateAsync("/mine", mode: CreateMode.Ephemeral).Soon();
        Assert.Contains(
            log.Entries, static one => one.Text.StartsWith("DisconnectGrace has no effect", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Silos_with_sessions_stop_without_an_error_in_the_log()
    {
        using var log = new CollectedLog();
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Silo = silo => silo.Services.AddSingleton<ILoggerFactory>(log);
        InProcessSiloHandle[] silos = [await cluster.StartAsync(), await cluster.StartAsync()];
        foreach (InProcessSiloHandle silo in silos)
        {
            await (await SourceOf(silo).GetAsync()).CreateAsync($"/{silo.Name}", mode: CreateMode.Ephemeral).Soon();
        }

        await cluster.StopAsync(await cluster.OwnerAsync());
        await (await SourceOf(await cluster.OwnerAsync()).GetAsync()).SyncAsync("/").Soon();
        await cluster.StopAsync(cluster.Silos[0]);
        // Orleans logs an error for any call that reaches a silo too late in its stop to be forwarded.
        Assert.All(
            log.Entries.Where(static one => one.Level >= LogLevel.Error),
            static one => Assert.True(one.Text.Contains("[ForwardCount=", StringComparison.Ordinal), one.Text));
    }

    private static CoordClientOptions OptionsFor(IPEndPoint port)
    {
        var options = new CoordClientOptions { ConnectionString = $"{port}" };
        Patient(options);
        return options;
    }
}
