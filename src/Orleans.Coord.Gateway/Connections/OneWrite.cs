using System.Net;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>Sends one write to a replica of this process, in a session that ends right after it.</summary>
internal sealed class OneWrite : IOutputSink
{
    /// <summary>The xid of the write.</summary>
    public const int Xid = 1;

    private const int SessionMs = 10_000;
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    private readonly JuteWriter _output = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Appends a request. The action writes what follows its operation.</summary>
    public static void Add(JuteWriter frames, int xid, OpCode operation, Action<JuteWriter> body) =>
        Add(frames, xid, request =>
        {
            request.WriteInt((int)operation);
            body(request);
        });

    /// <summary>Appends a request. The action writes what follows its xid.</summary>
    public static void Add(JuteWriter frames, int xid, Action<JuteWriter> request)
    {
        int start = frames.Length;
        frames.WriteInt(0);
        frames.WriteInt(xid);
        request(frames);
        frames.PatchInt(start, frames.Length - start - sizeof(int));
    }

    /// <summary>Sends the frames, which are logins and then the write.</summary>
    /// <returns>
    /// The code and the body of the write's reply, or of a refused login. <see cref="CoordErrorCode.NotReadOnly"/> if
    /// the replica serves no clients now; <see cref="CoordErrorCode.ConnectionLoss"/> if the write may have happened.
    /// </returns>
    public static async Task<(CoordErrorCode Code, byte[] Body)> SendAsync(
        ICoordFrontend frontend, ClientBudgets budgets, IPAddress caller,
        IReadOnlyList<(string Scheme, string Id)> identities, JuteWriter frames)
    {
        Add(frames, Xid + 1, OpCode.CloseSession, static _ => { });
        var write = new OneWrite();
        var connection = new LocalConnection(frontend, budgets, write)
        {
            RemoteEndPoint = new(caller, 0),
            TransportIdentities = identities,
        };
        connection.Connect(new ConnectRequest(
            0, 0, SessionMs, 0, new byte[CoordLimits.PasswordBytes], CanBeReadOnly: false, HasReadOnlyByte: false));
        connection.Post(frames.WrittenMemory);
        await write._ended.Task.WaitAsync(_timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (write._ended.Task.IsCompleted)
        {
            return write.ReadReply();
        }

        connection.Abort();
        return (CoordErrorCode.ConnectionLoss, []);
    }

    void IOutputSink.Add(ReadOnlySpan<byte> frames) => _output.WriteRaw(frames);

    void IOutputSink.End() => _ended.TrySetResult();

    // The answer to the connect request comes first.
    private (CoordErrorCode Code, byte[] Body) ReadReply()
    {
        var frames = new JuteReader(_output.Written);
        if (frames.ReadBuffer().IsEmpty)
        {
            return (CoordErrorCode.NotReadOnly, []);
        }

        while (!frames.Rest.IsEmpty)
        {
            var reply = new JuteReader(frames.ReadBuffer());
            int xid = reply.ReadInt();
            reply.ReadLong();
            var code = (CoordErrorCode)reply.ReadInt();
            if (xid == Xid || code != CoordErrorCode.Ok)
            {
                return (code, reply.Rest.ToArray());
            }
        }

        return (CoordErrorCode.ConnectionLoss, []);
    }
}
