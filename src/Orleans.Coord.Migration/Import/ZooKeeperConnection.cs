using System.Net.Sockets;
using System.Text;
using Orleans.Coord.Client;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// A session of the SDK, as import and export need it. Requests and answers stay in their wire form, because a copy
/// must keep what the SDK's types hide: data that is null rather than empty, and ACLs that are not UTF-8. The session
/// never reconnects. Its users start again by themselves, and check what the server has lost meanwhile.
/// </summary>
internal sealed class ZooKeeperConnection : IDisposable
{
    private const int MaxFrameBytes = 256 << 20;

    private readonly CoordClient _client;
    private readonly Queue<Task<CoordResult<byte[]>>> _replies = new();

    // Completes when the SDK asks for a second socket.
    private readonly TaskCompletionSource _broken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ZooKeeperConnection(Socket socket, TimeSpan timeout, string? name)
    {
        Socket? unused = socket;
        _client = new CoordClient(new CoordClientOptions
        {
            ConnectCallback = _ =>
            {
                if (Interlocked.Exchange(ref unused, null) is { } first)
                {
                    return new(first);
                }

                _broken.TrySetResult();
                throw new IOException("the connection has ended");
            },
            Namespace = name,
            SessionTimeout = timeout,
            AttemptTimeout = timeout,
            OperationTimeout = timeout,
            MaxRequestBytes = MaxFrameBytes,
            MaxReplyBytes = MaxFrameBytes,
        });
    }

    /// <summary>The newest zxid that the server has reported.</summary>
    public long LastZxid => _client.LastZxid;

    /// <summary>Reads <c>HOST:PORT</c>.</summary>
    public static bool TryParse(string server, out string host, out ushort port)
    {
        bool isValid = HostPort.TryParse(server, out host, out int? given);
        port = (ushort)(given ?? 0);
        return isValid && port > 0;
    }

    /// <summary>Opens a session.</summary>
    /// <param name="host">The server's name or address.</param>
    /// <param name="port">Where it listens for clients.</param>
    /// <param name="timeoutMs">The longest wait for an answer, and the requested session time-out.</param>
    /// <param name="name">A namespace of that silo; null for its default tree.</param>
    /// <exception cref="IOException">The server does not serve, or speaks another protocol.</exception>
    /// <exception cref="SocketException">Nobody listens there.</exception>
    public static ZooKeeperConnection Open(string host, int port, int timeoutMs, string? name = null)
    {
        Socket socket = Dialling.ConnectAsync(host, port, CancellationToken.None).GetAwaiter().GetResult();
        var connection = new ZooKeeperConnection(socket, TimeSpan.FromMilliseconds(timeoutMs), name);
        try
        {
            connection.Await(connection._client.WaitForConnectedAsync());
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Logs in. Returns whether the server accepts the credentials.</summary>
    public bool Authenticate(string scheme, string credentials)
    {
        try
        {
            Await(_client.AddAuthAsync(new CoordAuth(scheme, Encoding.UTF8.GetBytes(credentials))));
            return true;
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            // A server hangs up on credentials that it refuses.
            return false;
        }
    }

    /// <summary>Sends a request and waits for its answer. No other request may be under way.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public CoordErrorCode Call(OpCode op, Action<JuteWriter> body, out byte[] reply)
    {
        Send(op, body);
        return Receive(out reply);
    }

    /// <summary>Sends a request without waiting for its answer.</summary>
    public void Send(OpCode op, Action<JuteWriter> body)
    {
        var bytes = new JuteWriter();
        body(bytes);
        _replies.Enqueue(_client.Session.SendAsync(
            new Request<RawOperation, byte[]>(new(op, bytes.WrittenMemory)), CancellationToken.None));
    }

    /// <summary>The answer to the oldest unanswered request.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public CoordErrorCode Receive(out byte[] body)
    {
        Task<CoordResult<byte[]>> reply = _replies.Dequeue();
        Await(reply);
        body = reply.Result.Value ?? [];
        return reply.Result.Code;
    }

    /// <summary>Ends the session, if the connection still allows it.</summary>
    public void Dispose() => _client.Dispose();

    private void Await(Task call)
    {
        try
        {
            if (!call.IsCompleted && Task.WaitAny(call, _broken.Task) != 0)
            {
                throw new IOException("the server has closed the connection");
            }

            call.GetAwaiter().GetResult();
        }
        catch (CoordException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private readonly record struct RawOperation(OpCode Code, ReadOnlyMemory<byte> Body) : IOperation<byte[]>
    {
        public string? Path => null;

        public OnLoss OnLoss => OnLoss.Drop;

        public void Write(JuteWriter writer, bool watch) => writer.WriteRaw(Body.Span);

        public byte[] Read(ref JuteReader reader) => reader.Rest.ToArray();
    }
}
