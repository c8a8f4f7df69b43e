using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Serves a tree's port on a silo that has no member of it. It passes each connection's bytes to a session grain on a
/// silo that has one, and understands none of them.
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
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        await using CancellationTokenRegistration abort = ending.Token.Register(wire.Abort);
        ending.CancelAfter(_handshake);
        // A read without room waits for the first bytes, and takes none.
        await wire.ReceiveAsync(Memory<byte>.Empty);
        spoke();
        await using CancellationTokenRegistration moved = Ends.Register(ending.Cancel);
        if (Here is { } gateway)
        {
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

        if (await OpenAsync(new(Space: 0, client.ToString(), [.. wire.Identities]), ending.Token) is not { } link)
        {
            // As with a member that has no leader, the client tries another server.
            return;
        }

        await PassAsync(wire, link, buffer, count, ending);
    }

    /// <summary>Opens a session grain beside a member that serves; null if none does. Never fails.</summary>
    /// <param name="socket">Null for a caller that sends whole frames.</param>
    /// <param name="ending">Gives up.</param>
    public abstract Task<SessionLink?> OpenAsync(CarriedSocket? socket, CancellationToken ending);

    /// <summary>Passes bytes both ways, beginning with those in the buffer, until it ends or is cancelled.</summary>
    internal static async Task PassAsync(
        ClientWire wire, SessionLink link, byte[] buffer, int count, CancellationTokenSource ending)
    {
        ending.CancelAfter(Timeout.InfiniteTimeSpan);
        byte[]? last = null;
        Task up = UntilBrokenAsync(link.SendAsync(NextAsync, ending.Token), ending);
        await UntilBrokenAsync(PassRepliesAsync(wire, link, ending.Token), ending);
        ending.CancelAfter(_closing);
        await up;
        link.CloseAsync().Ignore();

        // The client's close becomes an empty batch, which is the last one.
        async ValueTask<byte[]?> NextAsync()
        {
            if (last is [])
            {
                return null;
            }

            buffer = last?.Length == IdleBytes && buffer.Length == IdleBytes ? new byte[BusyBytes] : buffer;
            return last = buffer[..(last is null ? count : await ReceiveAsync(wire, buffer))];
        }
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

    private static async Task PassRepliesAsync(ClientWire wire, SessionLink link, CancellationToken ending)
    {
        await link.ReceiveAsync(SendAsync, ending);
        wire.EndSending();

        async ValueTask SendAsync(byte[] bytes)
        {
            try
            {
                await wire.SendAsync(bytes);
            }
            catch (Exception e) when (ClientWire.IsReset(e))
            {
                // The read ends too, and tells the member, which then closes.
            }
        }
    }

    private static async Task UntilBrokenAsync(Task passing, CancellationTokenSource ending)
    {
        await passing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!passing.IsCompletedSuccessfully)
        {
            await ending.CancelAsync();
        }
    }

    // The gateway gives every connection to CarryAsync, and so asks for nothing below.
    void ICoordFrontend.Connect(IClientConnection connection, ConnectRequest request) => throw NoReplica();

    void ICoordFrontend.Receive(IClientConnection connection, ClientFrames frames) => throw NoReplica();

    void ICoordFrontend.Disconnected(IClientConnection connection) => throw NoReplica();

    void ICoordFrontend.Inspect(Action<Replica> inspection) => throw NoReplica();

    void ICoordFrontend.FlushLater(ITurnOutput output) => throw NoReplica();

    private static InvalidOperationException NoReplica() => new("This silo has no member of the tree.");
}
