using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Orleans.Coord.Tcp;

/// <summary>Mutual TLS on a connection between members.</summary>
internal sealed class PeerTls(PeerCertificates certificates)
{
    private static readonly HandshakeTurns _turns = new();

    /// <summary>The dialling side.</summary>
    /// <exception cref="AuthenticationException">One side does not trust the other.</exception>
    public async Task<Stream> DialAsync(Stream inner, string host, CancellationToken cancellationToken)
    {
        PeerCertificates.State now = certificates.Current;
        var stream = new SslStream(inner, leaveInnerStreamOpen: false);
        string? refusal = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            RemoteCertificateValidationCallback =
                (_, certificate, chain, _) => (refusal = now.Trust.Refuse(certificate, chain)) is null,
        };
        now.Apply(options);
        await ShakeHandsAsync(stream, stream.AuthenticateAsClientAsync(options, cancellationToken), () => refusal);
        return stream;
    }

    /// <summary>The accepting side.</summary>
    /// <exception cref="AuthenticationException">One side does not trust the other.</exception>
    public async Task<Stream> AcceptAsync(NetworkStream connection, CancellationToken cancellationToken)
    {
        var pace = new HandshakePace(_turns, connection.Socket.RemoteEndPoint);
        var inner = new StrangerStream(connection, pace);
        PeerCertificates.State now = certificates.Current;
        var stream = new SslStream(inner, leaveInnerStreamOpen: false);
        string? refusal = null;
        var options = new SslServerAuthenticationOptions
        {
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback =
                (_, certificate, chain, _) => (refusal = now.Trust.Refuse(certificate, chain)) is null,
        };
        now.Apply(options);
        try
        {
            await ShakeHandsAsync(stream, stream.AuthenticateAsServerAsync(options, cancellationToken), () => refusal);
        }
        finally
        {
            pace.End();
        }

        inner.IsTrusted = true;
        return stream;
    }

    // The library's own message says neither whose certificate it was nor what to do.
    private static async Task ShakeHandsAsync(SslStream stream, Task handshake, Func<string?> refusal)
    {
        try
        {
            await handshake;
        }
        catch (AuthenticationException exception) when (refusal() is { } reason)
        {
            throw new AuthenticationException(reason, exception);
        }
        catch (AuthenticationException exception)
        {
            string said = (exception.InnerException?.InnerException ?? exception.InnerException ?? exception).Message;
            throw new AuthenticationException(
                $"the handshake failed ({said}). The other side does not trust this member's certificate, or does not "
                + "use TLS. Compare Coord:PeerTls of both members",
                exception);
        }
        finally
        {
            if (!handshake.IsCompletedSuccessfully)
            {
                // The garbage collector does not see OpenSSL's memory, and would be in no hurry.
                await stream.DisposeAsync();
            }
        }
    }

    private sealed class StrangerStream(Stream inner, HandshakePace pace) : AsyncStream
    {
        private readonly TlsRecords _records = new();

        public bool IsTrusted { get; set; }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            IsTrusted ? inner.ReadAsync(buffer, cancellationToken) : ReadHandshakeAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            ValueTask sent = inner.WriteAsync(buffer, cancellationToken);
            if (!sent.IsCompleted)
            {
                // A stranger that does not read must not keep its turn.
                pace.EndTurn();
            }

            return sent;
        }

        private async ValueTask<int> ReadHandshakeAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            pace.EndTurn();
            int count = await inner.ReadAsync(buffer, cancellationToken);
            pace.Count(count);
            _records.Follow(buffer.Span[..count]);
            await pace.BeginTurnAsync(offered: 0, cancellationToken);
            return count;
        }
    }
}
