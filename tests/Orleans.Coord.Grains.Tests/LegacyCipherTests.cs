using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Orleans' connections between silos, at the end of a rolling upgrade with a key.</summary>
public sealed class LegacyCipherTests
{
    private readonly EnsembleKey _key = EnsembleKey.Parse(EnsembleKey.NewText());
    private readonly ConcurrentQueue<bool> _hadTls = new();
    private volatile byte _level = LegacyLinks.RetiredAt - 1;

    [Fact]
    public async Task Silos_connect_anew_with_tls_if_both_see_the_level_rise_before_they_send()
    {
        int[] ports = FreePorts.Find(2);
        using IHost first = await StartAsync(ports[0], ports[0]);
        using IHost second = await StartAsync(ports[1], ports[0]);
        await Eventually.TrueAsync(() => AsksBothAsync(first), "the silos talk");
        Assert.DoesNotContain(true, _hadTls);

        _level = LegacyLinks.RetiredAt;
        await Eventually.TrueAsync(() => AsksBothAsync(first), "the first silo reaches the second");
        await Eventually.TrueAsync(() => AsksBothAsync(second), "the second silo reaches the first");
        Assert.Contains(true, _hadTls);
        await second.StopAsync();
        await first.StopAsync();
    }

    private static async Task<bool> AsksBothAsync(IHost silo)
    {
        try
        {
            IManagementGrain cluster = silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
            return (await cluster.GetRuntimeStatistics([])).Length == 2;
        }
        catch (Exception e) when (e is OrleansException or TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    private async Task<IHost> StartAsync(int port, int primary)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(port, gatewayPort: 0, new IPEndPoint(IPAddress.Loopback, primary))
            // A silo that is declared dead would end the process of all tests.
            .Configure<ClusterMembershipOptions>(options => options.LivenessEnabled = false)
            .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = TimeSpan.FromSeconds(5))
            .Configure<SiloConnectionOptions>(Protect));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private void Protect(SiloConnectionOptions connections)
    {
        var legacy = new LegacyLinks(_key, () => _level);
        // As if the other silo had hung up on TLS, like one of an older release.
        connections.ConfigureSiloOutboundConnection(port => port.Use(next => connection =>
        {
            legacy.NoteHangUp(connection.RemoteEndPoint!);
            return next(connection);
        }));
        new OrleansTls(_key.Certificates).ProtectSilos(connections, legacy, NullLogger.Instance);
        connections.ConfigureSiloOutboundConnection(port => port.Use(next => connection =>
        {
            _hadTls.Enqueue(connection.Features.Get<ITlsConnectionFeature>() is not null);
            return next(connection);
        }));
    }
}
