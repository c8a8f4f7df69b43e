using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>Sockets of this process that belong to the network namespace of a silo's host.</summary>
internal static class HostSockets
{
    /// <summary>The packets of these sockets carry this mark, so that a firewall can tell them from a silo's.</summary>
    public const int Mark = 77;

    // Linux: CLONE_NEWNET, AF_INET, SOCK_STREAM | SOCK_CLOEXEC, SOL_SOCKET, SO_MARK, SOL_IP and SO_ORIGINAL_DST.
    private const int NetworkNamespace = 0x40000000;
    private const int Internet = 2;
    private const int Stream = 0x80001;
    private const int SocketLevel = 1;
    private const int MarkOption = 36;
    private const int IPLevel = 0;
    private const int OriginalDestinationOption = 80;

    /// <summary>A new TCP socket on a host.</summary>
    /// <exception cref="LabException">This process may not enter the host's namespace.</exception>
    public static Socket Open(string host)
    {
        using SafeFileHandle home = File.OpenHandle("/proc/thread-self/ns/net");
        using SafeFileHandle there = File.OpenHandle($"/run/netns/{host}");

        // Only system calls may run in there: a thread that .NET started meanwhile would stay in that namespace.
        int entered = Enter(there, NetworkNamespace);
        int descriptor = NewSocket(Internet, Stream, 0);
        if (Enter(home, NetworkNamespace) != 0 || entered != 0 || descriptor < 0)
        {
            throw new LabException($"No socket can be opened on {host}.");
        }

        var socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)) { NoDelay = true };
        socket.SetRawSocketOption(SocketLevel, MarkOption, BitConverter.GetBytes(Mark));
        return socket;
    }

    /// <summary>Where a connection was going before the firewall redirected it.</summary>
    public static IPEndPoint OriginalDestination(Socket accepted)
    {
        Span<byte> address = stackalloc byte[16];
        accepted.GetRawSocketOption(IPLevel, OriginalDestinationOption, address);
        return new IPEndPoint(new IPAddress(address[4..8]), BinaryPrimitives.ReadUInt16BigEndian(address[2..]));
    }

    [DllImport("libc", EntryPoint = "setns")]
    private static extern int Enter(SafeFileHandle space, int kind);

    [DllImport("libc", EntryPoint = "socket")]
    private static extern int NewSocket(int family, int type, int protocol);
}
