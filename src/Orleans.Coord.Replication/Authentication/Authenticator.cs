using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Finds out who clients are, and refuses those that must show an identity and do not.</summary>
internal sealed class Authenticator
{
    // The scheme of those who hold the members' key. Only the transport can prove it.
    private const string EnsembleScheme = "ensemble";

    /// <summary>
    /// Marks a connection that needs a login because of where it comes from. The silo that has accepted the socket adds
    /// it to the transport's identities, so the mark also reaches a replica to which that silo carries the connection.
    /// </summary>
    public static readonly (string Scheme, string Id) Stranger = ("ip", "stranger");

    private static readonly string[] _builtIn =
        ["world", "auth", "digest", "ip", "sasl", "x509", "super", "provider", EnsembleScheme];

    private readonly AuthenticationOptions _options;
    private readonly ReadOnlyMemory<byte> _secret;
    private readonly string[] _schemes;
    private readonly HashSet<(string Scheme, string? Id)> _superUsers;
    private ulong _nonces;

    /// <exception cref="ArgumentException">A scheme is unknown, or two providers have the same.</exception>
    public Authenticator(AuthenticationOptions options, ReadOnlyMemory<byte> secret)
    {
        _options = options;
        _secret = secret;
        _superUsers = [("digest", options.SuperDigest), ("sasl", options.SaslSuperUser), .. options.SuperUsers];
        _schemes = [.. options.Providers.Select(provider => provider.Scheme)];
        foreach (string scheme in _schemes)
        {
            if (scheme.Length == 0 || _builtIn.Contains(scheme) || _schemes.Count(other => other == scheme) > 1)
            {
                throw new ArgumentException(
                    $"AuthenticationProviders: the scheme '{scheme}' of a provider is empty or already in use.");
            }
        }

        foreach (string scheme in options.RequiredSchemes)
        {
            if (scheme is "world" or "auth" or "super" or "provider" || !_builtIn.Concat(_schemes).Contains(scheme))
            {
                throw new ArgumentException(
                    $"RequireAuth: clients cannot authenticate with '{scheme}'. Use one of digest, ip, sasl, x509"
                    + string.Concat(_schemes.Select(own => ", " + own)) + ".");
            }
        }

        if (options.RequiredSchemes is ["sasl"] && !HasSasl)
        {
            throw new ArgumentException(
                "RequireAuth: it requires sasl, but there is no SASL user. Add one with Sasl:Users:NAME, or set "
                + "Kerberos:Keytab.");
        }
    }

    private bool HasSasl => _options.SaslUsers.Count > 0 || _options.Kerberos is not null;

    /// <summary>The identities that a connection has from the start.</summary>
    public CallerIdentities IdentitiesOf(IClientConnection connection)
    {
        var identities = new CallerIdentities(connection.RemoteEndPoint.Address.ToString(), _schemes);
        foreach ((string scheme, string id) in connection.TransportIdentities.Where(static one => one != Stranger))
        {
            Add(identities, scheme, id);
            if (scheme == "x509" && CertificateNames.Shorten(id, _options.CertificateAttributes) is { } shortened)
            {
                Add(identities, scheme, shortened);
            }
        }

        return identities;
    }

    /// <summary>Why a request is refused because its client has not shown who it is; null if it is not.</summary>
    public string? Refuses(ClientSession session, OpCode op)
    {
        if (op is OpCode.Auth or OpCode.Sasl)
        {
            return null;
        }

        // Any password gives some digest, so only a super user's counts.
        if (session.IsStranger && session.Identities.Schemes.All(static scheme => scheme is "ip" or "digest"))
        {
            return "it has no login, and Coord:AllowAnonymous does not name its network. If it is your client, add "
                + "its network there, or give it a login";
        }

        session.IsStranger = false;
        // A session without a port is the application's own, or an Orleans client's. Orleans has let it in.
        return _options.RequiredSchemes.Count > 0 && session.Connection.RemoteEndPoint.Port != 0
            && !session.Identities.Schemes.Any(_options.RequiredSchemes.Contains)
            && !session.Identities.Schemes.Contains(EnsembleScheme)
                ? "it did not authenticate with a required scheme"
                : null;
    }

    /// <summary>Judges an <c>auth</c> request's body.</summary>
    /// <param name="session">The session that sent it.</param>
    /// <param name="body">The request's body.</param>
    /// <param name="tooMany">Whether the credentials are too long, or the connection has too many identities.</param>
    public CoordErrorCode Authenticate(ClientSession session, ReadOnlySpan<byte> body, out bool tooMany)
    {
        tooMany = false;
        var reader = new JuteReader(body);
        reader.ReadInt();
        ReadOnlySpan<byte> name = reader.ReadString();
        ReadOnlySpan<byte> credentials = reader.ReadBuffer(out bool none);
        if (reader.Failed)
        {
            return CoordErrorCode.MarshallingError;
        }

        if (Math.Max(name.Length, credentials.Length) > CoordLimits.MaxCredentialsBytes)
        {
            tooMany = true;
            return CoordErrorCode.AuthFailed;
        }

        string scheme = Encoding.UTF8.GetString(name);
        bool known = scheme switch
        {
            "digest" => !none && AddDigest(session.Identities, credentials, out tooMany),
            // The address is an identity from the start, and so is a certificate. Asking for it again does no harm.
            "ip" => true,
            "x509" => session.Identities.Schemes.Contains("x509"),
            _ => AddByProvider(session, scheme, credentials, out tooMany),
        };
        return known ? CoordErrorCode.Ok : CoordErrorCode.AuthFailed;
    }

