using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A name with several addresses. The attempts are stand-ins, so nothing is sent.</summary>
public sealed class DiallingTests
{
    private static readonly IPAddress[] _addresses =
        [IPAddress.Parse("2001:db8::1"), IPAddress.Parse("2001:db8::2"), IPAddress.Parse("192.0.2.1")];

    [Fact]
    public async Task An_address_that_drops_packets_does_not_hold_up_the_other_family()
    {
        List<IPAddress> tried = [];
        using MemoryStream connection = await Dialling.RaceAsync(
            _addresses,
            async (address, ends) =>
            {
                tried.Add(address);
                await Task.Delay(address.AddressFamily == AddressFamily.InterNetwork ? 0 : Timeout.Infinite, ends);
                return new MemoryStream(address.GetAddressBytes());
            },
            CancellationToken.None);

        Assert.Equal([_addresses[0], _addresses[2]], tried);
        Assert.Equal(_addresses[2], new IPAddress(connection.ToArray()));
    }

    [Fact]
    public async Task If_all_fail_a_refusal_is_the_reason()
    {
        SocketException failure = await Assert.ThrowsAsync<SocketException>(() => Dialling.RaceAsync(
            _addresses,
            static (address, _) => Task.FromException<MemoryStream>(new SocketException((int)(
                address.Equals(_addresses[2]) ? SocketError.ConnectionRefused : SocketError.NetworkUnreachable))),
            CancellationToken.None));

        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
    }
}
