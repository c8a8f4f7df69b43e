using System.CommandLine;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>The servers, credentials, encryption and time limit that a command uses.</summary>
internal sealed record ConnectionSettings
{
    private const string DefaultServers = "localhost:2181";
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _wordTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The servers, at least one.</summary>
    public required IReadOnlyList<ServerAddress> Servers { get; init; }

    /// <summary>Takes the place of the sockets to <see cref="Servers"/>; null without <c>--database</c>.</summary>
    public IDatabaseRoute? Route { get; init; }

    /// <summary>The namespace that the command is about; null for the default tree.</summary>
    public string? Namespace { get; init; }

    /// <summary>Whether sessions and words go to <see cref="Namespace"/>, and not to the default tree.</summary>
    public bool IsInNamespace { get; init; }

    /// <summary>The znode that all paths are below; empty for the root.</summary>
    public string Root { get; init; } = "";

    /// <summary>The identities. Their secrets are never printed.</summary>
    public IReadOnlyList<CoordAuth> Auth { get; init; } = [];

    /// <summary>How to encrypt; null for no encryption.</summary>
    public SslClientAuthenticationOptions? Tls { get; init; }

    /// <summary>Whether the user lets passwords and tokens cross a network without TLS.</summary>
    public bool AllowsPlainText { get; init; }

    /// <summary>The ensemble's key; null for none. Sessions use its TLS instead of <see cref="Tls"/>.</summary>
    public EnsembleCertificate? Key { get; init; }

    /// <summary>How long to wait for a connection and for each answer.</summary>
    public TimeSpan Timeout { get; init; } = _defaultTimeout;

    /// <summary>
    /// How long to wait for the answer to a four-letter word. A server needs no quorum for it, so a healthy one answers
    /// at once.
    /// </summary>
    public TimeSpan WordTimeout { get; init; } = _wordTimeout;

    /// <summary>The servers, as the connection string names them.</summary>
    public string ServerNames => string.Join(',', Servers);

    /// <summary>Reads the options, and the environment for options that were not given.</summary>
    /// <exception cref="CliException">A value cannot be used.</exception>
    public static ConnectionSettings From(ParseResult parsed, Func<string, string?> environment)
    {
        string text = parsed.GetValue(GlobalOptions.Servers) ?? environment("COORD_SERVERS") ?? DefaultServers;
        (IReadOnlyList<ServerAddress> servers, string root) = ServerAddress.ParseList(text);
        string[] credentials = parsed.GetValue(GlobalOptions.Auth) ?? [];
        if (credentials.Length == 0 && environment("COORD_AUTH") is { Length: > 0 } fromEnvironment)
        {
            credentials = [fromEnvironment];
        }

        TimeSpan? timeout = parsed.GetValue(GlobalOptions.Timeout) is { } time
            ? GlobalOptions.ParseTime(time, "--timeout")
            : null;
        string? certificate = parsed.GetValue(GlobalOptions.Certificate) ?? environment("COORD_CERT");
        string? key = parsed.GetValue(GlobalOptions.Key) ?? environment("COORD_KEY");
        EnsembleCertificate? ensembleKey = key is null ? null : ReadEnsembleKey(key, isRequired: certificate is null);
        return new()
        {
            Servers = servers,
            Root = root,
            Auth = [.. credentials.Select(ParseAuth)],
            Key = ensembleKey,
            AllowsPlainText = TlsChoice(parsed, environment) == false,
            Tls = ReadTls(
                TlsChoice(parsed, environment) == true,
                parsed.GetValue(GlobalOptions.Ca) ?? environment("COORD_CA"),
                certificate,
                ensembleKey is null ? key : null),
            Timeout = timeout ?? _defaultTimeout,
            WordTimeout = timeout ?? _wordTimeout,
        };
    }

    /// <summary>What the user has said about TLS; null for nothing.</summary>
    /// <exception cref="CliException">The variable is neither true nor false.</exception>
    public static bool? TlsChoice(ParseResult parsed, Func<string, string?> environment) =>
        parsed.GetResult(GlobalOptions.Tls) is { Implicit: false } ? parsed.GetValue(GlobalOptions.Tls)
        : environment("COORD_TLS") is not { Length: > 0 } text ? null
        : bool.TryParse(text, out bool isOn) ? isOn
        : throw CliException.Usage($"COORD_TLS is '{text}'; it must be true or false.");

    /// <summary>The same settings for other servers.</summary>
    public ConnectionSettings With(string servers)
    {
        (IReadOnlyList<ServerAddress> parsed, string root) = ServerAddress.ParseList(servers);
        return OfCluster() with { Servers = parsed, Root = root, Route = null };
    }

    /// <summary>The same settings for a route through a database. That has no TLS but the database's own.</summary>
    public ConnectionSettings Through(IDatabaseRoute route) => this with
    {
        Servers = [new(route.Owner.Address.ToString(), route.Owner.Port)],
        Root = "",
        Route = route,
        Tls = null,
        Key = null,
    };

