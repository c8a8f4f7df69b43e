using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Gateway;

public sealed partial class GatewayServer
{
    /// <summary>
    /// Opens a connection for a client of another silo, and returns the client's end of it. The gateway serves it as
    /// if that client had connected here.
    /// </summary>
    /// <exception cref="SocketException">This process has no descriptor or port left.</exception>
    /// <exception cref="ObjectDisposedException">The gateway has ended.</exception>
    internal async Task<Socket> ConnectAsync(CarriedClient client)
    {
        CancellationToken stopping = _stopping.Token;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await near.ConnectAsync(listener.LocalEndpoint, stopping);
            Socket far = await listener.AcceptSocketAsync(stopping);
            // Another program may have found the port. It must not get the client's identities.
            while (!far.RemoteEndPoint!.Equals(near.LocalEndPoint))
            {
                far.Dispose();
                far = await listener.AcceptSocketAsync(stopping);
            }

            far.NoDelay = true;
            var stream = new NetworkStream(far, ownsSocket: true);
            _ = ServeAsync(new StreamWire(stream, stream, client.Identities, default), client.Address);
            return near;
        }
        catch
        {
            near.Dispose();
            throw;
        }
    }
}
