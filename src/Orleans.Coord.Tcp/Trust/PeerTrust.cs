using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Decides which certificates of other members are trusted. Only the ensemble's own settings count. The machine's store
/// of authorities does not. Any thread may ask.
/// </summary>
public sealed class PeerTrust
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string AnyUsage = "2.5.29.37.0";

    private readonly X509Certificate2Collection _authorities;
    private readonly X509Certificate2Collection _intermediates;
    private readonly string[] _memberNames;
    private readonly string? _ownName;
    private readonly EnsembleCertificate? _ensemble;

    /// <summary>Reads what is trusted from the TLS settings.</summary>
    /// <exception cref="ArgumentException">They cannot work; the message is for the operator.</exception>
    public PeerTrust(PeerTlsOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (!options.Certificate.HasPrivateKey)
        {
            throw new ArgumentException("Cannot link the members: the TLS certificate comes without its private key.");
        }

        if (!MayServe(options.Certificate))
        {
            throw new ArgumentException(
                "Cannot link the members: the TLS certificate is for clients only. A member's certificate must allow "
                + "server authentication too.");
        }

        _ensemble = options.Ensemble;
        if (_ensemble is null && options.TrustedAuthorities.Count == 0)
        {
            throw new ArgumentException("Cannot link the members: TLS needs a trusted authority.");
        }

        _authorities = [.. options.TrustedAuthorities];
        _memberNames = [.. options.MemberNames];
        _ownName = NamesOf(options.Certificate).FirstOrDefault();
        _intermediates = [.. options.Intermediates];
    }

    /// <summary>Why another member's certificate is not trusted, and what to do; null if it is trusted.</summary>
    /// <param name="certificate">The certificate; null if it shows none.</param>
    /// <param name="sent">The chain that came with it. It only leads to the trusted authorities.</param>
    public string? Refuse(X509Certificate? certificate, X509Chain? sent) => Judge(certificate, sent, isMember: true);

    /// <summary>Does the same for an Orleans client. Its certificate need not allow server authentication.</summary>
    /// <param name="certificate">The certificate; null if it shows none.</param>
    /// <param name="sent">The chain that came with it.</param>
    public string? RefuseClient(X509Certificate? certificate, X509Chain? sent) =>
        Judge(certificate, sent, isMember: false);

    private string? Judge(X509Certificate? certificate, X509Chain? sent, bool isMember)
    {
        if (_ensemble is not null)
        {
            return _ensemble.Matches(certificate) ? null
                : IsOfKey(certificate)
                    ? "its ensemble key is not the same as this member's. Give all members the same key"
                    : "it uses no ensemble key, but this member has one. Give all members the same key";
        }

        if (certificate is not X509Certificate2 shown)
        {
            return "it shows no certificate. Set Coord:PeerTls:CertificateFile on that member";
        }

        if (IsOfKey(shown))
        {
            return "it uses an ensemble key, but this member uses Coord:PeerTls. Use the same on all members";
        }

        using var chain = new X509Chain { ChainPolicy = CertificateFiles.NewOfflinePolicy() };
        chain.ChainPolicy.CustomTrustStore.AddRange(_authorities);
        chain.ChainPolicy.ExtraStore.AddRange(_intermediates);
        foreach (X509ChainElement link in sent?.ChainElements.Skip(1).Take(CoordLimits.MaxIntermediates) ?? [])
        {
            chain.ChainPolicy.ExtraStore.Add(link.Certificate);
        }

        if (chain.Build(shown))
        {
            return isMember ? RefuseAsMember(shown, chain) : null;
        }

        return $"{CertificateFiles.NotTrusted(shown, chain)}. Use a certificate of an authority in this member's "
            + "Coord:PeerTls:CaFile, or add its authority to that file";
    }

    private string? RefuseAsMember(X509Certificate2 shown, X509Chain chain)
    {
        // An authority for clients must not make members either.
        if (chain.ChainElements.FirstOrDefault(static link => !MayServe(link.Certificate)) is { } bad)
        {
            return $"its certificate '{CertificateFiles.ForLog(bad.Certificate.Subject)}' is for clients only. A "
                + "member's certificate must allow server authentication too";
        }

        // The authority may also issue the certificates of web servers.
        string[] names = NamesOf(shown);
        return _memberNames.Contains("*") || Array.Exists(names, IsMemberName)
            ? null
            : $"its certificate is for '{CertificateFiles.ForLog(string.Join(", ", names))}', which is not the name of "
                + "a member. If it is a silo of this cluster, add its name to Coord:PeerTls:Names on all silos";
    }

    private bool IsMemberName(string name) => name.Equals(_ownName, StringComparison.OrdinalIgnoreCase)
        || Array.Exists(_memberNames, known => known is ['*', '.', ..]
            ? name.EndsWith(known[1..], StringComparison.OrdinalIgnoreCase)
            : name.Equals(known, StringComparison.OrdinalIgnoreCase));

    // As in TLS, the common name counts only if there is no alternative name.
    private static string[] NamesOf(X509Certificate2 certificate)
    {
        string[] names =
        [
            .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(static all =>
                all.EnumerateDnsNames().Concat(all.EnumerateIPAddresses().Select(static one => one.ToString()))),
        ];
        return names.Length > 0 ? names
            : certificate.GetNameInfo(X509NameType.DnsName, forIssuer: false) is { Length: > 0 } common ? [common]
            : [];
    }

    // Anybody can choose this name, so it only selects the message of a refusal.
    private static bool IsOfKey(X509Certificate? certificate) =>
        certificate?.Issuer == "CN=" + EnsembleCertificate.HostName;

    // Applications often have certificates of the members' authority. Only this usage tells them apart.
    private static bool MayServe(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().All(static usages =>
            usages.EnhancedKeyUsages.Cast<Oid>().Any(static usage => usage.Value is ServerAuthentication or AnyUsage));
}
