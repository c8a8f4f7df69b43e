using System.Threading.Channels;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// Stands for a tree's replica while none serves on the silo of its znode grains. It carries each of their connections
/// to a session grain on a silo that has one, so that their calls succeed all the same.
/// </summary>
/// <param name="open">Opens such a grain; null if no replica serves. It never fails.</param>
internal sealed class CarriedFrontend(Func<Task<SessionLink?>> open) : ICoordFrontend
{
    private const int BatchBytes = 64 << 10;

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

    // There are no turns to wait for.
    public void FlushLater(ITurnOutput output) => output.EndTurn();

    public void Inspect(Action<Replica> inspection) =>
        throw new InvalidOperationException("The replica is on another silo.");

    private static JuteWriter FrameOf(ConnectRequest request)
    {
        var frame = new JuteWriter();
        frame.WriteInt(0);
        frame.WriteInt(request.ProtocolVersion);
        frame.WriteLong(request.LastZxidSeen);
        frame.WriteInt(request.TimeoutMs);
        frame.WriteLong(request.SessionId);
        frame.WriteBuffer(request.Password.Span);
        frame.PatchInt(0, frame.Length - sizeof(int));
        return frame;
    }

    private async Task CarryAsync(IClientConnection connection, ConnectRequest request, Channel<ClientFrames> requests)
    {
        JuteWriter batch = FrameOf(request);
        if (await open() is { } link)
        {
            await link.RunAsync(NextAsync, Take, CancellationToken.None);
        }

        requests.Writer.TryComplete();
        // A last output may still be on its way in.
        lock (requests)
        {
            connection.Close("the connection to the replica's silo has ended");
        }

        async ValueTask<byte[]?> NextAsync()
        {
            if (batch.Length == 0 && !await requests.Reader.WaitToReadAsync())
            {
                return null;
            }

            while (batch.Length < BatchBytes && requests.Reader.TryRead(out ClientFrames? frames))
            {
                batch.WriteRaw(frames.Bytes.Span);
                frames.Release();
            }

            byte[] bytes = batch.Written.ToArray();
            batch.Clear(keepBytes: 1 << 10);
            return bytes;
        }

        ValueTask Take(byte[] frames)
        {
            lock (requests)
            {
                connection.Output.WriteRaw(frames);
                connection.FlushAfterTurn();
            }

            return default;
        }
    }
}
