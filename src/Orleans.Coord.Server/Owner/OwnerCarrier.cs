using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.Server.Owner;

/// <summary>Serves a silo's port for ZooKeeper clients. It passes each connection's bytes to the log's owner.</summary>
/// <param name="current">The silo's present route.</param>
internal sealed class OwnerCarrier(Func<OwnerRoute> current) : IConnectionCarrier, ICoordFrontend
{
    private static readonly TimeSpan _handshake = TimeSpan.FromSeconds(10);

    public async Task CarryAsync(ClientWire wire, IPEndPoint client, Action spoke, CancellationToken stopping)
    {
        OwnerRoute route = current();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, route.Ends);
        await using CancellationTokenRegistration abort = ending.Token.Register(wire.Abort);
        ending.CancelAfter(_handshake);
        byte[] buffer = new byte[4 << 10];
        int count = await wire.ReceiveAsync(buffer);
        if (count == 0)
        {
            return;
        }

        spoke();
        if (await route.ConnectAsync(client, wire.Identities, () => ending.IsCancellationRequested) is { } grain)
        {
            await ConnectionCarrier.PassAsync(wire, grain, buffer, count, ending);
        }
    }

    // The gateway gives every connection to CarryAsync, and so asks for nothing below.
    void ICoordFrontend.Connect(IClientConnection connection, ConnectRequest request) => throw NoReplica();

    void ICoordFrontend.Receive(IClientConnection connection, ClientFrames frames) => throw NoReplica();

    void ICoordFrontend.Disconnected(IClientConnection connection) => throw NoReplica();

    void ICoordFrontend.Inspect(Action<Replica> inspection) => throw NoReplica();

    void ICoordFrontend.FlushLater(ITurnOutput output) => throw NoReplica();

    private static InvalidOperationException NoReplica() => new("Only connections are carried to the owner.");
}
