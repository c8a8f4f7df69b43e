using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <summary>
/// Adds TLS to a connection. The client uses a plain socket that leads to this bridge, and the bridge talks to the
/// server. The bridge has two threads of its own, so that a starved thread pool does not delay heartbeats.
/// </summary>
internal static class TlsBridge
{
    private const int BufferBytes = 32 * 1024;

    /// <summary>Does the handshake on the server's socket, and returns the plain socket for the client.</summary>
    /// <param name="server">Connected. The bridge owns it.</param>
    /// <param name="host">The name that the server's certificate must have, unless the options say otherwise.</param>
    /// <param name="options">TLS options.</param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">One side refused the other.</exception>
    public static Socket Open(Socket server, string host, SslClientAuthenticationOptions options)
    {
        var secure = new SslStream(new BlockingStream(server, ownsSocket: true));
        try
        {
            secure.AuthenticateAsClient(For(host, options));
            server.ReceiveTimeout = server.SendTimeout = 0;
            (Socket inner, Socket outer) = NewPair();
            var plain = new NetworkStream(outer, ownsSocket: true);
            Start("Orleans.Coord TLS out", plain, secure);
            Start("Orleans.Coord TLS in", secure, plain);
            return inner;
        }
        catch
        {
            secure.Dispose();
            throw;
        }
    }

    // The caller's options are for all servers, but each server has its own name to check.
    private static SslClientAuthenticationOptions For(string host, SslClientAuthenticationOptions options) => new()
    {
        TargetHost = options.TargetHost ?? host,
        AllowRenegotiation = options.AllowRenegotiation,
        CertificateChainPolicy = options.CertificateChainPolicy,
        CertificateRevocationCheckMode = options.CertificateRevocationCheckMode,
        CipherSuitesPolicy = options.CipherSuitesPolicy,
        ClientCertificateContext = options.ClientCertificateContext,
        ClientCertificates = options.ClientCertificates,
        EnabledSslProtocols = options.EnabledSslProtocols,
        EncryptionPolicy = options.EncryptionPolicy,
        LocalCertificateSelectionCallback = options.LocalCertificateSelectionCallback,
        RemoteCertificateValidationCallback = options.RemoteCertificateValidationCallback,
    };

    private static (Socket Inner, Socket Outer) NewPair()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(1);
        var inner = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            inner.Connect(listener.LocalEndPoint!);
            Socket outer = listener.Accept();
            outer.NoDelay = true;
            if (!Equals(outer.RemoteEndPoint, inner.LocalEndPoint))
            {
                outer.Dispose();
                throw new IOException("Another program has connected to the client's internal socket for TLS");
            }

            return (inner, outer);
        }
        catch
        {
            inner.Dispose();
            throw;
        }
    }

    private static void Start(string name, Stream from, Stream to) =>
        new Thread(() => Copy(from, to)) { Name = name, IsBackground = true }.Start();

    // When one direction ends, the other ends too.
    private static void Copy(Stream from, Stream to)
    {
        byte[] buffer = new byte[BufferBytes];
        try
        {
            for (int read = from.Read(buffer); read > 0; read = from.Read(buffer))
            {
                to.Write(buffer, 0, read);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException
            or InvalidOperationException)
        {
            // The connection is gone. Its owner's socket reports it.
        }

        from.Dispose();
        to.Dispose();
    }
}
