using System.Net.Security;
using System.Net.Sockets;

namespace Orleans.Coord.Client;

/// <summary>
/// Adds TLS to a connection. Two threads pass the bytes between the server and the client's queues, so that a
/// starved thread pool does not delay heartbeats.
/// </summary>
internal static class TlsBridge
{
    private const int BufferBytes = 32 * 1024;

    /// <summary>Does the handshake on the server's socket, and returns the client's end.</summary>
    /// <param name="server">Connected. The bridge owns it.</param>
    /// <param name="host">The name that the server's certificate must have, unless the options say otherwise.</param>
    /// <param name="options">TLS options.</param>
    /// <exception cref="System.Security.Authentication.AuthenticationException">One side refused the other.</exception>
    public static Transport Open(Socket server, string host, SslClientAuthenticationOptions options)
    {
        var plain = new BlockingStream(server, ownsSocket: true);
        var secure = new SslStream(plain);
        try
        {
            secure.AuthenticateAsClient(For(host, options));
            server.ReceiveTimeout = server.SendTimeout = 0;
            var client = new TlsTransport(plain);
            Start("Orleans.Coord TLS out", client, secure, Send);
            Start("Orleans.Coord TLS in", client, secure, Receive);
            return client;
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

    private static void Send(MemoryTransport client, SslStream server)
    {
        client.Outgoing.WaitAsync().Wait();
        while (client.Outgoing.TakeAll() is { } bytes)
        {
            server.Write(bytes);
            client.Outgoing.WaitAsync().Wait();
        }
    }

    private static void Receive(MemoryTransport client, SslStream server)
    {
        byte[] buffer = new byte[BufferBytes];
        while (server.Read(buffer) is > 0 and int count)
        {
            client.Incoming.Add(buffer[..count]).Wait();
        }
    }

    // When one direction ends, the other ends too.
    private static void Start(
        string name, MemoryTransport client, SslStream server, Action<MemoryTransport, SslStream> pass) =>
        new Thread(() =>
        {
            try
            {
                pass(client, server);
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException
                or InvalidOperationException)
            {
                // The connection is gone. The client finds its end closed.
            }

            client.Dispose();
            server.Dispose();
        })
        { Name = name, IsBackground = true }.Start();

    private sealed class TlsTransport(Stream server) : MemoryTransport
    {
        // The sending thread may wait for a server that reads nothing.
        public override void Dispose()
        {
            base.Dispose();
            server.Dispose();
        }
    }
}
