using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord;

/// <summary>
/// The TLS certificate that follows from an ensemble's key. All holders of the key derive the same P-256 key pair, and
/// each signs a certificate of its own for it. TLS proves that the other side has the private half. So a certificate
/// is trusted by its public key alone: its names, dates and issuer do not matter.
/// </summary>
internal sealed class EnsembleCertificate
{
    /// <summary>The length of an ensemble's key.</summary>
    public const int KeyBytes = 32;

    /// <summary>The server name that a client sends. It travels in clear text, so it names no ensemble.</summary>
    public const string HostName = "orleans-coord";

    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private static readonly byte[] _curveOrder =
        Convert.FromHexString("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551");

    private readonly byte[] _publicKey;

    /// <param name="secret">The ensemble's key, as <see cref="ParseKey"/> returns it.</param>
    public EnsembleCertificate(ReadOnlySpan<byte> secret)
    {
        HomeFolder.Ensure();
        using var pair = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = Scalar(secret) });
        var request = new CertificateRequest("CN=" + HostName, pair, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, false));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid(ServerAuthentication), new Oid(ClientAuthentication)], false));
        // The key never expires, and a wrong clock must not keep a member out.
        Certificate = CertificateFiles.ForTls(request.CreateSelfSigned(
            DateTimeOffset.UnixEpoch, new DateTimeOffset(2999, 1, 1, 0, 0, 0, TimeSpan.Zero)));
        _publicKey = Certificate.PublicKey.ExportSubjectPublicKeyInfo();
    }

    /// <summary>What to show, as a server and as a client. It has its private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>Derives the certificate from the text of a key file.</summary>
    /// <exception cref="FormatException">The text is not a key; the message is for the operator.</exception>
    public static EnsembleCertificate FromText(string key) => new(ParseKey(key));

    /// <summary>Reads a key: base64 of 32 bytes. Ignores blanks, line breaks and a byte order mark.</summary>
    /// <exception cref="FormatException">The text is not a key; the message is for the operator.</exception>
    public static byte[] ParseKey(string text)
    {
        byte[] secret = new byte[KeyBytes + 1];
        bool readable = Convert.TryFromBase64String(text.TrimStart('\uFEFF').Trim(), secret, out int length);
        return readable && length == KeyBytes
            ? secret[..KeyBytes]
            : throw new FormatException($"An ensemble key is base64 of {KeyBytes} random bytes.");
    }

    /// <summary>Whether the certificate of the other side of a TLS handshake follows from the same key.</summary>
    public bool Matches(X509Certificate? shown) =>
        shown is X509Certificate2 certificate
        && certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(_publicKey);

    // Members of all versions must derive the same number, so neither the label nor the method may ever change. A
    // private key lies between 1 and the curve's order; one candidate in four billion does not, and is drawn again.
    private static byte[] Scalar(ReadOnlySpan<byte> secret)
    {
        byte[] scalar = new byte[_curveOrder.Length];
        for (byte attempt = 0; ; attempt++)
        {
            HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, scalar, [attempt], "orleans-coord tls p-256"u8);
            if (scalar.AsSpan().SequenceCompareTo(_curveOrder) < 0 && scalar.AsSpan().ContainsAnyExcept((byte)0))
            {
                return scalar;
            }
        }
    }
}
