using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Tcp;

/// <summary>This member could not listen for the others. The message says why and what to do.</summary>
public sealed class PeerBindException : Exception
{
    /// <summary>Creates an exception with a message for the operator, and the cause.</summary>
    public PeerBindException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    internal static PeerBindException For(IPEndPoint endPoint, SocketException cause)
    {
        string remedy = FreePorts.RemedyFor(endPoint, cause) ?? cause.Message;
        return new PeerBindException($"Cannot listen for the other members on {endPoint}: {remedy}.", cause);
    }
}