    /// <summary>Connects to one of the servers.</summary>
    public Task<Socket> ConnectAsync(ServerAddress server, CancellationToken cancellation) =>
        Route?.ConnectAsync(cancellation) ?? Dialling.ConnectAsync(server.Host, server.Port, cancellation);

    /// <summary>The settings for the whole default tree of the same silos, which has the catalog.</summary>
    public ConnectionSettings OfCluster() => this with { Root = "", Namespace = null, IsInNamespace = false };

    /// <summary>Converts the settings for the client library.</summary>
    public CoordClientOptions ToClientOptions()
    {
        var options = new CoordClientOptions
        {
            ConnectionString = ServerNames + Root,
            Namespace = IsInNamespace ? Namespace : null,
            ConnectTimeout = Timeout < TimeSpan.FromSeconds(4) ? Timeout / 2 : TimeSpan.FromSeconds(2),
            Tls = Key is null ? Tls : EnsembleLogin.AsClient(Key),
            AllowPlainPassword = AllowsPlainText,
            // An operator wants to read the tree even without a quorum.
            AllowReadOnly = true,
        };
        if (Route is { } route)
        {
            // The owner looks for new connections once a second.
            options.ConnectTimeout = Timeout / 2;
            options.ConnectCallback = cancellation => new(route.ConnectAsync(cancellation));
        }

        foreach (CoordAuth auth in Auth)
        {
            options.Auth.Add(auth);
        }

        return !options.ExposesPassword(Auth, ServerList.Parse(ServerNames, shuffle: false))
            ? options
            : throw CliException.Usage(
                $"The password would go to {ServerNames} in plain text. Use TLS, with --tls, --ca or --key. If nobody "
                + "else can read that network, pass --tls=false, or set COORD_TLS=false.");
    }

    /// <summary>
    /// Reads <c>SCHEME:CREDENTIALS</c>. <c>USER:PASSWORD</c> alone means <c>digest</c>, as for `coord member`.
    /// </summary>
    /// <exception cref="CliException">It cannot be read. The message does not repeat any of it.</exception>
    public static CoordAuth ParseAuth(string text)
    {
        string[] parts = text.Split(':', 2);
        // This form has no colon, so it cannot be a user's name and password.
        if (parts.Length == 1 && text.Split('=', 2) is ["kerberos", .. var service])
        {
            return service is [] ? CoordAuth.Kerberos()
                : string.IsNullOrWhiteSpace(service[0]) || service[0].Contains('@', StringComparison.Ordinal)
                    ? throw CliException.Usage("Write --auth kerberos=SERVICE[/HOST], without a realm.")
                : CoordAuth.Kerberos(service[0]);
        }

        if (parts.Length != 2 || parts[0].Length == 0 || parts[1].Length == 0)
        {
            throw CliException.Usage(
                "--auth (or COORD_AUTH) cannot be read. Write SCHEME:CREDENTIALS, for instance digest:USER:PASSWORD.");
        }

        bool isShort = parts[0] == "super" || !parts[1].Contains(':', StringComparison.Ordinal);
        return isShort && parts[0] is not "digest"
            ? new("digest", Encoding.UTF8.GetBytes(text))
            : new(parts[0], Encoding.UTF8.GetBytes(parts[1]));
    }

    // --key names the ensemble's key or a certificate's. The content tells which.
    private static EnsembleCertificate? ReadEnsembleKey(string file, bool isRequired)
    {
        try
        {
            return EnsembleCertificate.FromText(File.ReadAllText(file));
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return isRequired
                ? throw CliException.Usage(
                    $"--key {file} is not an ensemble's key: {e.Message} For a certificate's key, --key needs --cert.")
                : null;
        }
    }

    private static SslClientAuthenticationOptions? ReadTls(bool asked, string? ca, string? certificate, string? key)
    {
        if (!asked && ca is null && certificate is null)
        {
            return null;
        }

        var options = new SslClientAuthenticationOptions();
        if (ca is not null)
        {
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            Read(ca, "--ca", () => policy.CustomTrustStore.ImportFromPemFile(ca));
            if (policy.CustomTrustStore.Count == 0)
            {
                throw CliException.Usage($"--ca {ca} contains no certificate. It must be a PEM file with certificate "
                    + "authorities.");
            }

            options.CertificateChainPolicy = policy;
        }

        if (certificate is not null)
        {
            if (key is null && File.Exists(certificate)
                && !File.ReadAllText(certificate).Contains("PRIVATE KEY", StringComparison.Ordinal))
            {
                throw CliException.Usage(
                    $"--cert {certificate} has no private key in it. Pass the key's file with --key FILE.");
            }

            Read(certificate, "--cert", () => options.ClientCertificates =
                [CertificateFiles.ReadIdentity(certificate, key).Certificate]);
        }

        return options;
    }

    private static void Read(string file, string option, Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"{option} {file} cannot be used: {e.Message}");
        }
    }
}
