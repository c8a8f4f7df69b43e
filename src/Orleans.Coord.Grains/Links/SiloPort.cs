using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Grains.Links;

/// <summary>Learns what has become of a silo, from a new connection to its port.</summary>
internal static class SiloPort
{
    private const int MaxAttempts = 5;

    // Windows tries a refused connection again for about two seconds, before it reports the refusal.
    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(OperatingSystem.IsWindows() ? 4 : 1.5);

    /// <summary>Whether nothing listens at a silo's address any more.</summary>
    /// <param name="silo">The address.</param>
    /// <param name="wait">The silo counts as alive if it keeps the connection open for this time.</param>
    public static async Task<bool> IsGoneAsync(IPEndPoint silo, TimeSpan wait)
    {
        // The port of a process that is ending may still accept a connection, which then breaks. A live silo keeps it
        // open for longer.
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            using var timeout = new CancellationTokenSource(wait + _connectTimeout);
            try
            {
                using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(silo, timeout.Token);
                timeout.CancelAfter(wait);
                await socket.ReceiveAsync(new byte[1], timeout.Token);
            }
            catch (OperationCanceledException)
            {
                return false;
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
            {
                return true;
            }
            catch (SocketException)
            {
                // It broke, or this process has no descriptor left.
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a silo's process reacts to a new connection, or its machine refuses one. False while the process is
    /// frozen, because its kernel only accepts, and while the network is down.
    /// </summary>
    public static async Task<bool> ReactsAsync(IPEndPoint silo)
    {
        using var timeout = new CancellationTokenSource(_connectTimeout);
        try
        {
            using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(silo, timeout.Token);
            // With TLS a silo says nothing first. It closes its side when it sees that nothing will come.
            socket.Shutdown(SocketShutdown.Send);
            await socket.ReceiveAsync(new byte[1], timeout.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset;
        }
    }
}
