using System.Threading.Channels;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Grid;

/// <summary>
/// Stands for a tree's member while none serves on the silo of its grains. It carries each of their connections to a
/// member elsewhere, so that their calls succeed all the same.
/// </summary>
/// <param name="open">Finds a member for a connection; null if none serves. It never fails.</param>
internal sealed class CarriedFrontend(Func<IClientConnection, Task<ICarriedSessionGrain?>> open)
    : ICoordFrontend, IPeerObserver
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    public void Connect(IClientConnection connection, ConnectRequest request)
    {
        var requests = Channel.CreateUnbounded<ClientFrames>(new() { SingleReader = true });
        connection.Attachment = requests;
        // The connection outlives the grain call that opens it, and must not keep that call's credentials.
        ThreadPool.UnsafeQueueUserWorkItem(_ => _ = CarryAsync(connection, request, requests), null);
    }

    public void Receive(IClientConnection connection, ClientFrames frames) =>
        (connection.Attachment as Channel<ClientFrames>)?.Writer.TryWrite(frames);

    public void Disconnected(IClientConnection connection) =>
        (connection.Attachment as Channel<ClientFrames>)?.Writer.TryComplete();

    // The task that writes the output looks by itself whether it is still full.
    public void Drained(IClientConnection connection)
    {
    }

    // One task writes each connection's output, so there is no turn to wait for.
    public void FlushLater(ITurnOutput output)
    {
        output.EndTurn();
        output.Flush();
    }

    public void Inspect(Action<Replica> inspection) => throw NoReplica();

    public void Received(ReplicaId from, ReadOnlyMemory<byte> envelope) => throw NoReplica();

    public void Unreachable(ReplicaId peer) => throw NoReplica();

    private static InvalidOperationException NoReplica() => new("Only connections are carried to a namespace.");

    private async Task CarryAsync(IClientConnection connection, ConnectRequest request, Channel<ClientFrames> requests)
    {
        if (await open(connection) is { } grain)
        {
            Task sending = SendAsync(grain, request, requests.Reader);
            Task receiving = ReceiveAsync(grain, connection);
            await Task.WhenAny(sending, receiving);
            requests.Writer.TryComplete();
            await Task.Run(grain.CloseAsync).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(sending, receiving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        requests.Writer.TryComplete();
        connection.Close("the connection to the namespace has ended");
    }

    private static async Task SendAsync(
        ICarriedSessionGrain grain, ConnectRequest request, ChannelReader<ClientFrames> requests)
    {
        const int BatchBytes = 64 << 10;
        var body = new JuteWriter();
        body.WriteInt(request.ProtocolVersion);
        body.WriteLong(request.LastZxidSeen);
        body.WriteInt(request.TimeoutMs);
        body.WriteLong(request.SessionId);
        body.WriteBuffer(request.Password.Span);
        var batch = new JuteWriter();
        batch.WriteBuffer(body.Written);
        do
        {
            while (batch.Length < BatchBytes && requests.TryRead(out ClientFrames? frames))
            {
                batch.WriteRaw(frames.Bytes.Span);
                frames.Release();
            }

            await grain.SendAsync(batch.Written.ToArray());
            batch.Clear(keepBytes: 1 << 10);
        }
        while (await requests.WaitToReadAsync());
    }

    private static async Task ReceiveAsync(ICarriedSessionGrain grain, IClientConnection connection)
    {
        var pending = new JuteWriter();
        while (await grain.ReceiveAsync() is { } bytes)
        {
            pending.WriteRaw(bytes);
            if (FrameDecoder.Scan(pending.Written, minBytes: 1, int.MaxValue).Bytes is > 0 and int whole)
            {
                byte[] rest = pending.Written[whole..].ToArray();
                connection.Output.WriteRaw(pending.Written[..whole]);
                connection.FlushAfterTurn();
                pending.Clear(keepBytes: 1 << 10);
                pending.WriteRaw(rest);
            }

            while (connection.IsOutputFull && connection is not LocalConnection { IsClosed: true })
            {
                await Task.Delay(_pause);
            }
        }
    }
}
