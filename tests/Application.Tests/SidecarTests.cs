using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Testing;

namespace Application.Tests;

/// <summary>A service mesh's sidecar passes on the network's connections from an address of the loopback.</summary>
public sealed class SidecarTests
{
    [Theory]
    [InlineData("127.0.0.6", "none", false, false)]
    [InlineData("127.0.0.6", "127.0.0.6", true, false)]
    [InlineData("127.0.0.1", "none", true, true)]
    public async Task Its_address_is_not_this_machine(string source, string allowed, bool writes, bool readsReports)
    {
        int admin = OwnCluster.FreePort();
        await using CoordTestServer server = await CoordTestServer.StartAsync(options =>
            (options.Settings["AllowAnonymous"], options.Settings["AdminPort"]) = (allowed, $"{admin}"));

        Exception? refusal = await Record.ExceptionAsync(async () =>
        {
            await using CoordClient client = await server.ConnectAsync(options =>
                options.ConnectCallback = _ => ConnectAsync(IPEndPoint.Parse(server.ConnectionString)));
            await client.CreateAsync("/a");
        });
        Assert.Equal(writes ? null : CoordErrorCode.SessionClosedRequireSaslAuth, (refusal as CoordException)?.Code);
        Assert.Equal(writes, refusal is null);

        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (_, _) =>
                new NetworkStream(await ConnectAsync(new(IPAddress.Loopback, admin)), ownsSocket: true),
        });
        using HttpResponseMessage dump = await http.GetAsync(new Uri($"http://127.0.0.1:{admin}/commands/dump"));
        Assert.Equal(readsReports ? HttpStatusCode.OK : HttpStatusCode.Unauthorized, dump.StatusCode);

        async ValueTask<Socket> ConnectAsync(IPEndPoint target)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Parse(source), 0));
            await socket.ConnectAsync(target);
            return socket;
        }
    }
}
