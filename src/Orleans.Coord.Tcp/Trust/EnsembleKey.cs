using System.Security.Cryptography;

namespace Orleans.Coord.Tcp;

/// <summary>
/// The secret that all members of one ensemble share. Anybody who has it counts as a member. As text it is 32 random
/// bytes in base64. Members derive a TLS certificate from it.
/// </summary>
public sealed class EnsembleKey
{
    private readonly Lazy<PeerCertificates> _certificates;

    private EnsembleKey(byte[] secret)
    {
        _certificates = new(() =>
        {
            var derived = new EnsembleCertificate(secret);
            return new PeerCertificates(new PeerTlsOptions { Certificate = derived.Certificate, Ensemble = derived });
        });
    }

    /// <summary>Mutual TLS that shows the certificate which follows from this key, and trusts no other.</summary>
    internal PeerCertificates Certificates => _certificates.Value;

    /// <summary>Draws a new key from the operating system's generator.</summary>
    /// <returns>The key as text, without a line break.</returns>
    public static string NewText() =>
        Convert.ToBase64String(RandomNumberGenerator.GetBytes(EnsembleCertificate.KeyBytes));

    /// <summary>Reads a key. Ignores blanks and line breaks around it.</summary>
    /// <exception cref="FormatException">The text is not a key; the message is for the operator.</exception>
    public static EnsembleKey Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new EnsembleKey(EnsembleCertificate.ParseKey(text));
    }
}
