using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Gateway;

/// <summary>Says why a TLS handshake failed, and what to do, in words for the operator.</summary>
internal static class TlsFailure
{
    /// <summary>Why a client's certificate is not trusted.</summary>
    public static string NotTrusted(X509Certificate shown, X509Chain? chain) =>
        $"{CertificateFiles.NotTrusted(shown, chain)}. Give the client a certificate of an authority in "
        + "ClientTls:Authorities, or add its authority to that file";

    /// <summary>The message for an exception of a handshake.</summary>
    /// <param name="exception">The exception.</param>
    /// <param name="options">The time that a client has.</param>
    /// <param name="stopping">Cancelled if the gateway stops.</param>
    public static string Describe(Exception exception, GatewayOptions options, CancellationToken stopping)
    {
        if (exception is OperationCanceledException)
        {
            return stopping.IsCancellationRequested
                ? "this silo is stopping. The client can use another one"
                : $"it took more than {options.HandshakeTimeout.TotalSeconds} s. Check that client and the network";
        }

        // The innermost exception has the TLS library's words. Ours have messages of their own.
        string said = exception.Message;
        for (Exception? inner = exception; inner is not null; inner = inner.InnerException)
        {
            if (inner.Message.Contains("alert", StringComparison.OrdinalIgnoreCase))
            {
                return $"the client does not accept this silo's certificate, or its TLS ({inner.Message}). Make the "
                    + "client trust the authority of ClientTls:Certificate, and connect to a name in that certificate";
            }
        }

        return said.TrimEnd('.') + ". Check that client";
    }
}
