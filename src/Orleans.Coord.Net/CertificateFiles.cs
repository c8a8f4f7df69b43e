using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord;

/// <summary>
/// Reads certificates for every port and every client. A file is PKCS #12 if its name ends in .p12 or .pfx, and PEM
/// otherwise. The methods throw what <see cref="IsUnreadable"/> recognizes, and the caller names its setting.
/// </summary>
internal static class CertificateFiles
{
    // Windows' errors if its store of keys is missing or closed.
    private const uint FileNotFound = 0x8007_0002;
    private const uint AccessDenied = 0x8007_0005;
    private const uint NoKeySet = 0x8009_0016;

    /// <summary>Whether an exception says that a file is missing, forbidden, or has other content.</summary>
    public static bool IsUnreadable(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException;

    /// <summary>Reads a certificate with its private key, ready for TLS, and the chain in its file.</summary>
    /// <param name="file">The certificate, followed by its intermediate authorities.</param>
    /// <param name="keyFile">The private key in PEM; null if it is in <paramref name="file"/>.</param>
    /// <param name="password">Opens the private key or the PKCS #12 file; null for none.</param>
    public static (X509Certificate2 Certificate, X509Certificate2Collection Chain) ReadIdentity(
        string file, string? keyFile = null, string? password = null)
    {
        X509Certificate2Collection all = ReadAll(file, password);
        X509Certificate2 own = IsPkcs12(file)
            ? all.FirstOrDefault(static one => one.HasPrivateKey)
                ?? throw new CryptographicException("It contains no certificate with its private key.")
            : ForTls(password is null
                ? X509Certificate2.CreateFromPemFile(file, keyFile)
                : X509Certificate2.CreateFromEncryptedPemFile(file, password, keyFile));
        return (own, [.. all.Where(one => !one.Equals(own))]);
    }

    /// <summary>Reads all certificates of a file, such as trusted authorities. There is at least one.</summary>
    public static X509Certificate2Collection ReadAll(string file, string? password = null)
    {
        HomeFolder.Ensure();
        X509Certificate2Collection all = [];
        if (IsPkcs12(file))
        {
            all = Importing(() => X509CertificateLoader.LoadPkcs12Collection(File.ReadAllBytes(file), password));
        }
        else
        {
            all.ImportFromPemFile(file);
        }

        return all.Count > 0 ? all : throw new CryptographicException("It contains no certificate in PEM format.");
    }

    /// <summary>
    /// A hash of the files' content, to notice a renewal. Their times would not do: files behind links, as Kubernetes
    /// mounts secrets, change without a new time.
    /// </summary>
    /// <param name="files">Null and empty names are left out.</param>
    public static string Fingerprint(params string?[] files) => string.Concat(files
        .Where(static file => !string.IsNullOrEmpty(file))
        .Select(static file => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file!)))));

    /// <summary>
    /// Makes a certificate usable whose private key exists only in this process's memory. Windows does TLS in another
    /// process, which finds a key only after an import from PKCS #12. Disposes the original if it returns another.
    /// </summary>
    public static X509Certificate2 ForTls(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows())
        {
            return certificate;
        }

        using (certificate)
        {
            X509Certificate2 imported = Importing(
                () => X509CertificateLoader.LoadPkcs12Collection(certificate.Export(X509ContentType.Pkcs12), null))[0];
            // The import has written the key to the user's profile. Only disposal deletes it, and no finalizer runs at
            // the end of a process.
            var weak = new WeakReference<X509Certificate2>(imported);
            AppDomain.CurrentDomain.ProcessExit += (_, _) => (weak.TryGetTarget(out var live) ? live : null)?.Dispose();
            return imported;
        }
    }

    /// <summary>Runs an import of private keys, and explains if Windows has no place for them.</summary>
    public static X509Certificate2Collection Importing(Func<X509Certificate2Collection> import)
    {
        try
        {
            return import();
        }
        catch (CryptographicException e) when ((uint)e.HResult is FileNotFound or AccessDenied or NoKeySet)
        {
            throw new CryptographicException(
                $"Windows cannot store a private key for TLS ({e.Message.Trim()}). It needs the profile of this "
                + "process's user. In App Service, set WEBSITE_LOAD_USER_PROFILE to 1. In IIS, turn on Load User "
                + "Profile for the application pool.", e);
        }
    }

    /// <summary>
    /// A policy for one TLS handshake or one chain. .NET builds the other side's chain before it asks a callback. By
    /// default, it would download issuers from any address that a stranger's certificate names, and wait for them.
    /// </summary>
    public static X509ChainPolicy NewOfflinePolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    /// <summary>Says whose certificate is not trusted, and why.</summary>
    public static string NotTrusted(X509Certificate shown, X509Chain? chain)
    {
        string why = string.Join(", ", chain?.ChainStatus.Select(static status => status.Status).Distinct() ?? []);
        return $"its certificate '{ForLog(shown.Subject)}', issued by '{ForLog(shown.Issuer)}', is not trusted ({why})";
    }

    /// <summary>A name from somebody else's certificate, made short and printable for the log.</summary>
    public static string ForLog(string name) =>
        string.Concat(name.Take(256).Select(static c => char.IsControl(c) ? '?' : c));

    private static bool IsPkcs12(string file) => Path.GetExtension(file).ToUpperInvariant() is ".P12" or ".PFX";
}
