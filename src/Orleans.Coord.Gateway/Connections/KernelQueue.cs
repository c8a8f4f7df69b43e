using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The bytes that Linux keeps for a socket. No limit of ours counts them. Linux would take megabytes for each slow
/// client, and keep them for minutes after the socket is closed.
/// </summary>
internal static class KernelQueue
{
    /// <summary>What <see cref="Limit"/> allows.</summary>
    public const int MaxBytes = 128 << 10;

    // TCP_NOTSENT_LOWAT and TCP_INFO.
    private const int LimitOption = 25;
    private const int InfoOption = 11;

    // In struct tcp_info: the value TCP_CLOSE of its first byte, and the places of tcpi_unacked, tcpi_bytes_acked and
    // tcpi_notsent_bytes.
    private const byte ClosedState = 7;
    private const int UnackedOffset = 24;
    private const int AckedOffset = 120;
    private const int UnsentOffset = 144;

    private const long FirstPauseMs = 50;

    // Sent segments take memory until they are acknowledged. An ordinary close need not wait for a few.
    private const int FewSegments = 16;

    // The input of this many connections may grow as far as the system's settings allow.
    private const int FewConnections = 16;
    private const int SharedInputBytes = 128 << 20;
    private const int MostInputBytes = 512 << 10;

    /// <summary>
    /// Limits the unread requests of a new connection. A fast client earns a buffer of megabytes, and keeps it while
    /// it must wait. Hundreds of those would use up the machine's memory for TCP, which the members' links need.
    /// </summary>
    /// <param name="socket">The new connection.</param>
    /// <param name="connections">How many the silo has.</param>
    public static void LimitInput(Socket socket, int connections)
    {
        if (connections > FewConnections && OperatingSystem.IsLinux())
        {
            // Linux doubles the value.
            socket.ReceiveBufferSize = Math.Clamp(SharedInputBytes / connections, MaxBytes, MostInputBytes) / 2;
        }
    }

    /// <summary>
    /// Keeps the queue short. Bytes that are on their way do not count, so a distant client stays as fast.
    /// </summary>
    public static void Limit(Socket socket)
    {
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, LimitOption, BitConverter.GetBytes(MaxBytes));
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // Some sandboxes do not know this option. Or the connection is over already.
        }
    }

    /// <summary>Sets whether closing the socket resets the connection, which frees the queue.</summary>
    public static void DropAtClose(Socket socket, bool drops)
    {
        try
        {
            socket.LingerState = new LingerOption(drops, seconds: 0);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The connection is over already.
        }
    }

    /// <summary>
    /// Waits until the queue is empty, or the server stops. Returns false if that takes too long. The caller then
    /// resets the connection, which frees the memory.
    /// </summary>
    public static async Task<bool> DrainsAsync(Socket socket, TimeSpan patience, CancellationToken stopping)
    {
        for (long waitedMs = 0; HoldsMemory(socket) && !stopping.IsCancellationRequested;)
        {
            // The pauses grow, because thousands of hostile connections may wait here.
            long pauseMs = Math.Min(FirstPauseMs + (waitedMs / 2), (long)patience.TotalMilliseconds - waitedMs);
            if (pauseMs <= 0)
            {
                return false;
            }

            await Task.Delay((int)pauseMs, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            waitedMs += pauseMs;
        }

        return true;
    }

    /// <summary>How many bytes the client's machine has acknowledged so far; 0 if the system does not say.</summary>
    public static long Delivered(Socket socket) => Read(socket).Delivered;

    private static bool HoldsMemory(Socket socket) => Read(socket) is { Unsent: > 0 } or { Unacked: > FewSegments };

    private static (int Unsent, int Unacked, long Delivered) Read(Socket socket)
    {
        Span<byte> info = stackalloc byte[UnsentOffset + sizeof(int)];
        try
        {
            bool isKnown = OperatingSystem.IsLinux() && !socket.SafeHandle.IsClosed
                && socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, InfoOption, info) == info.Length
                && info[0] != ClosedState;
            return isKnown
                ? (BitConverter.ToInt32(info[UnsentOffset..]), BitConverter.ToInt32(info[UnackedOffset..]),
                    BitConverter.ToInt64(info[AckedOffset..]))
                : default;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return default;
        }
    }
}
