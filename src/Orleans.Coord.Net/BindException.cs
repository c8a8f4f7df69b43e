using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord;

/// <summary>A port could not be opened. The message tells the operator why and what to do.</summary>
/// <param name="whom">Who was to connect there.</param>
/// <param name="endPoint">The port.</param>
/// <param name="cause">The socket's error, or an exception that wraps it.</param>
internal sealed class BindException(string whom, IPEndPoint endPoint, Exception cause)
    : Exception($"Cannot listen for {whom} on {endPoint}: {RemedyFor(endPoint, cause)}.", cause)
{
    private static string RemedyFor(IPEndPoint endPoint, Exception cause) =>
        (cause as SocketException ?? cause.InnerException as SocketException)?.SocketErrorCode switch
        {
            SocketError.AddressAlreadyInUse =>
                $"port {endPoint.Port} is in use by another program: stop it, or choose another port",
            SocketError.AccessDenied => $"this user may not listen on port {endPoint.Port}: choose a port above 1023",
            SocketError.AddressNotAvailable =>
                $"this machine has no address {endPoint.Address}: choose one of its own, or 0.0.0.0 for all",
            _ => cause.Message,
        };
}
