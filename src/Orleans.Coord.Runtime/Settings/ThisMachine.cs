using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Orleans.Coord.Runtime;

/// <summary>Which names and addresses mean this machine, and at which of them others reach it.</summary>
internal static class ThisMachine
{
    /// <summary>The addresses of its network interfaces, in the order of <see cref="BestFirst"/>.</summary>
    public static IPAddress[] Addresses => BestFirst(
        NetworkInterface.GetAllNetworkInterfaces()
            .Where(static one => one.OperationalStatus != OperationalStatus.Down)
            .SelectMany(static one => one.GetIPProperties().UnicastAddresses)
            .Select(static one => one.Address));

    private static bool IsPod => Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;

    /// <summary>Whether a host is this machine.</summary>
    public static bool Is(string host)
    {
        // A container's name may enter the DNS only after its start.
        IPAddress[] found = Resolve(host);
        return found.Length == 0
            ? IsHostName(host)
            : found.Any(IPAddress.IsLoopback) || found.Intersect(Addresses).Any();
    }

    /// <summary>Whether two names or addresses lead to the same host.</summary>
    public static bool AreSame(string one, string other) =>
        one.Equals(other, StringComparison.OrdinalIgnoreCase) || Resolve(one).Intersect(Resolve(other)).Any();

    /// <summary>
    /// Whether a host that resolves to this machine may still be another one, because this one has another name. After
    /// a restart, the DNS may give a pod's former address, which a new pod has got.
    /// </summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="chosen">What the operator has called this machine, if anything.</param>
    public static bool MayBeAnother(string host, string? chosen) => !IPAddress.TryParse(host, out _) && (chosen is null
        ? IsPod && !IsHostName(host)
        : !IPAddress.TryParse(chosen, out _) && !chosen.Equals(host, StringComparison.OrdinalIgnoreCase));

    /// <summary>The address at which other machines reach this one.</summary>
    /// <param name="ownHost">This machine's name among the members; null if it has none.</param>
    /// <param name="others">Hosts that it talks to.</param>
    public static IPAddress AddressFor(string? ownHost, IEnumerable<string> others)
    {
        if (ownHost is not null && PeerSecurity.IsLoopback(ownHost))
        {
            return IPAddress.TryParse(ownHost, out IPAddress? loopback) ? loopback : IPAddress.Loopback;
        }

        // Debian gives a machine's own name a loopback address, which is of no use to others.
        IPAddress[] own = Addresses;
        IPAddress[] named = ownHost is null ? [] : Array.FindAll(Resolve(ownHost), one => !IPAddress.IsLoopback(one));
        bool mayBeForeign = ownHost is not null && !IsNameOfThisPod(ownHost);
        // To the addresses of the machine's own name, .NET appends those of all interfaces.
        bool isPadded = mayBeForeign && Dns.GetHostName().Equals(ownHost, StringComparison.OrdinalIgnoreCase);
        return Choose(isPadded ? [.. named.Take(1)] : named, own, mayBeForeign)
            ?? others.SelectMany(host => Resolve(host).Where(
                    address => PeerSecurity.IsLoopback(host) || !IPAddress.IsLoopback(address)))
                .Select(SourceFor).FirstOrDefault(static source => source is not null && !IsLinkLocal(source))
            ?? own.FirstOrDefault()
            ?? IPAddress.Loopback;
    }

    /// <summary>Chooses among the addresses of this machine's name; null if none will do.</summary>
    /// <param name="named">Those addresses, IPv4 first. Firewalls drop it less often than IPv6.</param>
    /// <param name="own">The addresses of the machine's interfaces.</param>
    /// <param name="mayBeForeign">Whether another address may lead here, such as a floating one.</param>
    internal static IPAddress? Choose(IPAddress[] named, IPAddress[] own, bool mayBeForeign) => mayBeForeign
        ? named.Intersect(own).FirstOrDefault(one => one.AddressFamily == named[0].AddressFamily)
            ?? named.FirstOrDefault()
        : named.Intersect(own).FirstOrDefault();

    /// <summary>
    /// Leaves out the loopback and IPv6's link-local addresses, and puts IPv4 first. Those of 169.254/16 come last:
    /// platforms give the same one to each container, for their own services.
    /// </summary>
    internal static IPAddress[] BestFirst(IEnumerable<IPAddress> addresses) =>
    [
        .. addresses.Where(static address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal)
            .OrderBy(IsLinkLocal).ThenBy(static address => address.AddressFamily != AddressFamily.InterNetwork),
    ];

    private static bool IsLinkLocal(IPAddress address) => address.GetAddressBytes() is [169, 254, _, _];

    // After a restart, Kubernetes' DNS gives a pod's old address for some seconds. That one leads nowhere.
    private static bool IsNameOfThisPod(string host) => IsPod && IsHostName(host);

    private static bool IsHostName(string host) =>
        host.Split('.')[0].Equals(Dns.GetHostName().Split('.')[0], StringComparison.OrdinalIgnoreCase);

    private static IPAddress[] Resolve(string host)
    {
        try
        {
            return [.. Dns.GetHostAddresses(host)
                .OrderBy(static one => one.AddressFamily != AddressFamily.InterNetwork)];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [];
        }
    }

    // Connecting a datagram socket sends nothing. It only asks the routing table.
    private static IPAddress? SourceFor(IPAddress target)
    {
        try
        {
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, ClusterList.DefaultPort);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
