using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Connections.Security;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Mutual TLS at Orleans' two ports, with the certificates of the links between members. The port for silos refuses a
/// certificate that is for clients only. New connections use the newest certificates.
/// </summary>
/// <param name="certificates">Those of <c>Coord:PeerTls</c>, or the one that follows from the ensemble's key.</param>
/// <param name="serverName">What a dialling side sends as the server's name. Nobody checks it.</param>
internal sealed class OrleansTls(PeerCertificates certificates, string serverName = EnsembleCertificate.HostName)
{
    // Orleans accepts any number of connections. Idle ones must not use up the descriptors that the log needs.
    private const int MaxHandshakes = 128;

    // As long as Orleans waits for a TLS handshake.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// For a key that changes: finds the former one, which the port still takes. The dialling side then says in the
    /// server's name which key it has, and is shown the certificate of that key.
    /// </summary>
    public Func<PeerCertificates?>? Former { get; init; }

    /// <summary>Protects the connections between silos.</summary>
    public void ProtectSilos(IServiceCollection services)
    {
        services.AddSingleton(this);
        OrleansConnections.Add(services, OrleansLink.FromSilos, Accept);
        OrleansConnections.Add(services, OrleansLink.ToSilos, Dial);
    }

    /// <summary>Protects the port for Orleans clients.</summary>
    public void ProtectGateway(IServiceCollection services) =>
        OrleansConnections.Add(services, OrleansLink.FromClients, port => LimitHandshakes(port, AcceptClient));

    /// <summary>Protects the port for other silos.</summary>
    public void Accept(IConnectionBuilder port) => LimitHandshakes(port, AcceptSilo);

    /// <summary>Protects a connection that a silo or an Orleans client opens to a silo.</summary>
    public void Dial(IConnectionBuilder connection) => connection.UseClientTls(Options(RefuseSilo));

    // Closes a connection that sends nothing, without a word. Load balancers probe a port in that way, and so do other
    // silos. Orleans' TLS would log a stack trace for each.
    private static void IgnoreProbes(IConnectionBuilder port) => port.Use(static next => async connection =>
    {
        if (await SpeaksAsync(connection.Transport.Input))
        {
            await next(connection);
        }
    });

    // False if the other side hangs up or stays silent. Its first bytes stay unread.
    private static async Task<bool> SpeaksAsync(PipeReader input)
    {
        try
        {
            using var timeout = new CancellationTokenSource(_timeout);
            ReadResult read = await input.ReadAsync(timeout.Token);
            bool speaks = !read.Buffer.IsEmpty;
            input.AdvanceTo(read.Buffer.Start);
            return speaks;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return false;
        }
    }

    private static void LimitHandshakes(IConnectionBuilder port, Action<IConnectionBuilder> authenticate)
    {
        var unauthenticated = new Strangers<ConnectionContext>(MaxHandshakes);
        port.Use(next => async connection =>
        {
            unauthenticated.Add(connection, connection.RemoteEndPoint)?.Abort();
            try
            {
                await next(connection);
            }
            finally
            {
                unauthenticated.Remove(connection);
            }
        });
        IgnoreProbes(port);
        authenticate(port);
        port.Use(next => connection => unauthenticated.Remove(connection) ? next(connection) : Task.CompletedTask);
    }

    private void AcceptClient(IConnectionBuilder port) =>
        port.UseServerTls(Options((shown, chain) => certificates.Current.Trust.RefuseClient(shown, chain)));

    private void AcceptSilo(IConnectionBuilder port) => port.UseServerTls(Options((shown, chain) =>
        Former?.Invoke() is { } former && former.Current.Trust.Refuse(shown, chain) is null
            ? null
            : RefuseSilo(shown, chain)));

    private static string NameOf(PeerCertificates key) =>
        $"{Convert.ToHexStringLower(SHA256.HashData(key.Current.Options.Certificate.GetPublicKey()), 0, 8)}.key";

    private void ChooseCertificate(SslServerAuthenticationOptions handshake)
    {
        certificates.Current.Apply(handshake);
        if (Former?.Invoke() is { } former)
        {
            handshake.ServerCertificateContext = null;
            handshake.ServerCertificateSelectionCallback = (_, name) =>
                (name == NameOf(former) ? former : certificates).Current.Options.Certificate;
        }
    }

    private string? RefuseSilo(X509Certificate2 shown, X509Chain? chain) =>
        certificates.Current.Trust.Refuse(shown, chain);

    private TlsOptions Options(Func<X509Certificate2, X509Chain?, string?> refuse) => new()
    {
        LocalCertificate = certificates.Current.Options.Certificate,
        RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
        ClientCertificateMode = RemoteCertificateMode.RequireCertificate,
        // Orleans logs the exception, and so the reason.
        RemoteCertificateValidation = (shown, chain, _) =>
            refuse(shown, chain) is { } reason ? throw new AuthenticationException(reason) : true,
        OnAuthenticateAsServer = (_, accepting) =>
            ChooseCertificate((SslServerAuthenticationOptions)accepting.SslServerAuthenticationOptions),
        OnAuthenticateAsClient = (_, dialling) =>
        {
            dialling.TargetHost = Former is null ? serverName : NameOf(certificates);
            certificates.Current.Apply((SslClientAuthenticationOptions)dialling.SslClientAuthenticationOptions);
        },
    };
}
