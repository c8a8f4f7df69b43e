using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// Supervises Orleans' connections between silos.
/// <para>
/// Orleans keeps a connection until the kernel gives it up, which takes a quarter of an hour if a firewall has
/// forgotten it, or if only the other side has seen its reset. Meanwhile Orleans sends each message over the next of
/// its connections to that silo, the dead one included. So enough of its probes pass to keep both silos in the cluster,
/// while many calls are lost. This class closes such a connection, and Orleans opens another one.
/// </para>
/// <para>
/// It also shows that another silo's process has ended. Orleans fails the calls to that silo only seconds later, when
/// it has declared it dead.
/// </para>
/// </summary>
internal sealed class SiloConnections
{
    // Each ping's answer may take another connection, so one ping says little about this one.
    private const int Pings = 10;

    // Longer than the period of our probes of the membership, which then spare the pings.
    private static readonly TimeSpan _quiet = TimeSpan.FromSeconds(2.5);

    // The same for Orleans' default probes. On a detour, each ping costs the database.
    private static readonly TimeSpan _quietOnDetour = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan _step = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan _pingEvery = TimeSpan.FromMilliseconds(100);

    // A silo that has just woken needs a moment for what waits on its connections.
    private static readonly TimeSpan _grace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _staysOpen = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<IPEndPoint, bool> _checking = new();

    /// <summary>Nothing listens at a silo's address any more. Raised on any thread.</summary>
    public event Action<IPEndPoint>? Gone;

    /// <summary>Supervises connections with other silos.</summary>
    public void Watch(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        using var ended = new CancellationTokenSource();
        var transport = new HeardTransport(connection.Transport);
        connection.Transport = transport;
        // It fails only when the connection or the silo has ended.
        SuperviseAsync(connection, transport, builder.ApplicationServices, ended.Token).Ignore();
        try
        {
            await next(connection);
        }
        finally
        {
            await ended.CancelAsync();
            // A check's own connection says nothing. If its end began more checks, the silos would never stop.
            if (transport.Reads > 0 && Gone is not null)
            {
                CheckAsync(connection, builder.ApplicationServices).Ignore();
            }
        }
    });

    /// <summary>
    /// The silos that may be at the other end of a connection. A silo dials from any port, and perhaps from another
    /// address than the one that it publishes.
    /// </summary>
    internal static SiloAddress[] PeersAt(EndPoint? remote, SiloAddress[] others)
    {
        if (remote is not IPEndPoint { Address: var address, Port: int port })
        {
            return [];
        }

        address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        SiloAddress[] onMachine = Array.FindAll(others, silo => silo.Endpoint.Address.Equals(address));
        SiloAddress[] atPort = Array.FindAll(onMachine, silo => silo.Endpoint.Port == port);
        return atPort.Length > 0 ? atPort : onMachine.Length > 0 ? onMachine : others;
    }

    private static SiloAddress[] PeersOf(ConnectionContext connection, IServiceProvider services)
    {
        SiloAddress self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        return PeersAt(
            connection.RemoteEndPoint,
            [
                .. services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
                    .Where(silo => silo.Status != SiloStatus.Dead && !silo.SiloAddress.Endpoint.Equals(self.Endpoint))
                    .Select(static silo => silo.SiloAddress),
            ]);
    }

    // Before and after that, a silo cannot activate the grain that pings.
    private static bool IsActive(IServiceProvider services) =>
        services.GetRequiredService<ISiloStatusOracle>().CurrentStatus == SiloStatus.Active;

    // Counts steps and not time, because no bytes arrive while this process itself is frozen.
    private static async Task SuperviseAsync(
        ConnectionContext connection, HeardTransport transport, IServiceProvider services, CancellationToken ended)
    {
        (long heard, TimeSpan silence) = (0, default);
        TimeSpan quiet = services.GetService<IDetour>()?.Carries(connection) == true ? _quietOnDetour : _quiet;
        while (true)
        {
            await Task.Delay(Beat.Until(_step), ended);
            long reads = transport.Reads;
            (heard, silence) = (reads, reads == heard ? silence + _step : default);
            // Orleans does not use a connection before the other side has introduced itself.
            if (heard == 0 || silence < quiet || !IsActive(services))
            {
                continue;
            }

            SiloAddress[] peers = PeersOf(connection, services);
            if (await IsDeadAsync(peers, () => transport.Reads == reads, services, ended))
            {
                LinkLog.Silent(
                    services.GetRequiredService<ILoggerFactory>().CreateLogger(LinkLog.Category),
                    connection.RemoteEndPoint);
                connection.Abort();
                return;
            }
        }
    }

    private static async Task<bool> IsDeadAsync(
        SiloAddress[] peers, Func<bool> isSilent, IServiceProvider services, CancellationToken ended)
    {
        // This grain is always local, and every Orleans silo answers it, whatever else it runs.
        var management = services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        List<Task> pings = [];
        for (int round = 0; round < Pings && isSilent(); round++)
        {
            pings.AddRange(peers.Select(silo => management.GetRuntimeStatistics([silo])));
            await Task.Delay(_pingEvery, CancellationToken.None);
        }

        pings.ForEach(static ping => ping.Ignore());
        // If this silo could send no ping, the silence proves nothing.
        if (!isSilent() || pings.TrueForAll(static ping => ping.IsFaulted))
        {
            return false;
        }

        while (!Liveness.MayClose(await Task.WhenAll(peers.Select(silo => ProbeAsync(silo.Endpoint, services)))))
        {
            await Task.Delay(_step, ended);
            // A silo that is declared dead meanwhile will never react.
            ClusterMembershipSnapshot now = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot;
            peers = Array.FindAll(peers, silo => now.GetSiloStatus(silo) != SiloStatus.Dead);
            if (!isSilent() || peers.Length == 0)
            {
                return false;
            }
        }

        await Task.Delay(_grace, ended);
        return isSilent();
    }

    // A firewall may have closed the port since. The next connection then takes the detour.
    private static async Task<Signs> ProbeAsync(IPEndPoint silo, IServiceProvider services)
    {
        Task<Signs> port = SiloPort.ProbeAsync(silo, _staysOpen, hangsUp: true);
        return services.GetService<IDetour>() is { } detour && await detour.AnswersAsync(silo)
            ? Signs.PortReacts
            : await port;
    }

    private async Task CheckAsync(ConnectionContext closed, IServiceProvider services) =>
        await Task.WhenAll(PeersOf(closed, services).Select(silo => CheckAsync(silo.Endpoint)));

    private async Task CheckAsync(IPEndPoint silo)
    {
        // A check under way also notices a silo that ends meanwhile.
        if (_checking.TryAdd(silo, true))
        {
            bool isGone = await SiloPort.ProbeAsync(silo, _staysOpen) == Signs.PortRefuses;
            _checking.TryRemove(silo, out _);
            if (isGone)
            {
                Gone?.Invoke(silo);
            }
        }
    }
}
