using System.Net.Security;

namespace Orleans.Coord;

/// <summary>
/// How the holder of an ensemble's key logs in at a port for clients, as a super user who may also change the members:
/// by mutual TLS with the <see cref="EnsembleCertificate"/>. Nothing on the wire can be used again.
/// </summary>
internal static class EnsembleLogin
{
    /// <summary>The scheme of a key holder's identity.</summary>
    public const string Scheme = "ensemble";

    /// <summary>The server name with which a handshake asks for this login.</summary>
    public const string ServerName = "session." + EnsembleCertificate.HostName;

    /// <summary>What the handshake proves.</summary>
    public static IReadOnlyList<(string Scheme, string Id)> Identities { get; } = [("super", ""), (Scheme, "key")];

    /// <summary>The client's side of the handshake.</summary>
    public static SslClientAuthenticationOptions AsClient(EnsembleCertificate key) => new()
    {
        TargetHost = ServerName,
        CertificateChainPolicy = CertificateFiles.NewOfflinePolicy(),
        LocalCertificateSelectionCallback = (_, _, _, _, _) => key.Certificate,
        RemoteCertificateValidationCallback = (_, shown, _, _) => key.Matches(shown),
    };

    /// <summary>The server's side.</summary>
    public static SslServerAuthenticationOptions AsServer(EnsembleCertificate key) => new()
    {
        ServerCertificate = key.Certificate,
        ClientCertificateRequired = true,
        AllowTlsResume = false,
        CertificateChainPolicy = CertificateFiles.NewOfflinePolicy(),
        RemoteCertificateValidationCallback = (_, shown, _, _) => key.Matches(shown),
    };
}
