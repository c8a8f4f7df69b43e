using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Prepares the admin server's connections for HTTP, with or without TLS, and logs callers that use the wrong one. The
/// certificate is the one for clients. It is read again when its files change.
/// </summary>
/// <param name="options">The gateway's settings.</param>
/// <param name="log">Logs callers that are not served.</param>
/// <param name="counters">Counts connections that are closed because of a limit.</param>
/// <param name="complain">
/// Called with the reason if changed files cannot be used. The old ones then stay in use.
/// </param>
internal sealed class AdminWire(
    GatewayOptions options, ILogger log, GatewayCounters counters, Action<string> complain)
{
    // An HTTP client cannot guess from a closed connection that it should have used TLS.
    private static readonly byte[] _useTls =
    [
        .. "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\nContent-Length: 46\r\n\r\n"u8,
        .. "This port speaks TLS only: write https:// here"u8,
    ];

    // Callers need no certificate: they show a token.
    private readonly TlsAcceptor? _tls = options.AdminTls is not { } tls ? null : new TlsAcceptor(
        tls with { ClientCertificates = ClientCertificates.None, AuthoritiesFile = null }, complain);

    // How to end each connection, oldest first. Kestrel's own limit refuses the newest connection instead, so idle ones
    // that a monitor has leaked would keep the liveness probe out, and get the silo restarted.
    private readonly List<Action<string>> _callers = [];

    /// <summary>Serves a connection until it ends.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="next">Serves HTTP.</param>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var caller = (IPEndPoint)connection.RemoteEndPoint!;
        Socket socket = connection.Features.Get<IConnectionSocketFeature>()!.Socket;
        Action<string> place = End;
        Admit(place)?.Invoke("the admin port has too many connections (MaxAdminConnections)");
        try
        {
            KernelQueue.Limit(socket);
            // Kestrel closes the socket as soon as the caller has closed its half, whatever is still unread.
            KernelQueue.DropAtClose(socket, drops: true);
            await ServeAsync(connection, caller, next);

            // Kestrel passes the last answer to the kernel on another thread, and does not say when.
            await Task.Delay(20, connection.ConnectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!await KernelQueue.DrainsAsync(socket, options.DrainTimeout, CancellationToken.None))
            {
                End("it did not read the admin port's last answers");
            }
            else if (!connection.ConnectionClosed.IsCancellationRequested)
            {
                KernelQueue.DropAtClose(socket, drops: false);
            }
        }
        finally
        {
            lock (_callers)
            {
                _callers.Remove(place);
            }
        }

        void End(string reason)
        {
            NoteOverLimit(caller, reason);
            connection.Abort();
        }
    }

    /// <summary>Logs and counts a connection that is closed because of a limit.</summary>
    public void NoteOverLimit(IPEndPoint caller, string reason)
    {
        counters.ConnectionsOverLimit.Add();
        log.OverLimit(caller, reason);
    }

    // Returns the connection that must end for the new one; null if there is room.
    private Action<string>? Admit(Action<string> connection)
    {
        lock (_callers)
        {
            _callers.Add(connection);
            if (_callers.Count <= CoordLimits.MaxAdminConnections)
            {
                return null;
            }

            Action<string> oldest = _callers[0];
            _callers.RemoveAt(0);
            return oldest;
        }
    }

    private async Task ServeAsync(ConnectionContext connection, IPEndPoint caller, ConnectionDelegate next)
    {
        TlsWire? wire = null;
        using (var deadline = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed))
        {
            deadline.CancelAfter(options.HandshakeTimeout);
            try
            {
                PipeReader input = connection.Transport.Input;
                ReadResult read = await input.ReadAsync(deadline.Token);
                FirstByte first = TlsAcceptor.Classify(read.Buffer.FirstSpan);
                input.AdvanceTo(read.Buffer.Start);
                if (first == FirstByte.None || (_tls is not null && first == FirstByte.Other))
                {
                    await RefuseAsync(connection, caller, first);
                    return;
                }

                wire = _tls is null ? null : await _tls.AcceptAsync(
                    input.AsStream(leaveOpen: true),
                    new NetworkStream(connection.Features.Get<IConnectionSocketFeature>()!.Socket),
                    onlyKeyHolders: false, deadline.Token);
                if (_tls is null && first == FirstByte.Hello)
                {
                    log.AdminWithTls(caller);
                }
            }
            catch (Exception exception) when (exception is AuthenticationException or IOException or SocketException
                or OperationCanceledException or ObjectDisposedException)
            {
                if (_tls is not null)
                {
                    log.HandshakeFailed(caller, TlsFailure.Describe(exception, options, CancellationToken.None));
                }

                return;
            }
        }

        await (wire is null ? next(connection) : ServeAsync(connection, wire, next));
    }

    private async Task RefuseAsync(ConnectionContext connection, IPEndPoint caller, FirstByte first)
    {
        if (first == FirstByte.Other)
        {
            log.AdminWithoutTls(caller);
            await connection.Transport.Output.WriteAsync(_useTls);
        }
    }

    private static async Task ServeAsync(ConnectionContext connection, TlsWire wire, ConnectionDelegate next)
    {
        IDuplexPipe beneath = connection.Transport;
        using TlsWire ended = wire;
        var input = PipeReader.Create(wire.Stream, new StreamPipeReaderOptions(leaveOpen: true));
        var output = PipeWriter.Create(wire.Stream, new StreamPipeWriterOptions(leaveOpen: true));
        connection.Transport = new Transport(input, output);
        // This tells the HTTP server that the scheme is https.
        connection.Features.Set<ITlsConnectionFeature>(new NoClientCertificate());
        try
        {
            await next(connection);
            await output.CompleteAsync();
            await wire.Stream.ShutdownAsync();
        }
        catch (Exception exception) when (exception is IOException or SocketException or ObjectDisposedException
            or InvalidOperationException)
        {
            // The caller has already closed the connection.
        }
        finally
        {
            connection.Transport = beneath;
        }
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class NoClientCertificate : ITlsConnectionFeature
    {
        public X509Certificate2? ClientCertificate { get; set; }

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
            Task.FromResult<X509Certificate2?>(null);
    }
}
