using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Reads the setting <c>Tls</c>: true or false, or a section with files of certificates.
/// </summary>
internal static class CoordTlsSettings
{
    private const string CaFile = "CaFile";
    private const string CertificateFile = "CertificateFile";
    private const string KeyFile = "KeyFile";
    private const string Password = "Password";
    private const string TargetHost = "TargetHost";
    private const string CheckRevocation = "CheckRevocation";

    private static readonly string[] Names =
        [CaFile, CertificateFile, KeyFile, Password, TargetHost, CheckRevocation];

    /// <param name="setting">The setting <c>Tls</c>.</param>
    /// <param name="sources">The configuration's sources, of which the last one wins; none if they are unknown.</param>
    /// <returns>Null for no encryption.</returns>
    /// <exception cref="InvalidOperationException">A setting is unknown, or a file cannot be used.</exception>
    public static SslClientAuthenticationOptions? Read(
        IConfigurationSection setting, IEnumerable<IConfigurationProvider> sources)
    {
        if (setting.Value is not null && !CoordClientSettings.Truth(setting) && !IsOverridden(setting, [.. sources]))
        {
            return null;
        }

        if (setting.GetChildren().FirstOrDefault(IsUnknown) is { } unknown)
        {
            throw new InvalidOperationException(
                $"'{unknown.Path}' is not a setting of the client's TLS. It has {string.Join(", ", Names)}.");
        }

        IConfigurationSection revocation = setting.GetSection(CheckRevocation);
        X509RevocationMode mode = revocation.Value is not null && CoordClientSettings.Truth(revocation)
            ? X509RevocationMode.Online
            : X509RevocationMode.NoCheck;
        return new SslClientAuthenticationOptions
        {
            TargetHost = setting[TargetHost],
            CertificateRevocationCheckMode = mode,
            CertificateChainPolicy = setting[CaFile] is { } authorities
                ? Using(setting, CaFile, () => TrustIn(authorities, mode))
                : null,
            ClientCertificateContext = setting[CertificateFile] is { } certificate
                ? Using(setting, CertificateFile, () => Load(certificate, setting[KeyFile], setting[Password]))
                : null,
        };
    }

    // One source may say false, and another one name a file. The later one counts, as for any other setting.
    private static bool IsOverridden(IConfigurationSection setting, List<IConfigurationProvider> sources)
    {
        if (!setting.GetChildren().Any())
        {
            return false;
        }

        int ofValue = sources.FindLastIndex(source => source.TryGet(setting.Path, out _));
        int ofParts = sources.FindLastIndex(source => source.GetChildKeys([], setting.Path).Any());
        return ofValue >= 0 && ofParts >= 0 && ofValue != ofParts
            ? ofParts > ofValue
            : throw new InvalidOperationException(
                $"'{setting.Path}' is false, but it has settings below it. Set it to true, or remove them.");
    }

    private static bool IsUnknown(IConfigurationSection child) =>
        !Names.Contains(child.Key, StringComparer.OrdinalIgnoreCase);

    private static X509ChainPolicy TrustIn(string file, X509RevocationMode mode)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = mode };
        policy.CustomTrustStore.AddRange(CertificateFiles.ReadAll(file));
        return policy;
    }

    // A server may not know the intermediate authorities, so they are read from the certificate's file.
    private static SslStreamCertificateContext Load(string file, string? keyFile, string? password)
    {
        (X509Certificate2 own, X509Certificate2Collection chain) =
            CertificateFiles.ReadIdentity(file, keyFile, password);
        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    private static T Using<T>(IConfigurationSection setting, string name, Func<T> load)
    {
        try
        {
            return load();
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new InvalidOperationException(
                $"'{setting.Path}:{name}' is '{setting[name]}', which cannot be used: {e.Message}", e);
        }
    }
}
