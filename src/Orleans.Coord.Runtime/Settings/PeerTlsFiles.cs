using System.Security.Cryptography.X509Certificates;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Runtime;

/// <summary>The certificates for links between members, from the files that <c>Coord:PeerTls</c> names.</summary>
internal static class PeerTlsFiles
{
    /// <summary>
    /// The certificates, which are read again when the files change. Null if none is named: links without TLS.
    /// </summary>
    /// <param name="settings">The files.</param>
    /// <param name="hosts">The hosts of the listed members.</param>
    /// <exception cref="StartupException">A file is missing or has other content; the message names it.</exception>
    public static PeerCertificates? Open(PeerTlsSettings settings, params string[] hosts)
    {
        if (Load(settings, hosts) is not { } first)
        {
            return null;
        }

        string used = Print(settings);
        // This comes first, so that an unusable certificate is reported with its file.
        Checked(settings, first, renew: null);
        bool trustsItself = TrustsItself(first);
        return Checked(settings, first, () =>
        {
            string print = Print(settings);
            if (print == used)
            {
                return null;
            }

            // Existing links would hide a useless certificate until one of them breaks.
            PeerTlsOptions next = Load(settings, hosts)!;
            Checked(settings, next, renew: null);
            (DateTime from, DateTime to) =
                (next.Certificate.NotBefore.ToUniversalTime(), next.Certificate.NotAfter.ToUniversalTime());
            if (DateTime.UtcNow < from || DateTime.UtcNow > to)
            {
                throw new StartupException(
                    $"The certificate in {settings.CertificateFile} is only valid from {from:u} to {to:u}.");
            }

            if (trustsItself && !TrustsItself(next))
            {
                throw new StartupException(
                    $"The certificate in {settings.CertificateFile} does not lead to an authority in "
                    + $"{settings.CaFile}. Add the authority there first, on all members, or complete the chain.");
            }

            used = print;
            return next;
        });
    }

    // Members usually share their authorities. Then the others refuse what this member would refuse.
    private static bool TrustsItself(PeerTlsOptions options) =>
        new PeerTrust(options).Refuse(options.Certificate, sent: null) is null;

    private static PeerCertificates Checked(
        PeerTlsSettings settings, PeerTlsOptions options, Func<PeerTlsOptions?>? renew)
    {
        try
        {
            return new PeerCertificates(options, renew);
        }
        catch (ArgumentException e)
        {
            throw new StartupException($"{e.Message} Replace {settings.CertificateFile}.", e);
        }
    }

    private static string Print(PeerTlsSettings settings) =>
        CertificateFiles.Fingerprint(settings.CertificateFile, settings.KeyFile, settings.CaFile);

    private static PeerTlsOptions? Load(PeerTlsSettings settings, string[] hosts)
    {
        if (settings.CertificateFile.Length + settings.KeyFile.Length + settings.CaFile.Length == 0)
        {
            return null;
        }

        if (settings.CertificateFile.Length == 0 || settings.CaFile.Length == 0)
        {
            throw new StartupException(
                "TLS between members needs both Coord:PeerTls:CertificateFile, this silo's own certificate, and "
                + "Coord:PeerTls:CaFile, the authorities that issued the members' certificates; one is not set.");
        }

        X509Certificate2Collection trusted =
            Read(nameof(settings.CaFile), settings.CaFile, static file => CertificateFiles.ReadAll(file));
        // The certificate is read by itself first, so that a fault is blamed on the right one of the two files.
        Read(nameof(settings.CertificateFile), settings.CertificateFile, static file => CertificateFiles.ReadAll(file));
        bool apart = settings.KeyFile.Length > 0;
        (X509Certificate2 own, X509Certificate2Collection chain) = Read(
            apart ? nameof(settings.KeyFile) : nameof(settings.CertificateFile),
            apart ? settings.KeyFile : settings.CertificateFile,
            file => CertificateFiles.ReadIdentity(settings.CertificateFile, file));
        return new PeerTlsOptions
        {
            Certificate = own, Intermediates = [.. chain], TrustedAuthorities = [.. trusted],
            MemberNames = [.. hosts, .. InputList.Split(settings.Names)],
        };
    }

    private static T Read<T>(string setting, string file, Func<string, T> read)
    {
        try
        {
            return read(file);
        }
        catch (Exception e) when (CertificateFiles.IsUnreadable(e))
        {
            throw new StartupException(
                $"Setting Coord:PeerTls:{setting} is '{file}', which cannot be used: {e.Message}", e);
        }
    }
}
