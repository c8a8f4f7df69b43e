using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Serves a tree's port on a silo that has no member of it. It passes each connection's bytes to a grain on a silo that
/// has one, and understands none of them.
/// </summary>
internal abstract class Carrier : IConnectionCarrier, ICoordFrontend
{
    private const int IdleBytes = 4 << 10;
    private const int BusyBytes = 64 << 10;

    // How long a client may take for its first bytes, and to close its end after the member has.
    private static readonly TimeSpan _handshake = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _closing = TimeSpan.FromSeconds(2);

    /// <summary>Cancelled when the connections that begin now must end.</summary>
    protected virtual CancellationToken Ends => CancellationToken.None;

    /// <summary>The member's gateway, while it serves on this silo. Its connections need no grain.</summary>
    protected virtual GatewayServer? Here => null;

    public async Task CarryAsync(ClientWire wire, IPEndPoint client, Action spoke, CancellationToken stopping)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, Ends);
        await using CancellationTokenRegistration abort = ending.Token.Register(wire.Abort);
        ending.CancelAfter(_handshake);
        if (Here is { } gateway)
        {
            // A read without room waits for the first bytes, and takes none.
            await wire.ReceiveAsync(Memory<byte>.Empty);
            spoke();
            ending.CancelAfter(Timeout.InfiniteTimeSpan);
            // The member may move, and that lasts longer than a grace.
            wire.RefusesGrace = true;
            await gateway.ServeAsync(wire, client);
            return;
        }

        byte[] buffer = new byte[IdleBytes];
        int count = await wire.ReceiveAsync(buffer);
        if (count == 0)
        {
            return;
        }

        spoke();
        if (await OpenAsync(client, wire.Identities, ending.Token) is not { } grain)
        {
            // As with a member that has no leader, the client tries another server.
            return;
        }

        await PassAsync(wire, grain, buffer, count, ending);
    }

    /// <summary>Opens a connection to a member that serves; null if none does. Never fails.</summary>
    public abstract Task<ICarriedSessionGrain?> OpenAsync(
        IPEndPoint client, IReadOnlyList<(string Scheme, string Id)> identities, CancellationToken ending = default);

    /// <summary>Passes bytes both ways, beginning with those in the buffer, until it ends or is cancelled.</summary>
    internal static async Task PassAsync(
        ClientWire wire, ICarriedSessionGrain grain, byte[] buffer, int count, CancellationTokenSource ending)
    {
        ending.CancelAfter(Timeout.InfiniteTimeSpan);
        Task up = UntilBrokenAsync(PassRequestsAsync(wire, grain, buffer, count, ending.Token), ending);
        await UntilBrokenAsync(PassRepliesAsync(wire, grain, ending.Token), ending);
        ending.CancelAfter(_closing);
        await up;
        await CloseAsync(grain);
    }

    // A call that was lost with a connection between the silos fails only after 30 s. A stop must not wait for that.
    private static async Task PassRequestsAsync(
        ClientWire wire, ICarriedSessionGrain grain, byte[] buffer, int count, CancellationToken ending)
    {
        for (; count > 0; count = await ReceiveAsync(wire, buffer))
        {
            await grain.SendAsync(buffer[..count]).WaitAsync(ending);
            buffer = count == IdleBytes && buffer.Length == IdleBytes ? new byte[BusyBytes] : buffer;
        }

        await grain.SendAsync([]).WaitAsync(ending);
    }

    // The member must hear of a reset as of any other close by the client, because it may start a disconnect grace.
    private static async ValueTask<int> ReceiveAsync(ClientWire wire, byte[] buffer)
    {
        try
        {
            return await wire.ReceiveAsync(buffer);
        }
        catch (Exception e) when (ClientWire.IsReset(e))
        {
            return 0;
        }
    }

    private static async Task PassRepliesAsync(ClientWire wire, ICarriedSessionGrain grain, CancellationToken ending)
    {
        while (await grain.ReceiveAsync().WaitAsync(ending) is { } bytes)
        {
            try
            {
                await (bytes.Length > 0 ? wire.SendAsync(bytes) : default);
            }
            catch (Exception e) when (ClientWire.IsReset(e))
            {
                // The read ends too, and tells the member, which then closes.
            }
        }

        wire.EndSending();
    }

    private static async Task UntilBrokenAsync(Task passing, CancellationTokenSource ending)
    {
        await passing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!passing.IsCompletedSuccessfully)
        {
            await ending.CancelAsync();
        }
    }

    // If the call is lost, the grain ends when nobody has called it for a while.
    protected static async Task CloseAsync(ICarriedSessionGrain grain) =>
        await Task.Run(grain.CloseAsync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    // The gateway gives every connection to CarryAsync, and so asks for nothing below.
    void ICoordFrontend.Connect(IClientConnection connection, ConnectRequest request) => throw NoReplica();

    void ICoordFrontend.Receive(IClientConnection connection, ClientFrames frames) => throw NoReplica();

    void ICoordFrontend.Disconnected(IClientConnection connection) => throw NoReplica();

    void ICoordFrontend.Inspect(Action<Replica> inspection) => throw NoReplica();

    void ICoordFrontend.FlushLater(ITurnOutput output) => throw NoReplica();

    private static InvalidOperationException NoReplica() => new("This silo has no member of the tree.");
}
