using System.Net;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Changes one znode as a client would, in a session that ends right after the change. So access control lists, quotas
/// and read-only mode apply to the dashboard too.
/// </summary>
internal sealed class TreeWriter(ICoordFrontend frontend, int maxFrameBytes)
{
    private const int SessionMs = 4000;
    private const int AuthXid = -4;
    private const int ChangeXid = 1;
    private const int CloseXid = 2;
    private const int ContainerMode = 4;
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    /// <summary>The most JSON that a change within the limit on frames needs.</summary>
    public long MaxJsonBytes =>
        Math.Min(CoordLimits.MaxAdminBodyBytes, (2L * maxFrameBytes) + CoordLimits.MaxAclBytes);

    /// <summary>Makes the change.</summary>
    /// <returns>
    /// The code, and a new znode's path. <see cref="CoordErrorCode.NotReadOnly"/> if the silo serves no clients now;
    /// <see cref="CoordErrorCode.ConnectionLoss"/> if the change may have happened;
    /// <see cref="CoordErrorCode.BadArguments"/> if no client could send so much.
    /// </returns>
    public async Task<(CoordErrorCode Code, string Path)> ApplyAsync(TreeCaller caller, ZnodeChange change)
    {
        byte[] frames = Encode(caller, change);
        if (FrameDecoder.Scan(frames, FrameDecoder.MinRequestBytes, maxFrameBytes, int.MaxValue).BadLength is not null)
        {
            return (CoordErrorCode.BadArguments, change.Path);
        }

        var connection = new Connection(frontend, new IPEndPoint(IPAddress.Parse(caller.Address), 0));
        frontend.Connect(connection, new ConnectRequest(
            0, 0, SessionMs, 0, new byte[CoordLimits.PasswordBytes], CanBeReadOnly: false, HasReadOnlyByte: false));
        frontend.Receive(connection, new Frames(frames));
        try
        {
            return Read(await connection.Ended.WaitAsync(_patience), change);
        }
        catch (TimeoutException)
        {
            frontend.Disconnected(connection);
            return (CoordErrorCode.ConnectionLoss, change.Path);
        }
    }

    private static byte[] Encode(TreeCaller caller, ZnodeChange change)
    {
        var frames = new JuteWriter();
        if (caller.Credentials.Length > 0)
        {
            Add(frames, AuthXid, OpCode.Auth, body =>
            {
                body.WriteInt(0);
                body.WriteString(caller.Scheme);
                body.WriteBuffer(Encoding.UTF8.GetBytes(caller.Credentials));
            });
        }

        switch (change.Action)
        {
            case ZnodeAction.Create:
                OpCode create = change.TtlMs > 0 ? OpCode.CreateTtl
                    : change.Mode == ContainerMode ? OpCode.CreateContainer : OpCode.Create;
                Add(frames, ChangeXid, create, body => CreateRequest.Write(
                    body, create, change.Path, change.Data, change.Acl, change.Mode, change.TtlMs));
                break;
            case ZnodeAction.Set:
                Add(frames, ChangeXid, OpCode.SetData, body => SetDataRequest.Write(
                    body, change.Path, change.Data, change.Version));
                break;
            case ZnodeAction.List:
                Add(frames, ChangeXid, OpCode.SetAcl, body => SetAclRequest.Write(
                    body, change.Path, change.Acl, change.Version));
                break;
            case ZnodeAction.Delete:
                Add(frames, ChangeXid, OpCode.Delete, body => NumberedPathRequest.Write(
                    body, change.Path, change.Version));
                break;
        }

        Add(frames, CloseXid, OpCode.CloseSession, static _ => { });
        return frames.Written.ToArray();
    }

    private static void Add(JuteWriter frames, int xid, OpCode operation, Action<JuteWriter> body)
    {
        int start = frames.Length;
        frames.WriteInt(0);
        frames.WriteInt(xid);
        frames.WriteInt((int)operation);
        body(frames);
        frames.PatchInt(start, frames.Length - start - sizeof(int));
    }

    // Reads the reply to the connect request, and then a reply to each request.
    private static (CoordErrorCode Code, string Path) Read(byte[] output, ZnodeChange change)
    {
        var frames = new JuteReader(output);
        ReadOnlySpan<byte> welcome = frames.ReadBuffer();
        if (frames.Failed || welcome.IsEmpty)
        {
            return (CoordErrorCode.NotReadOnly, change.Path);
        }

        while (!frames.Rest.IsEmpty)
        {
            var reply = new JuteReader(frames.ReadBuffer());
            int xid = reply.ReadInt();
            reply.ReadLong();
            var code = (CoordErrorCode)reply.ReadInt();
            if (xid == ChangeXid || code != CoordErrorCode.Ok)
            {
                bool isNamed = code == CoordErrorCode.Ok && change.Action == ZnodeAction.Create;
                return (code, isNamed ? Encoding.UTF8.GetString(reply.ReadBuffer()) : change.Path);
            }
        }

        return (CoordErrorCode.ConnectionLoss, change.Path);
    }

    private sealed class Frames(byte[] bytes) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => bytes;

        public override void Release()
        {
            // There is no buffer to give back.
        }
    }

    private sealed class Connection(ICoordFrontend frontend, IPEndPoint client) : IClientConnection, ITurnOutput
    {
        private readonly TaskCompletionSource<byte[]> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private bool _isAsked;
        private bool _isClosed;

        public IPEndPoint RemoteEndPoint => client;

        public JuteWriter Output { get; } = new();

        public object? Attachment { get; set; }

        /// <summary>Everything that the replica wrote, once it has closed the connection.</summary>
        public Task<byte[]> Ended => _ended.Task;

        public void FlushAfterTurn()
        {
            if (!_isAsked)
            {
                _isAsked = true;
                frontend.FlushLater(this);
            }
        }

        public void Close(string reason)
        {
            _isClosed = true;
            FlushAfterTurn();
        }

        public void EndTurn()
        {
            _isAsked = false;
            if (_isClosed)
            {
                _ended.TrySetResult(Output.Written.ToArray());
            }
        }

        public void Flush()
        {
            // There is no socket.
        }
    }
}
