using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Cli;

/// <summary>Checks how long the certificates of the servers, their authorities and the caller are valid.</summary>
internal static class CertificateCheck
{
    private static readonly TimeSpan _near = TimeSpan.FromDays(Health.CertificateDays);

    /// <summary>A finding for each certificate.</summary>
    public static async Task<List<Finding>> FindAsync(ConnectionSettings settings, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        foreach (ServerAddress server in settings.Servers)
        {
            if (await ReadAsync(settings, server, cancellation) is [var end, .. var ofIssuers])
            {
                found.Add(Judge($"The certificate of {server}", end, DateTime.Now));
                if (ofIssuers.DefaultIfEmpty(end).Min() is var first && first < end)
                {
                    found.Add(Judge($"The certificate of the authority of {server}", first, DateTime.Now));
                }
            }
        }

        foreach (X509Certificate2 own in settings.Tls?.ClientCertificates?.OfType<X509Certificate2>() ?? [])
        {
            found.Add(Judge("The certificate of --cert", own.NotAfter, DateTime.Now));
        }

        return found;
    }

    /// <summary>A finding about the time until a certificate expires.</summary>
    internal static Finding Judge(string name, DateTime end, DateTime now)
    {
        TimeSpan left = end - now;
        return left <= TimeSpan.Zero
            ? new(Severity.Bad, $"{name} has expired.", "Replace it now.")
            : left < _near
            ? new(Severity.Warning, $"{name} expires in {Units.Duration(left)}.", "Replace it before that.")
            : new(Severity.Good, $"{name} is valid for {Units.Duration(left)}");
    }

    // The ends of a server's certificate and its issuers. They are read before the validation, so they may be past.
    private static async Task<DateTime[]> ReadAsync(
        ConnectionSettings settings, ServerAddress server, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(settings.Timeout);
        DateTime[] seen = [];
        try
        {
            using Socket socket = await Dialling.ConnectAsync(server.Host, server.Port, limit.Token);
            await using var encrypted = new SslStream(new NetworkStream(socket));
            await encrypted.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = server.Host,
                    ClientCertificates = settings.Tls?.ClientCertificates,
                    CertificateChainPolicy = settings.Tls?.CertificateChainPolicy,
                    RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    {
                        seen = [.. chain?.ChainElements.Select(static link => link.Certificate.NotAfter) ?? []];
                        return errors == SslPolicyErrors.None;
                    },
                },
                limit.Token);
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException
            || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            // A certificate that was read before the connection failed still counts. The failure is a separate finding.
        }

        return seen;
    }
}
