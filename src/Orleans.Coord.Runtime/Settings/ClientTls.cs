using System.Net;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime;

/// <summary>TLS for clients, according to the settings.</summary>
internal static class ClientTls
{
    /// <summary>TLS on the ports for clients; null for none.</summary>
    public static ClientTlsOptions? OptionsOf(ClientTlsSettings settings, IPAddress address) =>
        settings.IsOn ? Options(settings, address) : null;

    /// <summary>TLS on the admin port; null for none.</summary>
    public static ClientTlsOptions? OfAdmin(CoordSettings settings, IPAddress address) =>
        settings.AdminTls || settings.ClientTls.Only ? Options(settings.ClientTls, address) : null;

    private static ClientTlsOptions Options(ClientTlsSettings settings, IPAddress address) =>
        new()
        {
            EndPoint = settings.Port == 0 ? null : new IPEndPoint(address, settings.Port),
            OnPlainPort = settings.OnClientPort,
            Only = settings.Only,
            CertificateFile = settings.Certificate,
            KeyFile = OrNull(settings.Key),
            Password = OrNull(settings.Password),
            AuthoritiesFile = OrNull(settings.Authorities),
            ClientCertificates = settings.ClientAuth switch
            {
                "none" => ClientCertificates.None,
                "want" => ClientCertificates.Want,
                _ => ClientCertificates.Need,
            },
            CheckRevocation = settings.CheckRevocation,
        };

    private static string? OrNull(string text) => text.Length == 0 ? null : text;
}
