using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// When the certificates expire that a silo's handshakes depend on. An authority may expire before those that it has
/// signed, and open connections hide that until the next restart.
/// </summary>
internal static class CertificateEnds
{
    /// <summary>Follows <c>clients</c> or <c>members</c> in the use of an authority that they depend on.</summary>
    public const string AuthoritySuffix = "_authority";

    /// <summary>The use of the first to expire among further trusted authorities, if it is before those.</summary>
    public const string OtherAuthority = "other" + AuthoritySuffix;

    // Anybody may ask for metrics, and opening certificates can take milliseconds.
    private static readonly ConcurrentDictionary<(string, string, bool), (string Print, Ends Ends)> _known = [];

    /// <summary>The ends, by the values of the metric's label <c>use</c>. It reads files.</summary>
    public static IEnumerable<(string Use, DateTime End)> Of(CoordSettings settings)
    {
        ClientTlsSettings tls = settings.ClientTls;
        string authorities = tls.ClientAuth == "none" ? "" : tls.Authorities;
        Ends clients = Read(tls.Certificate, tls.Password, authorities, isSharedAuthority: false);
        Ends members = Read(settings.PeerTls.CertificateFile, "", settings.PeerTls.CaFile, isSharedAuthority: true);
        (string Use, DateTime? End)[] all =
        [
            ("clients", clients.Own), ("clients" + AuthoritySuffix, clients.Authority),
            ("members", members.Own), ("members" + AuthoritySuffix, members.Authority),
            (OtherAuthority, Earliest(clients.Other, members.Other)),
        ];
        return all.Where(static one => one.End is not null).Select(static one => (one.Use, one.End!.Value));
    }

    private static Ends Read(string file, string password, string authorities, bool isSharedAuthority)
    {
        if (file.Length == 0)
        {
            return default;
        }

        (string, string, bool) key = (file, authorities, isSharedAuthority);
        _known.TryGetValue(key, out (string Print, Ends Ends) known);
        X509Certificate2Collection shown = [];
        X509Certificate2Collection trusted = [];
        try
        {
            if (CertificateFiles.Fingerprint(file, authorities) is var print && print != known.Print)
            {
                shown = CertificateFiles.ReadAll(file, password.Length == 0 ? null : password);
                trusted = authorities.Length == 0 ? [] : CertificateFiles.ReadAll(authorities);
                _known[key] = known = (print, Judge(shown, trusted, isSharedAuthority));
            }
        }
        catch (Exception e) when (CertificateFiles.IsUnreadable(e))
        {
            // The silo then goes on with the certificates that it has read before, and so does this.
        }
        finally
        {
            foreach (X509Certificate2 certificate in shown.Concat(trusted))
            {
                certificate.Dispose();
            }
        }

        return known.Ends;
    }

    // Members usually have certificates of one authority. Which authority signs the clients' cannot be known, so they
    // are only sure to be locked out when the last one has expired.
    private static Ends Judge(X509Certificate2Collection shown, X509Certificate2Collection trusted, bool isShared)
    {
        X509Certificate2 own = shown.FirstOrDefault(static one => one.HasPrivateKey) ?? shown[0];
        X509Certificate2[] others = [.. shown.Concat(trusted).Where(one => !one.Equals(own))];
        X509Certificate2[] intermediates = [.. others.Where(static one => !IsRoot(one))];
        // A file may have a root twice, before and after its renewal. The better one counts.
        DateTime? chain = others.Where(IsRoot).Max(root => EndOfChain(own, intermediates, root))
            ?? EndOfChain(own, intermediates, root: null);
        DateTime[] trustedEnds = [.. trusted.GroupBy(static one => (one.Subject, one.GetPublicKeyString()))
            .Select(static same => same.Max(EndOf))];
        DateTime? needed = isShared || trustedEnds.Length == 0 ? chain : Earliest(chain, trustedEnds.Max());
        DateTime? other = trustedEnds.Where(end => !(end >= needed)).Min(static end => (DateTime?)end);
        return new(EndOf(own), needed, other);
    }

    // The first end among the issuers. Null if there is none, or if the chain does not lead to the root.
    private static DateTime? EndOfChain(X509Certificate2 own, X509Certificate2[] intermediates, X509Certificate2? root)
    {
        using var chain = new X509Chain { ChainPolicy = CertificateFiles.NewOfflinePolicy() };
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        if (root is not null)
        {
            chain.ChainPolicy.CustomTrustStore.Add(root);
        }

        return chain.Build(own) || root is null
            ? chain.ChainElements.Skip(1).Min(static link => (DateTime?)EndOf(link.Certificate))
            : null;
    }

    private static bool IsRoot(X509Certificate2 certificate) => certificate.Subject == certificate.Issuer;

    private static DateTime EndOf(X509Certificate2 certificate) => certificate.NotAfter.ToUniversalTime();

    private static DateTime? Earliest(DateTime? one, DateTime? other) => one is null || other < one ? other : one;

    private readonly record struct Ends(DateTime? Own, DateTime? Authority, DateTime? Other);
}
