using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// Shows that another silo's process has ended: its connections close, and its port refuses new ones. Orleans itself
/// fails the calls to a silo only seconds later, when it has declared the silo dead.
/// </summary>
internal sealed class SiloConnections
{
    private const int MaxAttempts = 5;

    /// <summary>A connection with another silo has closed. Raised on any thread.</summary>
    public event Action? Closed;

    /// <summary>Watches all connections with other silos, whoever opened them.</summary>
    public void Watch(SiloConnectionOptions options)
    {
        options.ConfigureSiloInboundConnection(Watch);
        options.ConfigureSiloOutboundConnection(Watch);
    }

    /// <summary>Whether nothing listens at a silo's address any more.</summary>
    /// <param name="silo">The address.</param>
    /// <param name="patience">The silo counts as alive if it keeps the connection open for this time.</param>
    public static async Task<bool> IsGoneAsync(IPEndPoint silo, TimeSpan patience)
    {
        // The port of a process that is ending may still accept a connection, which then breaks. A live silo keeps it
        // open for longer.
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // Windows tries a refused connection again for about two seconds, before it reports the refusal.
            using var timeout = new CancellationTokenSource(patience + TimeSpan.FromSeconds(4));
            try
            {
                using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(silo, timeout.Token);
                timeout.CancelAfter(patience);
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

    private void Watch(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        try
        {
            await next(connection);
        }
        finally
        {
            Closed?.Invoke();
        }
    });
}
