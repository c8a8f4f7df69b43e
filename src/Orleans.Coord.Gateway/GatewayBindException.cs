using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

/// <summary>The gateway could not listen. The message tells the operator why and what to do.</summary>
public sealed class GatewayBindException : Exception
{
    /// <summary>Creates an exception with a message for the operator, and the cause.</summary>
    public GatewayBindException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    internal static GatewayBindException For(IPEndPoint endPoint, Exception cause)
    {
        var error = cause as SocketException ?? cause.InnerException as SocketException;
        string remedy = FreePorts.RemedyFor(endPoint, error) ?? cause.Message;
        return new GatewayBindException($"Cannot listen for clients on {endPoint}: {remedy}.", cause);
    }
}
