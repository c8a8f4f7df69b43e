using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Runtime;

/// <summary>The settings <c>Coord:ClientAddress</c> and <c>Coord:SiloAddress</c> as addresses to bind.</summary>
internal static class ListenAddress
{
    /// <summary>Reads <c>localhost</c>, <c>*</c> or an IP address.</summary>
    /// <exception cref="StartupException">It is none of them.</exception>
    public static IPEndPoint Parse(CoordSettings settings)
    {
        IPAddress? address = settings.ClientAddress switch
        {
            "localhost" => IPAddress.Loopback,
            "*" => Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any,
            string text => IPAddress.TryParse(text, out IPAddress? parsed) ? parsed : null,
        };
        return address is not null
            ? new IPEndPoint(address, settings.ClientPort)
            : throw new StartupException(
                $"Setting Coord:ClientAddress is '{settings.ClientAddress}'; "
                + "it must be localhost, * or an IP address.");
    }

    /// <summary>
    /// Where to listen for other silos. The address that they dial may not be this machine's, as with a floating
    /// address or a published port. Then it is all addresses, but only if the ports keep strangers out.
    /// </summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="advertised">The address that they dial; by default <c>Coord:SiloAddress</c>.</param>
    public static IPAddress ForSilos(CoordSettings settings, IPAddress? advertised = null)
    {
        advertised ??= IPAddress.Parse(settings.SiloAddress);
        bool isProtected = PeerSecurity.IsChosen(settings) && (settings.HasCluster || !settings.TrustNetwork);
        return isProtected ? ForProtected(advertised) : advertised;
    }

    /// <summary>
    /// Where a port listens that keeps strangers out by itself. An address that the machine does not have is a
    /// published port's, or a floating one, so the port then listens on all addresses.
    /// </summary>
    public static IPAddress ForProtected(IPAddress advertised) =>
        IPAddress.IsLoopback(advertised) || advertised.IsIPv6LinkLocal || ThisMachine.Addresses.Contains(advertised)
            ? advertised
            : advertised.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any;

    /// <summary>Whether an address stands for all addresses of a machine.</summary>
    public static bool IsWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    /// <summary>Where a client on this machine connects.</summary>
    public static string ForClients(CoordSettings settings, int port)
    {
        bool own = IPAddress.TryParse(settings.ClientAddress, out IPAddress? address) && !IsWildcard(address);
        return new IPEndPoint(own ? address! : IPAddress.Loopback, port).ToString();
    }
}
