using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Mutual TLS at Orleans' two ports. Silos and Orleans clients show a certificate of the ensemble's authorities. The
/// port for silos refuses those that are for clients only. New connections use the newest certificates.
/// </summary>
internal sealed class TlsConnections(PeerCertificates certificates, string clusterId)
{
    public void Protect(SiloConnectionOptions connections)
    {
        TlsOptions silos = Options((shown, chain) => certificates.Current.Trust.Refuse(shown, chain));
        TlsOptions clients = Options((shown, chain) => certificates.Current.Trust.RefuseClient(shown, chain));
        connections.ConfigureSiloInboundConnection(port => port.UseServerTls(silos));
        connections.ConfigureSiloOutboundConnection(port => port.UseClientTls(silos));
        connections.ConfigureGatewayInboundConnection(port => port.UseServerTls(clients));
    }

    private TlsOptions Options(Func<X509Certificate2, X509Chain?, string?> refuse) => new()
    {
        LocalCertificate = certificates.Current.Options.Certificate,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        ClientCertificateMode = RemoteCertificateMode.RequireCertificate,
        // Orleans logs the exception, and so the reason.
        RemoteCertificateValidation = (shown, chain, _) =>
            refuse(shown, chain) is { } reason ? throw new AuthenticationException(reason) : true,
        OnAuthenticateAsServer = (_, accepting) =>
            certificates.Current.Apply((SslServerAuthenticationOptions)accepting.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, dialling) =>
        {
            dialling.TargetHost = clusterId;
            certificates.Current.Apply((SslClientAuthenticationOptions)dialling.SslClientAuthenticationOptions);
        },
    };
}
