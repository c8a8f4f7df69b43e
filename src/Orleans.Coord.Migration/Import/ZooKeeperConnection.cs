using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// A session with a server that speaks ZooKeeper's protocol, for the command line. It sends requests many at a time or
/// one by one, and their answers come in order.
/// </summary>
internal sealed class ZooKeeperConnection : IDisposable
{
    private const int MaxFrameBytes = 256 << 20;
    private const int HandshakeFixedBytes = 16;

    // While this many requests are under way, the next ones are collected: sending each in its own packet costs more
    // than the requests do.
    private const int BusyRequests = 64;
    private const int BusyBytes = 1 << 16;

    private readonly TcpClient _client;
    private readonly Stream _stream;
    private readonly BufferedStream _input;
    private readonly JuteWriter _output = new();
    private int _xid;
    private int _queued;
    private int _underWay;

    private ZooKeeperConnection(TcpClient client, Stream stream)
    {
        _client = client;
        _stream = stream;
        _input = new BufferedStream(stream, 1 << 16);
    }

    /// <summary>The newest zxid that the server has reported.</summary>
    public long LastZxid { get; private set; }

    /// <summary>How long the server keeps the session without hearing from it.</summary>
    public int SessionTimeoutMs { get; private set; }

    /// <summary>Reads <c>HOST:PORT</c>.</summary>
    public static bool TryParse(string server, out string host, out ushort port)
    {
        int colon = server.LastIndexOf(':');
        host = server[..Math.Max(0, colon)].Trim('[', ']');
        port = 0;
        return host.Length > 0 && ushort.TryParse(server.AsSpan(colon + 1), out port) && port > 0;
    }

    /// <summary>Opens a session.</summary>
    /// <param name="host">The server's name or address.</param>
    /// <param name="port">Where it listens for clients.</param>
    /// <param name="timeoutMs">The longest wait for an answer, and the requested session time-out.</param>
    /// <param name="tls">How to encrypt; null for no encryption.</param>
    /// <exception cref="IOException">The server does not serve, or speaks another protocol.</exception>
    /// <exception cref="SocketException">Nobody listens there.</exception>
    public static ZooKeeperConnection Open(
        string host, int port, int timeoutMs, SslClientAuthenticationOptions? tls = null)
    {
        TcpClient client = Dial(host, port, timeoutMs);
        try
        {
            var connection = new ZooKeeperConnection(client, Encrypt(client, host, tls));
            connection.ShakeHands(timeoutMs);
            return connection;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    /// <summary>Sends a four-letter word. Returns null if nobody answers.</summary>
    public static string? Ask(
        string host, int port, string word, int timeoutMs, SslClientAuthenticationOptions? tls = null)
    {
        try
        {
            using TcpClient client = Dial(host, port, timeoutMs);
            using Stream stream = Encrypt(client, host, tls);
            stream.Write(Encoding.ASCII.GetBytes(word));
            using var answer = new StreamReader(stream);
            return answer.ReadToEnd();
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }

    /// <summary>Logs in.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public CoordErrorCode Authenticate(string scheme, string credentials) => Call(
        OpCode.Auth,
        body =>
        {
            body.WriteInt(0);
            body.WriteString(scheme);
            body.WriteBuffer(Encoding.UTF8.GetBytes(credentials));
        },
        out _);

    /// <summary>Sends a request and waits for its answer. No other request may be under way.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public CoordErrorCode Call(OpCode op, Action<JuteWriter> body, out byte[] reply)
    {
        Send(op, body);
        return Receive(out reply);
    }

    /// <summary>Queues a request. It is sent before anybody waits for its answer.</summary>
    public void Send(OpCode op, Action<JuteWriter> body)
    {
        int start = _output.Length;
        _output.WriteInt(0);
        _output.WriteInt(++_xid);
        _output.WriteInt((int)op);
        body(_output);
        _output.PatchInt(start, _output.Length - start - sizeof(int));
        _queued++;
    }

    /// <summary>The answer to the oldest unanswered request.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    public CoordErrorCode Receive(out byte[] body)
    {
        if (_underWay < BusyRequests || _output.Length > BusyBytes)
        {
            Flush();
        }

        var reader = new JuteReader(ReadFrame());
        _underWay--;
        reader.ReadInt();
        LastZxid = Math.Max(LastZxid, reader.ReadLong());
        var code = (CoordErrorCode)reader.ReadInt();
        body = reader.Rest.ToArray();
        return reader.Failed ? throw new IOException("it sent a frame that is too short for an answer") : code;
    }

    /// <summary>Ends the session, if the connection still allows it.</summary>
    public void Dispose()
    {
        try
        {
            Send(OpCode.CloseSession, static _ => { });
            Flush();
        }
        catch (IOException)
        {
            // The session expires then.
        }

        _stream.Dispose();
        _client.Dispose();
    }

    private static Stream Encrypt(TcpClient client, string host, SslClientAuthenticationOptions? tls)
    {
        if (tls is null)
        {
            return client.GetStream();
        }

        var stream = new SslStream(client.GetStream());
        try
        {
            stream.AuthenticateAsClient(new SslClientAuthenticationOptions
            {
                TargetHost = host,
                CertificateChainPolicy = tls.CertificateChainPolicy,
                ClientCertificates = tls.ClientCertificates,
            });
            return stream;
        }
        catch (AuthenticationException e)
        {
            stream.Dispose();
            throw new IOException($"the TLS handshake failed: {e.Message}", e);
        }
        catch
        {
            stream.Dispose();
            throw;
        }
    }

    private static TcpClient Dial(string host, int port, int timeoutMs)
    {
        var client = new TcpClient { SendTimeout = timeoutMs, ReceiveTimeout = timeoutMs, NoDelay = true };
        try
        {
            client.Connect(host, port);
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    private void ShakeHands(int timeoutMs)
    {
        _output.WriteInt(0);
        _output.WriteInt(0);
        _output.WriteLong(0);
        _output.WriteInt(timeoutMs);
        _output.WriteLong(0);
        _output.WriteBuffer(new byte[CoordLimits.PasswordBytes]);
        // Not read-only, because a server without a quorum may lack what others have.
        _output.WriteBool(false);
        _output.PatchInt(0, _output.Length - sizeof(int));
        Flush();
        byte[] welcome = ReadFrame();
        if (welcome.Length < HandshakeFixedBytes)
        {
            throw new IOException("its welcome is too short");
        }

        SessionTimeoutMs = BinaryPrimitives.ReadInt32BigEndian(welcome.AsSpan(sizeof(int)));
    }

    private void Flush()
    {
        if (_output.Length > 0)
        {
            _stream.Write(_output.Written);
            _stream.Flush();
            _output.Clear();
        }

        _underWay += _queued;
        _queued = 0;
    }

    private byte[] ReadFrame()
    {
        byte[] prefix = new byte[sizeof(int)];
        _input.ReadExactly(prefix);
        int length = BinaryPrimitives.ReadInt32BigEndian(prefix);
        if (length is < 0 or > MaxFrameBytes)
        {
            throw new IOException($"it sent a frame of {length} bytes, so it is not a ZooKeeper server");
        }

        byte[] frame = new byte[length];
        _input.ReadExactly(frame);
        return frame;
    }
}
