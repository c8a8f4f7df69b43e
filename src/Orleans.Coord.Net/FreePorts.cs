using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Orleans.Coord;

/// <summary>Free ports of the loopback address.</summary>
internal static class FreePorts
{
    private const int LowestEver = 1_024;
    private const int Room = 8_192;
    private const int Tries = 100;

    private static readonly int _end = FirstOfConnections();
    private static readonly int _lowest = Math.Max(LowestEver, _end - Room);

    // Held until this process ends, so that a server may be down for a while and still find its port free.
    private static readonly ConcurrentBag<Socket> _reservations = [];

    /// <summary>Finds a port, as <see cref="Find(int)"/> does.</summary>
    public static int Find() => Find(1)[0];

    /// <summary>A usual port, if it is free and no other process that asks here has got it; otherwise any.</summary>
    public static int Prefer(int port) => IsFree(port) && TryReserve(port) ? port : Find();

    /// <summary>
    /// Finds this many different ports, just below those that the kernel gives to outgoing connections. A connection
    /// could take one of those at any moment, between this check and its use. On Linux no other process that asks here
    /// is given the same port while this one lives: test runners start several at once.
    /// </summary>
    public static int[] Find(int count)
    {
        HashSet<int> ports = [];
        for (int tries = 0; ports.Count < count && tries < Tries && _lowest < _end; tries++)
        {
            int port = Random.Shared.Next(_lowest, _end);
            if (IsFree(port) && TryReserve(port))
            {
                ports.Add(port);
            }
        }

        // Nearly all are in use, or the kernel may give every port to a connection. Takes whatever is free now.
        while (ports.Count < count)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            ports.Add(((IPEndPoint)listener.LocalEndpoint).Port);
        }

        return [.. ports];
    }

    /// <summary>Whether a port of this machine can be listened on.</summary>
    /// <param name="port">Any number; false if it is not a port.</param>
    /// <param name="address">An address of this machine; null for the loopback.</param>
    public static bool IsFree(int port, IPAddress? address = null)
    {
        try
        {
            var endPoint = new IPEndPoint(address ?? IPAddress.Loopback, port);
            RequireUnshared(endPoint);
            using var listener = new TcpListener(endPoint);
            listener.Start();
            return port != 0;
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException)
        {
            return false;
        }
    }

    /// <summary>
    /// Refuses what Linux refuses by itself. Windows and macOS let one program listen on 127.0.0.1:2181 beside another
    /// on *:2181, and then each gets some of the other's clients.
    /// </summary>
    /// <exception cref="SocketException">Another listener has this port.</exception>
    public static void RequireUnshared(IPEndPoint endPoint)
    {
        if (endPoint.Port != 0 && !OperatingSystem.IsLinux() && Listeners().Any(other => Overlap(endPoint, other)))
        {
            throw new SocketException((int)SocketError.AddressAlreadyInUse);
        }
    }

    /// <summary>Whether a connection could be meant for either listener.</summary>
    public static bool Overlap(IPEndPoint one, IPEndPoint other) =>
        one.Port == other.Port && (Covers(one.Address, other.Address) || Covers(other.Address, one.Address));

    /// <summary>Listens on a port. All addresses of IPv6 include those of IPv4.</summary>
    /// <exception cref="SocketException">The port is not available.</exception>
    public static Socket Listen(IPEndPoint endPoint, int backlog = int.MaxValue)
    {
        RequireUnshared(endPoint);
        var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endPoint.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(endPoint);
            socket.Listen(backlog);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    // A listener on all addresses of IPv6 usually takes those of IPv4 too.
    private static bool Covers(IPAddress wide, IPAddress narrow) => wide.Equals(narrow)
        || wide.Equals(IPAddress.IPv6Any)
        || (wide.Equals(IPAddress.Any) && narrow.AddressFamily == AddressFamily.InterNetwork);

    private static IPEndPoint[] Listeners()
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        }
        catch (NetworkInformationException)
        {
            // A sandbox may hide them.
            return [];
        }
    }

    // An abstract socket name belongs to one process at a time, and no file remains of it.
    private static bool TryReserve(int port)
    {
        if (!OperatingSystem.IsLinux())
        {
            return true;
        }

        var reservation = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            reservation.Bind(new UnixDomainSocketEndPoint(
                string.Create(CultureInfo.InvariantCulture, $"\0coord-port-{port}")));
            _reservations.Add(reservation);
            return true;
        }
        catch (SocketException)
        {
            reservation.Dispose();
            return false;
        }
    }

    private static int FirstOfConnections()
    {
        const string range = "/proc/sys/net/ipv4/ip_local_port_range";
        return OperatingSystem.IsLinux() && File.Exists(range)
            && int.TryParse(File.ReadAllText(range).Split('\t', ' ')[0], CultureInfo.InvariantCulture, out int first)
            ? first
            : 0;
    }
}
