using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Orleans.Coord.Cli;
using Orleans.Coord.Postgres;

namespace Orleans.Coord.SiloHost;

/// <summary>The commands' way of <c>--database</c>. They speak to sockets, so each tunnel gets one in front.</summary>
internal sealed class DatabaseRoute(OwnerTunnels tunnels, IPEndPoint owner) : IDatabaseRoute
{
    public IPEndPoint Owner => owner;

    /// <inheritdoc cref="OpenDatabase"/>
    public static async Task<IDatabaseRoute> OpenAsync(string connectionString, string? application)
    {
        OwnerTunnels? tunnels = null;
        try
        {
            tunnels = await OwnerTunnels.OpenAsync(connectionString, application);
            return new DatabaseRoute(tunnels, await tunnels.FindOwnerAsync());
        }
        catch (Exception e) when (e is StartupException or IOException or DbException)
        {
            await (tunnels?.DisposeAsync() ?? default);
            throw new CliException(e.Message, ExitCode.Unreachable);
        }
    }

    public async Task<Socket> ConnectAsync(CancellationToken cancelled)
    {
        ConnectionContext tunnel = await tunnels.ConnectAsync(cancelled);
        try
        {
            (Socket near, Socket far) = await PairAsync(cancelled);
            PassAsync(far, tunnel).Ignore();
            return near;
        }
        catch
        {
            tunnel.Abort();
            throw;
        }
    }

    public ValueTask DisposeAsync() => tunnels.DisposeAsync();

    // Another user of this machine could connect to the port too, and must not get the tunnel.
    private static async Task<(Socket Near, Socket Far)> PairAsync(CancellationToken cancelled)
    {
        using var port = new TcpListener(IPAddress.Loopback, 0);
        port.Start();
        var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await near.ConnectAsync(port.LocalEndpoint, cancelled);
        while (true)
        {
            Socket far = await port.AcceptSocketAsync(cancelled);
            if (far.RemoteEndPoint!.Equals(near.LocalEndPoint))
            {
                far.NoDelay = true;
                return (near, far);
            }

            far.Dispose();
        }
    }

    private static async Task PassAsync(Socket socket, ConnectionContext tunnel)
    {
        await using (tunnel)
        {
            await using var stream = new NetworkStream(socket, ownsSocket: true);
            Task requests = stream.CopyToAsync(tunnel.Transport.Output.AsStream());
            Task replies = tunnel.Transport.Input.CopyToAsync(stream);
            requests.Ignore();
            replies.Ignore();
            await Task.WhenAny(requests, replies);
        }
    }
}
