using System.Net.NetworkInformation;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Tcp;
using Orleans.Hosting;
using Orleans.Storage;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Who uses the port for members of a silo with <c>UseCoordCluster</c>, and what that may cost it.</summary>
public sealed class MemberPortTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-member-");
    private readonly int _port = FreePorts.Find();
    private readonly string _key = EnsembleKey.NewText();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_silo_does_not_dial_itself_and_a_holder_of_the_key_has_an_account()
    {
        using IHost silo = Host.CreateEmptyApplicationBuilder(new())
            .UseOrleans(silo => silo.UseCoordCluster(cluster =>
                (cluster.Members, cluster.Key, cluster.DataDirectory) = ($"127.0.0.1:{_port}", _key, _folder.FullName)))
            .Build();
        await silo.StartAsync().WaitAsync(Eventually.Patience);
        await silo.Services.GetRequiredService<IGrainStorage>()
            .WriteStateAsync("n", GrainId.Create("test", "one"), new GrainState<int>(7));
        CoordClient session = await silo.Services.GetRequiredService<CoordDataSource>().GetAsync();
        await session.CreateAsync("/large", new byte[500_000]);
        Assert.DoesNotContain(
            IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections(),
            one => one.State == TcpState.Established && one.RemoteEndPoint.Port == _port);

        var replicas = silo.Services.GetRequiredService<LocalReplicas>();
        ByteBudget replies = replicas.BudgetsOf(replicas.Own).Replies;
        using (var holder = new TcpClient("127.0.0.1", _port))
        {
            var options = new CoordClientOptions();
            new MemberPorts(EnsembleKey.Parse(_key).Certificates).Configure(options, []);
            await using var stream = new SslStream(holder.GetStream());
            await stream.AuthenticateAsClientAsync(options.Tls!);
            await stream.WriteAsync(ReadsThatFillTheSocket());
            await Eventually.TrueAsync(() => replies.Bytes > 400_000, "unread replies to count");
        }

        await Eventually.TrueAsync(() => replies.Bytes == 0, "the account to close");
        await silo.StopAsync();
    }

    private static ReadOnlyMemory<byte> ReadsThatFillTheSocket()
    {
        (JuteWriter frames, JuteWriter frame) = (new(), new());
        frame.WriteInt(0);
        frame.WriteLong(0);
        frame.WriteInt(30_000);
        frame.WriteLong(0);
        frame.WriteBuffer(new byte[CoordLimits.PasswordBytes]);
        frames.WriteBuffer(frame.Written);
        for (int xid = 1; xid <= 200; xid++)
        {
            frame.Truncate(0);
            frame.WriteInt(xid);
            frame.WriteInt((int)OpCode.GetData);
            WatchedPathRequest.Write(frame, "/large", watch: false);
            frames.WriteBuffer(frame.Written);
        }

        return frames.WrittenMemory;
    }
}
