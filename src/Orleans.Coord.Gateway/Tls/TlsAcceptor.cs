using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Threading.RateLimiting;

namespace Orleans.Coord.Gateway;

/// <summary>Shakes hands with TLS clients, and with the holders of the ensemble's key.</summary>
/// <param name="options">The certificates for clients; null if only key holders speak TLS.</param>
/// <param name="complain">Learns why changed certificates cannot be used.</param>
/// <param name="key">See <see cref="EnsembleLogin"/>; null if there is no key.</param>
internal sealed class TlsAcceptor(ClientTlsOptions? options, Action<string> complain, EnsembleCertificate? key = null)
{
    // The first byte of TLS's hello. As the first byte of a frame's length it would mean hundreds of megabytes.
    private const byte HelloByte = 0x16;

    // Each acceptor has its own, so that a flood of clients does not delay the admin port's probes.
    private readonly ConcurrencyLimiter _turns =
        TransportStream.NewTurns(Math.Max(1, Environment.ProcessorCount / 2));

    private readonly TlsMaterial? _material = options is null ? null : new(options, complain);

    /// <summary>Whether the plain port accepts TLS too.</summary>
    public bool OnPlainPort => options is { OnPlainPort: true };

    /// <summary>Whether key holders speak TLS, even to a port at which other clients do not.</summary>
    public bool HasKey => key is not null;

    /// <summary>The acceptor for the ports of clients; null if nobody speaks TLS there.</summary>
    public static TlsAcceptor? Of(GatewayOptions options, Action<string> complain) =>
        options is { Tls: null, Key: null } ? null : new(options.Tls, complain, options.Key);

    /// <summary>What a client's first bytes are.</summary>
    public static FirstByte Classify(ReadOnlySpan<byte> first) =>
        first.IsEmpty ? FirstByte.None : first[0] == HelloByte ? FirstByte.Hello : FirstByte.Other;

    /// <summary>Does the handshake.</summary>
    /// <param name="input">The client's bytes.</param>
    /// <param name="connection">Its connection.</param>
    /// <param name="onlyKeyHolders">Whether this port has no TLS for other clients.</param>
    /// <param name="deadline">Ends the handshake.</param>
    /// <exception cref="NoTlsException">It has none, and the client has not asked for the key's.</exception>
    /// <exception cref="AuthenticationException">The client is not trusted, or speaks something else.</exception>
    /// <exception cref="IOException">The client hung up.</exception>
    /// <exception cref="OperationCanceledException">The client took too long.</exception>
    public async Task<TlsWire> AcceptAsync(
        Stream input, NetworkStream connection, bool onlyKeyHolders, CancellationToken deadline)
    {
        var transport = new TransportStream(input, connection, _turns);
        SslStream stream = transport.Secure();
        string? refusal = null;
        X509ChainPolicy? revocation = null;
        bool asksForKey = false;
        TlsWire? wire = null;
        try
        {
            await (key is null
                ? stream.AuthenticateAsServerAsync(ForClients(), deadline)
                : stream.AuthenticateAsServerAsync(
                    (_, hello, _, _) => new((asksForKey = hello.ServerName == EnsembleLogin.ServerName)
                        ? EnsembleLogin.AsServer(key)
                        : ForClients()),
                    state: null, deadline));
            if (revocation is not null && stream.RemoteCertificate is X509Certificate2 certificate)
            {
                await Revocation.CheckAsync(certificate, revocation, transport.EndHandshake, deadline);
            }

            return wire = new TlsWire(
                connection, transport, stream, asksForKey ? EnsembleLogin.Identities : IdentitiesOf(stream));
        }
        catch (AuthenticationException) when (asksForKey)
        {
            throw new AuthenticationException("it asked to log in with the ensemble's key, but has another one");
        }
        catch (AuthenticationException exception) when (refusal is not null)
        {
            throw new AuthenticationException(refusal, exception);
        }
        finally
        {
            transport.EndHandshake();
            if (wire is null)
            {
                // The garbage collector does not see OpenSSL's memory, and would be in no hurry.
                await stream.DisposeAsync();
            }
        }

        SslServerAuthenticationOptions ForClients()
        {
            TlsMaterial.State material = (onlyKeyHolders ? null : _material)?.Current ?? throw new NoTlsException();
            revocation = options!.CheckRevocation ? material.Policy : null;
            return new()
            {
                ServerCertificateContext = material.Certificate,
                ClientCertificateRequired = options.ClientCertificates != ClientCertificates.None,
                // A resumed session lacks the client's intermediate authorities, so its check would fail.
                AllowTlsResume = options.ClientCertificates == ClientCertificates.None,
                CertificateChainPolicy = material.Policy,
                RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                {
                    refusal = Refuse(shown, chain, errors);
                    revocation?.ExtraStore.AddRange(refusal is null ? CopyIssuers(chain) : []);
                    return refusal is null;
                },
            };
        }
    }

    // TLS disposes the chain when the handshake ends.
    private static X509Certificate2[] CopyIssuers(X509Chain? chain) =>
        [.. chain?.ChainElements.Skip(1).Select(static issuer => new X509Certificate2(issuer.Certificate)) ?? []];

    // Why a client is not trusted; null if it is.
    private string? Refuse(X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is null)
        {
            return options!.ClientCertificates != ClientCertificates.Need ? null
                : "it showed no certificate. Give it one, or set ClientTls:ClientAuth to want or none";
        }

        return errors == SslPolicyErrors.None ? null : TlsFailure.NotTrusted(shown, chain);
    }

    private static IReadOnlyList<(string Scheme, string Id)> IdentitiesOf(SslStream stream)
    {
        if (stream.RemoteCertificate is not X509Certificate2 certificate)
        {
            return [];
        }

        return [("x509", DistinguishedName.Format(certificate.SubjectName))];
    }
}

/// <summary>A client has spoken TLS to a port that has none for it.</summary>
internal sealed class NoTlsException() : AuthenticationException("This port has no TLS.");
