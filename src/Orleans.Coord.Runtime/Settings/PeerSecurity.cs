using System.Net;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Runtime;

/// <summary>
/// How the members of a group authenticate each other: with TLS, with the ensemble's key, or not at all. Without TLS
/// and a key, anybody who can reach a member's port can pose as a member, so it listens on the loopback only.
/// </summary>
/// <param name="Tls">TLS between the members; null for none.</param>
/// <param name="Key">The ensemble's key; null for none.</param>
/// <param name="Warning">A warning for the operator; null if the members authenticate each other.</param>
internal sealed record PeerSecurity(PeerCertificates? Tls, EnsembleKey? Key, string? Warning)
{
    /// <summary>Setting that holds the key itself.</summary>
    public const string KeySetting = "Coord:EnsembleKey";

    private const UnixFileMode OthersMay = UnixFileMode.GroupRead | UnixFileMode.GroupWrite
        | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    /// <summary>What key holders show when they log in at a port for clients; null without a key.</summary>
    public EnsembleCertificate? KeyCertificate => Key?.Certificates.Current.Options.Ensemble;

    /// <summary>The settings for the links of <c>Coord:Members</c>, which may do without a key.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="own">Where this member listens for the others.</param>
    /// <exception cref="StartupException">A key or certificate cannot be used, or the port would be open to
    /// all.</exception>
    public static PeerSecurity OfMembers(CoordSettings settings, ClusterEntry own) =>
        Of(settings, $"the port {own.Port} for the other members", own.Host, "any address of this machine");

    /// <summary>The settings for a silo of an Orleans cluster.</summary>
    /// <param name="settings">Checked settings.</param>
    /// <param name="ports">The ports that these settings protect, in words.</param>
    /// <exception cref="StartupException">A key or certificate cannot be used, or the ports would be open to
    /// all.</exception>
    public static PeerSecurity OfSilos(CoordSettings settings, string ports) =>
        Of(settings, ports, settings.SiloAddress, settings.SiloAddress);

    /// <summary>Whether the settings have a key or a certificate.</summary>
    public static bool IsChosen(CoordSettings settings) =>
        settings.EnsembleKey.Length + settings.EnsembleKeyFile.Length + settings.PeerTls.CertificateFile.Length > 0;

    /// <summary>Whether a host name or address means this machine only.</summary>
    public static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));

    private static PeerSecurity Of(CoordSettings settings, string ports, string address, string listening)
    {
        PeerCertificates? tls = PeerTlsFiles.Open(
            settings.PeerTls,
            settings.HasList ? [.. ClusterList.Of(settings).Entries.Select(static entry => entry.Host)] : []);
        EnsembleKey? key = LoadKey(settings);
        if (tls is not null && key is not null)
        {
            throw new StartupException(
                "Coord:PeerTls and an ensemble key are both set, but only one is allowed. To use TLS, remove the key.");
        }

        bool isOpen = tls is null && key is null;
        return new(tls, key, isOpen ? WarnOrRefuse(settings, ports, address, listening) : LooseFile(settings));
    }

    private static string WarnOrRefuse(CoordSettings settings, string what, string address, string listening)
    {
        const string Remedy = "Create a key with ./coord key new FILE, copy it to all members and set "
            + "Coord:EnsembleKeyFile; or set Coord:PeerTls.";
        bool loopback = IsLoopback(address);
        if (!loopback && !settings.TrustNetwork)
        {
            throw new StartupException(
                $"Without a key or TLS, anybody who can reach {address} can pose as a member, and read and change all "
                + $"data. So {what} must not be open there. {Remedy} If nobody else can reach {listening}, you can "
                + "set Coord:TrustNetwork=true instead.");
        }

        const string Harm = "can pose as a member, and read and change all data";
        return loopback
            ? $"There is no authentication on {what}. Any program on this machine {Harm}. Other machines cannot "
                + $"connect. {Remedy}"
            : $"There is no authentication on {what}, because Coord:TrustNetwork is set. Anybody who can reach "
                + $"{listening} {Harm}. {Remedy}";
    }

    private static EnsembleKey? LoadKey(CoordSettings settings)
    {
        string file = settings.EnsembleKeyFile;
        if (settings.EnsembleKey.Length > 0)
        {
            return file.Length == 0
                ? Parse(settings.EnsembleKey, "Setting " + KeySetting)
                : throw new StartupException(
                    "Coord:EnsembleKey and Coord:EnsembleKeyFile are both set, but only one is allowed.");
        }

        if (file.Length == 0)
        {
            return null;
        }

        try
        {
            return Parse(InputText.ReadAll(file), $"Setting Coord:EnsembleKeyFile is '{file}', whose text");
        }
        catch (IOException e)
        {
            throw new StartupException(
                $"Setting Coord:EnsembleKeyFile cannot be read: {e.Message} ./coord key new {file} creates one; all "
                + "members need the same.", e);
        }
    }

    private static EnsembleKey Parse(string text, string what)
    {
        try
        {
            return Tcp.EnsembleKey.Parse(text);
        }
        catch (FormatException e)
        {
            throw new StartupException($"{what} is not an ensemble key: {e.Message} ./coord key new FILE creates "
                + "one.", e);
        }
    }

    private static string? LooseFile(CoordSettings settings) =>
        settings.EnsembleKeyFile.Length > 0 && !OperatingSystem.IsWindows()
        && (File.GetUnixFileMode(settings.EnsembleKeyFile) & OthersMay) != 0
            ? "Other users of this machine can read the ensemble's key. Run chmod 600 "
                + $"{settings.EnsembleKeyFile}"
            : null;
}
