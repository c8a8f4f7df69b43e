using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Decides which certificates of other members are trusted. Only the ensemble's own settings count. The machine's store
/// of authorities and names in certificates do not. Any thread may ask.
/// </summary>
public sealed class PeerTrust
{
    private readonly X509Certificate2Collection _authorities;
    private readonly X509Certificate2Collection _intermediates;
    private readonly HashSet<string> _thumbprints;

    /// <summary>Reads what is trusted from the TLS settings.</summary>
    /// <exception cref="ArgumentException">They cannot work; the message is for the operator.</exception>
    public PeerTrust(PeerTlsOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (!options.Certificate.HasPrivateKey)
        {
            throw new ArgumentException("Cannot link the members: the TLS certificate comes without its private key.");
        }

        if (options.TrustedAuthorities.Count + options.TrustedThumbprints.Count == 0)
        {
            throw new ArgumentException(
                "Cannot link the members: TLS needs a trusted authority or the thumbprints of trusted certificates.");
        }

        _authorities = [.. options.TrustedAuthorities];
        _intermediates = [.. options.Intermediates];
        _thumbprints = options.TrustedThumbprints
            .Select(print => print.Replace(":", "", StringComparison.Ordinal))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>
    /// A policy for one TLS handshake. .NET builds the other side's chain before it asks <see cref="Refuse"/>. By
    /// default, it would download issuers from any address that a stranger's certificate names, and wait for them.
    /// </summary>
    public static X509ChainPolicy NewOfflinePolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    /// <summary>Whether the certificate that another member shows is trusted. No certificate is not trusted.</summary>
    public bool Accepts(X509Certificate? certificate) => Refuse(certificate) is null;

    /// <summary>Why another member's certificate is not trusted, and what to do; null if it is trusted.</summary>
    public string? Refuse(X509Certificate? certificate)
    {
        if (certificate is not X509Certificate2 shown)
        {
            return "it shows no certificate. Set Coord:PeerTls:CertificateFile on that member";
        }

        if (_thumbprints.Contains(shown.GetCertHashString(HashAlgorithmName.SHA256)))
        {
            return null;
        }

        using var chain = new X509Chain { ChainPolicy = NewOfflinePolicy() };
        chain.ChainPolicy.CustomTrustStore.AddRange(_authorities);
        chain.ChainPolicy.ExtraStore.AddRange(_intermediates);
        if (_authorities.Count > 0 && chain.Build(shown))
        {
            return null;
        }

        string why = string.Join(", ", chain.ChainStatus.Select(static status => status.Status).Distinct());
        (string subject, string issuer) = (HandshakePace.ForLog(shown.Subject), HandshakePace.ForLog(shown.Issuer));
        return $"its certificate '{subject}', issued by '{issuer}', is not trusted ({why}). Use a "
            + "certificate of an authority in this member's Coord:PeerTls:CaFile, or add its authority to that file";
    }
}