    /// <summary>
    /// The identities of a caller without a session; null if neither a digest nor its address proves them.
    /// </summary>
    public CallerIdentities? Identify(string address, string scheme, string credentials)
    {
        var identities = new CallerIdentities(address, _schemes);
        return scheme switch
        {
            "digest" when credentials.Length > 0 && AddDigest(identities, Encoding.UTF8.GetBytes(credentials), out _) =>
                identities,
            "ip" => identities,
            _ => null,
        };
    }

    /// <summary>
    /// Whether a SASL request must wait, because the host checks its token. Ask until the answer is false, and only
    /// then call <see cref="Sasl"/>.
    /// </summary>
    public bool WaitsForKerberos(ClientSession session, ReadOnlySpan<byte> body)
    {
        if (_options.Kerberos is not { } acceptor || session.Sasl is not null
            || !TryReadToken(body, out ReadOnlySpan<byte> token) || token.Length > CoordLimits.MaxCredentialsBytes)
        {
            return false;
        }

        session.Kerberos ??= KerberosLogin.BeginsWith(token) ? new(acceptor.Begin(session.Connection)) : null;
        return session.Kerberos?.Waits(token) == true;
    }

    /// <summary>Takes one step of a SASL exchange.</summary>
    /// <param name="session">The session that sent it.</param>
    /// <param name="body">The request's body: a token.</param>
    /// <param name="step">The token to answer with, or why the login has failed.</param>
    public CoordErrorCode Sasl(ClientSession session, ReadOnlySpan<byte> body, out SaslStep step)
    {
        if (!TryReadToken(body, out ReadOnlySpan<byte> token))
        {
            step = new();
            return CoordErrorCode.MarshallingError;
        }

        step = NextStep(session, token);
        if (step.User is { } user)
        {
            Add(session.Identities, "sasl", user);
        }

        return step.Failure is null ? CoordErrorCode.Ok
            : _options.RequiredSchemes.Contains("sasl") ? CoordErrorCode.SessionClosedRequireSaslAuth
            : CoordErrorCode.AuthFailed;
    }

    private static bool TryReadToken(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> token)
    {
        var reader = new JuteReader(body);
        token = reader.ReadBuffer(out bool isNull);
        return !reader.Failed && !isNull;
    }

    private SaslStep NextStep(ClientSession session, ReadOnlySpan<byte> token)
    {
        if (session.Sasl is null && _options.Kerberos is null && KerberosLogin.BeginsWith(token))
        {
            return new() { Failure = "it tried Kerberos, but Coord:Kerberos:Keytab is not set here" };
        }

        if (!HasSasl)
        {
            // ZooKeeper answers like this if SASL is not set up. Clients then continue without it.
            return new();
        }

        if (token.Length > CoordLimits.MaxCredentialsBytes)
        {
            return new() { Failure = $"its token is longer than {CoordLimits.MaxCredentialsBytes} bytes" };
        }

        if (session.Kerberos is { } login)
        {
            return login.TakeAnswer();
        }

        if (_options.SaslUsers.Count == 0)
        {
            return new() { Failure = "it did not use Kerberos, and Coord:Sasl:Users has no user for DIGEST-MD5" };
        }

        session.Sasl ??= new DigestMd5Exchange(_options.SaslUsers, NewNonce(session.Id));
        return session.Sasl.Next(token) is { } answer
            ? new() { Token = answer, User = session.Sasl.User }
            : new() { Failure = "its user is not in Coord:Sasl:Users, or its password is wrong" };
    }

    private void Add(CallerIdentities identities, string scheme, string id)
    {
        identities.Add(scheme, id);
        AddIfSuper(identities, scheme, id);
    }

    private void AddIfSuper(CallerIdentities identities, string scheme, string id)
    {
        if (_superUsers.Contains((scheme, id)))
        {
            identities.Add("super", "");
        }
    }

    private bool AddDigest(CallerIdentities identities, ReadOnlySpan<byte> credentials, out bool tooMany)
    {
        tooMany = false;
        foreach (HashAlgorithmName algorithm in _options.DigestAlgorithms)
        {
            string id = CallerIdentities.DigestId(Encoding.UTF8.GetString(credentials), algorithm);
            AddIfSuper(identities, "digest", id);
            tooMany |= !identities.TryAdd("digest", id);
        }

        return !tooMany;
    }

    private bool AddByProvider(
        ClientSession session, string scheme, ReadOnlySpan<byte> credentials, out bool tooMany)
    {
        tooMany = false;
        foreach (IAuthenticationProvider provider in _options.Providers)
        {
            if (provider.Scheme == scheme
                && provider.Authenticate(session.Connection, credentials) is { } ids)
            {
                tooMany = !ids.All(id => session.Identities.TryAdd(scheme, id));
                return !tooMany;
            }
        }

        return false;
    }

    // Nobody can predict a nonce without the secret, and none is used twice.
    private string NewNonce(long sessionId)
    {
        Span<byte> seed = stackalloc byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(seed, sessionId);
        BinaryPrimitives.WriteUInt64BigEndian(seed[sizeof(long)..], ++_nonces);
        return Convert.ToBase64String(HMACSHA256.HashData(_secret.Span, seed));
    }
}
