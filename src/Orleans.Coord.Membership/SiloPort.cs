using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Grains.Clustering;

/// <summary>Learns what has become of a silo, from a new connection to its port.</summary>
internal static class SiloPort
{
    private const int MaxAttempts = 5;

    // Windows tries a refused connection again for about two seconds, before it reports the refusal.
    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(OperatingSystem.IsWindows() ? 4 : 1.5);

    /// <summary>
    /// Returns <see cref="Signs.PortRefuses"/>, <see cref="Signs.PortReacts"/>, or no sign. A frozen process gives
    /// none, because its kernel only accepts. Nor does a network that is down.
    /// </summary>
    /// <param name="silo">The address.</param>
    /// <param name="wait">How long to wait for an accepted connection to end.</param>
    /// <param name="hangsUp">Whether to close this side at once. A running silo then closes its own.</param>
    public static async Task<Signs> ProbeAsync(IPEndPoint silo, TimeSpan wait, bool hangsUp = false)
    {
        // The port of a process that is ending may still accept a connection, which then breaks.
        Signs seen = Signs.None;
        for (int attempt = 0; attempt < (hangsUp ? 1 : MaxAttempts); attempt++)
        {
            using var timeout = new CancellationTokenSource(wait + _connectTimeout);
            try
            {
                using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(silo, timeout.Token);
                if (hangsUp)
                {
                    socket.Shutdown(SocketShutdown.Send);
                }

                timeout.CancelAfter(wait);
                await socket.ReceiveAsync(new byte[1], timeout.Token);
                seen = Signs.PortReacts;
            }
            catch (OperationCanceledException)
            {
                return Signs.None;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
            {
                return Signs.PortRefuses;
            }
            catch (SocketException e)
            {
                seen = e.SocketErrorCode == SocketError.ConnectionReset ? Signs.PortReacts : Signs.None;
            }
        }

        return seen;
    }
}
