using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Mutual TLS between the members: both sides show a certificate and check the other's. A certificate for clients only
/// is not a member's.
/// </summary>
public sealed record PeerTlsOptions
{
    /// <summary>This member's certificate, with its private key.</summary>
    public required X509Certificate2 Certificate { get; init; }

    /// <summary>Authorities between the trusted ones and the members. They only complete chains.</summary>
    public IReadOnlyList<X509Certificate2> Intermediates { get; init; } = [];

    /// <summary>The ensemble's authorities. A certificate is trusted if one of them issued it.</summary>
    public IReadOnlyList<X509Certificate2> TrustedAuthorities { get; init; } = [];

    /// <summary>
    /// A member's certificate must have one of these names, or the first name of this member's own certificate.
    /// <c>*.example</c> stands for all names that end in <c>.example</c>, and <c>*</c> for any certificate.
    /// </summary>
    public IReadOnlyList<string> MemberNames { get; init; } = [];

    /// <summary>If the certificate follows from an ensemble key: the only one that is trusted.</summary>
    internal EnsembleCertificate? Ensemble { get; init; }
}
