using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Links;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Links notice at once that a silo's process has ended.</summary>
public sealed class SiloConnectionsTests : IDisposable
{
    // A busy machine must not make a silo look alive.
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(1);

    // Keeps the port from other tests, without listening on it.
    private readonly Socket _reservation = Bind(new IPEndPoint(IPAddress.Loopback, 0));

    private IPEndPoint Silo => (IPEndPoint)_reservation.LocalEndPoint!;

    public void Dispose() => _reservation.Dispose();

    [Fact]
    public async Task A_silo_is_gone_when_its_port_refuses_connections() =>
        Assert.Equal(Signs.PortRefuses, await SiloPort.ProbeAsync(Silo, _long));

    [Fact]
    public async Task A_silo_that_keeps_the_connection_is_not_gone()
    {
        using Socket listener = Bind(Silo);
        listener.Listen();
        Assert.Equal(Signs.None, await SiloPort.ProbeAsync(Silo, TimeSpan.FromMilliseconds(200)));
    }

    [Fact]
    public async Task A_silo_whose_port_is_still_open_while_it_ends_is_gone_too()
    {
        using Socket listener = Bind(Silo);
        listener.Listen();
        Task<Signs> asked = SiloPort.ProbeAsync(Silo, _long);
        using (await listener.AcceptAsync())
        {
            listener.Close();
        }

        Assert.Equal(Signs.PortRefuses, await asked);
    }

    [Fact]
    public async Task A_frozen_silo_does_not_react_although_its_kernel_accepts()
    {
        using Socket listener = Bind(Silo);
        listener.Listen();
        Assert.Equal(Signs.None, await SiloPort.ProbeAsync(Silo, TimeSpan.FromMilliseconds(200), hangsUp: true));
    }

    [Theory]
    [InlineData("10.0.0.1:11112", 2)]
    [InlineData("10.0.0.1:40000", 1, 2)]
    [InlineData("[::ffff:10.0.0.2]:40000", 3)]
    [InlineData("10.9.9.9:40000", 1, 2, 3)]
    public void A_connection_belongs_to_the_silos_that_its_address_allows(string remote, params int[] expected)
    {
        string[] endpoints = ["10.0.0.1:11111", "10.0.0.1:11112", "10.0.0.2:11111"];
        SiloAddress[] silos = [.. endpoints.Select(static (one, i) => SiloAddress.New(IPEndPoint.Parse(one), i + 1))];
        Assert.Equal(
            expected, SiloConnections.PeersAt(IPEndPoint.Parse(remote), silos).Select(static silo => silo.Generation));
    }

    private static Socket Bind(IPEndPoint address)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        socket.Bind(address);
        return socket;
    }
}
