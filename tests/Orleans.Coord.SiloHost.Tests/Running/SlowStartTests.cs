using System.Net.Sockets;
using Orleans.Coord.Jute;

namespace Orleans.Coord.SiloHost.Tests.Running;

public sealed class SlowStartTests
{
    private const int TimeoutMs = 40_000;
    private static readonly TimeSpan Longer = TimeSpan.FromMilliseconds(TimeoutMs + 5_000);

    [Fact]
    public async Task Sessions_age_only_once_the_port_is_open()
    {
        await using var ensemble = new TestEnsemble(1);
        await ensemble.StartAndServeAsync();
        await OpenSessionAsync(ensemble.ClientPort(1));
        await ensemble.StopAsync(1);

        ReplicaHost? replica = null;
        ensemble.WhileStarting = async silo =>
        {
            replica = silo.Replica;
            await replica.Pump.Serving;
            await replica.AdvanceAsync(Longer);
        };
        await ensemble.StartAndServeAsync();
        Assert.True(await replica!.AskAsync(IsAlive));

        // If the machine stalls meanwhile, the replica takes that for a pause and renews the lease.
        for (int i = 0; i < 20 && await replica.AskAsync(IsAlive); i++)
        {
            await replica.AdvanceAsync(Longer);
        }

        Assert.False(await replica.AskAsync(IsAlive));
    }

    private static bool IsAlive(Replication.Replica replica) =>
        replica.Leases.All(replica.Now.MonotonicMs).Any(static lease => lease.RemainingMs > 0);

    private static async Task OpenSessionAsync(int port)
    {
        const int RequestBytes = 44;
        var request = new JuteWriter();
        request.WriteInt(RequestBytes);
        request.WriteInt(0);
        request.WriteLong(0);
        request.WriteInt(TimeoutMs);
        request.WriteLong(0);
        request.WriteBuffer(new byte[CoordLimits.PasswordBytes]);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", port);
        await client.GetStream().WriteAsync(request.Written.ToArray());
        await client.GetStream().ReadExactlyAsync(new byte[sizeof(int)]);
    }
}
