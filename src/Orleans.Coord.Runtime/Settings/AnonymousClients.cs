using System.Net;

namespace Orleans.Coord.Runtime;

/// <summary>The setting <c>Coord:AllowAnonymous</c>: where clients without a login may come from.</summary>
internal static class AnonymousClients
{
    /// <summary>The networks besides 127.0.0.1 and ::1.</summary>
    /// <exception cref="StartupException">The setting cannot be read.</exception>
    public static IPNetwork[] NetworksOf(CoordSettings settings) =>
        InputList.Split(settings.AllowAnonymous.ToLowerInvariant()) switch
        {
            // Nothing from the network reaches such a port, so all its callers are on this machine.
            [] when PeerSecurity.IsLoopback(settings.ClientAddress) => [IPNetwork.Parse("127.0.0.0/8")],
            ["none"] => [],
            ["any"] => [new(IPAddress.Any, 0), new(IPAddress.IPv6Any, 0)],
            var networks => [.. networks.Select(Parse)],
        };

    /// <summary>Throws if the port for clients is open to a network, and nobody has said who may use it.</summary>
    /// <param name="settings">Those of a silo with a port for clients, and with the address that it listens on.</param>
    /// <param name="isInApplication">Whether the settings come from code, and not from a command line.</param>
    /// <exception cref="StartupException">The operator has to choose.</exception>
    public static void RequireChoice(CoordSettings settings, bool isInApplication = false)
    {
        // Any client passes digest and ip.
        bool requiresLogin = Authentication.Split(settings.RequireAuth) is { Length: > 0 } schemes
            && !schemes.Any(static scheme => scheme is "digest" or "ip");
        bool needsCertificate = settings.ClientTls is { Only: true, ClientAuth: "need", Authorities.Length: > 0 };
        if (!IPAddress.IsLoopback(ListenAddress.Parse(settings).Address)
            && InputList.Split(settings.AllowAnonymous) is [] && !requiresLogin && !needsCertificate)
        {
            throw new StartupException(
                "The port for clients is open to the network, and a client without a login can read and delete all "
                + "znodes that no access control list protects. Say where such clients may come from, with "
                + (isInApplication ? "Settings[\"AllowAnonymous\"]" : "--allow or Coord:AllowAnonymous")
                + ": networks such as 10.0.0.0/8, any, or none for this machine only. Or require a login, with "
                + "Coord:RequireAuth=sasl or x509, or with clients' certificates and Coord:ClientTls:Only."
                + (settings.RequireAuth.Length > 0 ? " Any client passes the schemes digest and ip." : ""));
        }
    }

    // .NET also reads 10.1 as an address, and may ignore the bits after the prefix. Both would hide a typing error.
    private static IPNetwork Parse(string text)
    {
        string[] parts = text.Split('/');
        bool isV6 = parts[0].Contains(':', StringComparison.Ordinal);
        return IPAddress.TryParse(parts[0], out IPAddress? address) && !address.IsIPv4MappedToIPv6
            && (isV6 || address.ToString() == parts[0])
            && IPNetwork.TryParse(parts.Length > 1 ? text : $"{text}/{(isV6 ? 128 : 32)}", out IPNetwork network)
            && network.BaseAddress.Equals(address)
                ? network
                : throw new StartupException(
                    $"Setting Coord:AllowAnonymous has '{text}'; it must be none, any, or a list of addresses and "
                    + "networks. A network is its first address and the length of its prefix, such as 10.0.0.0/8.");
    }
}
