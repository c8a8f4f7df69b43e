using System.Net.Security;
using System.Security.Authentication;

namespace Orleans.Coord.Tcp;

/// <summary>Mutual TLS on a connection between members.</summary>
internal sealed class PeerTls(PeerCertificates certificates)
{
    /// <summary>How a TLS handshake begins.</summary>
    public const byte FirstByte = 0x16;

    /// <summary>The dialling side.</summary>
    /// <exception cref="AuthenticationException">One side does not trust the other.</exception>
    public async Task<Stream> DialAsync(Stream inner, string host, CancellationToken cancellationToken)
    {
        PeerCertificates.State now = certificates.Current;
        var stream = new SslStream(inner, leaveInnerStreamOpen: false);
        string? refusal = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = now.Options.Ensemble is null ? host : EnsembleCertificate.HostName,
            RemoteCertificateValidationCallback =
                (_, certificate, chain, _) => (refusal = now.Trust.Refuse(certificate, chain)) is null,
        };
        now.Apply(options);
        await ShakeHandsAsync(stream, stream.AuthenticateAsClientAsync(options, cancellationToken), () => refusal);
        return stream;
    }

    /// <summary>The accepting side. The caller limits how many handshakes run, and for how long.</summary>
    /// <exception cref="AuthenticationException">One side does not trust the other.</exception>
    public async Task<Stream> AcceptAsync(Stream connection, CancellationToken cancellationToken)
    {
        var inner = new HandshakeStream(connection);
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
        await ShakeHandsAsync(stream, stream.AuthenticateAsServerAsync(options, cancellationToken), () => refusal);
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
                + "use TLS. Compare the ensemble key and Coord:PeerTls of both members",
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

    // Caps the bytes of a handshake, because the other side chooses how many certificates this one has to check.
    private sealed class HandshakeStream(Stream inner) : AsyncStream
    {
        private int _bytes;

        public bool IsTrusted { get; set; }

        // Before each record, SslStream waits with a read of no bytes, so that an idle connection holds no buffer. That
        // costs a system call for each message, and a member has few links. So such a read does not wait here.
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            !IsTrusted ? ReadHandshakeAsync(buffer, cancellationToken)
            : buffer.IsEmpty ? ValueTask.FromResult(0)
            : inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer, cancellationToken);

        private async ValueTask<int> ReadHandshakeAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            int count = await inner.ReadAsync(buffer, cancellationToken);
            if ((_bytes += count) > CoordLimits.MaxTlsHandshakeBytes)
            {
                throw new IOException(
                    $"its handshake is too long, over {CoordLimits.MaxTlsHandshakeBytes} bytes. Give it fewer "
                    + "certificates");
            }

            // TLS computes next. The present thread may be the one that polls all sockets.
            await Task.Yield();
            return count;
        }
    }
}
