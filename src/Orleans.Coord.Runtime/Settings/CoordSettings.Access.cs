namespace Orleans.Coord.Runtime;

// How clients prove who they are.
internal sealed partial record CoordSettings
{
    [Setting(
        "The super users of the scheme `digest`, each as `user:base64(hash(user:password))`, separated by commas",
        ZooKeeper = "DigestAuthenticationProvider.superDigest")]
    public string? SuperDigest { get; init; }

    [Setting(
        "The hash of the scheme `digest`: `SHA1`, `SHA-256`, `SHA-384`, `SHA-512`, `SHA3-256`, `SHA3-384` or "
        + "`SHA3-512`. Access control lists match only logins with their own hash. While you replace them, name both, "
        + "`SHA-256,SHA1`. Must be the same on all members",
        ZooKeeper = "DigestAuthenticationProvider.digestAlg")]
    public string DigestAlgorithm { get; init; } = "SHA1";

    [Setting(
        "`exists` needs the permission to read the znode, as from ZooKeeper 3.9.2 on. With false, anybody gets the "
        + "stat of any znode, as in older versions")]
    public bool ExistsNeedsRead { get; init; } = true;

    [Setting(
        "Users to whom the root's access control list gives all permissions by name are administrators, like the "
        + "super user. Protect the root first: whoever may change its list can add a name")]
    public bool RootAdmins { get; init; }

    /// <summary>TLS for clients.</summary>
    public ClientTlsSettings ClientTls { get; init; } = new();

    /// <summary>SASL DIGEST-MD5.</summary>
    public SaslSettings Sasl { get; init; } = new();

    /// <summary>SASL GSSAPI.</summary>
    public KerberosSettings Kerberos { get; init; } = new();

    [Setting(
        "Where clients without a login may come from, besides this machine: networks such as `10.0.0.0/8,fd00::/8`, "
        + "`any` or `none`. A silo whose port is open to a network needs this, `RequireAuth`, or clients' "
        + "certificates with `ClientTls:Only`. A `digest` is a login only if it is a super user's. Short form: "
        + "`--allow`")]
    public string AllowAnonymous { get; init; } = "";

    [Setting(
        "All clients of the ports must authenticate with one of these schemes before they are served, `sasl,x509`. "
        + "With `digest`, any password passes",
        ZooKeeper = "enforce.auth.schemes")]
    public string RequireAuth { get; init; } = "";

    [Setting(
        "Your own authentication providers, `path/of/library.dll:Full.Type.Name`, separated by commas. Must be the "
        + "same on all members",
        ZooKeeper = "authProvider.N")]
    public string AuthProviders { get; init; } = "";

    private void ValidateAccess()
    {
        Require(
            SuperUsers.OfDigest(this).All(static id => id.Contains(':', StringComparison.Ordinal)),
            nameof(SuperDigest), "(hidden)", "user:base64(sha1(user:password)), as for ZooKeeper's superDigest");
        _ = AnonymousClients.NetworksOf(this);
        _ = Authentication.DigestAlgorithmsOf(this);
        _ = new PrincipalRules(Kerberos, Kerberos.Realm);
        string[] attributes = ["CN", "OU", "O", "L", "ST", "C", "DC", "UID", "STREET"];
        Require(
            InputList.Split(ClientTls.Identity).All(
                name => attributes.Contains(name, StringComparer.OrdinalIgnoreCase)),
            "ClientTls:Identity", ClientTls.Identity, $"empty, or some of {string.Join(", ", attributes)}");
        Require(
            ClientTls.Certificate.Length > 0 == (ClientTls.IsOn || AdminTls),
            "ClientTls:Certificate", ClientTls.Certificate,
            "the file of the server's certificate if ClientTls:Port, ClientTls:OnClientPort, ClientTls:Only or "
            + "AdminTls is set, and else empty");
        Require(
            Kerberos.IsOn || SuperUsers.OfSasl(this).All(Sasl.Users.ContainsKey),
            "Sasl:SuperUser", Sasl.SuperUser, "names of users in Sasl:Users, unless Kerberos:Keytab is set");
        foreach ((string user, string password) in Sasl.Users)
        {
            Require(password.Length > 0, $"Sasl:Users:{user}", "", "a password that is not empty");
        }
    }
}

/// <summary>The settings of section <c>Coord:ClientTls</c>: TLS for clients.</summary>
internal sealed record ClientTlsSettings
{
    [Setting("A separate port for TLS clients. 0 means none", Min = 0, Max = 65535, ZooKeeper = "secureClientPort")]
    public int Port { get; init; }

    [Setting("`ClientPort` also accepts TLS clients", ZooKeeper = "client.portUnification")]
    public bool OnClientPort { get; init; }

    [Setting("`ClientPort` accepts only TLS clients")]
    public bool Only { get; init; }

    internal bool IsOn => Port > 0 || OnClientPort || Only;

    [Setting(
        "The file with the server's certificate and its chain: PEM, .p12 or .pfx. The silo reads it again when it "
        + "changes",
        ZooKeeper = "ssl.keyStore.location")]
    public string Certificate { get; init; } = "";

    [Setting("The PEM file with the private key. By default it is in the certificate's file")]
    public string Key { get; init; } = "";

    [Setting("The password of the private key", ZooKeeper = "ssl.keyStore.password")]
    public string Password { get; init; } = "";

    [Setting(
        "The PEM file with the authorities whose client certificates are trusted",
        ZooKeeper = "ssl.trustStore.location")]
    public string Authorities { get; init; } = "";

    [Setting(
        "Whether clients must show a certificate (`need`), may show one (`want`), or are not asked (`none`). Its "
        + "subject is the client's identity in the scheme `x509`",
        OneOf = ["none", "want", "need"], ZooKeeper = "ssl.clientAuth")]
    public string ClientAuth { get; init; } = "need";

    [Setting(
        "The silo checks client certificates with the CRL or OCSP address that they contain. It refuses a certificate "
        + "that was revoked or cannot be checked",
        ZooKeeper = "ssl.crl")]
    public bool CheckRevocation { get; init; }

    [Setting(
        "Attributes of a certificate's subject that name its owner, `CN` or `CN,O`. The owner of `CN=app,OU=7,O=corp` "
        + "is then `x509:CN=app` too. A certificate that lacks one of them has only its whole subject")]
    public string Identity { get; init; } = "";

    [Setting(
        "The `x509` identities that are super users, separated by semicolons",
        ZooKeeper = "X509AuthenticationProvider.superUser")]
    public string SuperUser { get; init; } = "";
}

/// <summary>The settings of section <c>Coord:Sasl</c>: SASL DIGEST-MD5.</summary>
internal sealed record SaslSettings
{
    [Setting("The password of the SASL DIGEST-MD5 user NAME")]
    public Dictionary<string, string> Users { get; } = [];

    [Setting(
        "The `sasl` identities that are super users, of DIGEST-MD5 or Kerberos, separated by commas",
        ZooKeeper = "superUser")]
    public string SuperUser { get; init; } = "";
}

/// <summary>The settings of section <c>Coord:Kerberos</c>: SASL GSSAPI.</summary>
internal sealed record KerberosSettings
{
    [Setting(
        "The keytab with this silo's keys, usually of `zookeeper/HOST`. Tickets for any principal in it are accepted. "
        + "Each login reads it again. By default Kerberos is off")]
    public string Keytab { get; init; } = "";

    internal bool IsOn => Keytab.Length > 0;

    [Setting("The realm whose principals the rule `DEFAULT` shortens. By default that of the keytab's first key")]
    public string Realm { get; init; } = "";

    [Setting(
        "Rules that make a principal's short name, `RULE:[2:$1@$0](.*@OTHER.ORG)s/@.*// DEFAULT`. A principal that no "
        + "rule matches keeps its whole name",
        ZooKeeper = "security.auth_to_local")]
    public string AuthToLocal { get; init; } = "DEFAULT";

    [Setting("The identity lacks the principal's `/HOST`", ZooKeeper = "kerberos.removeHostFromPrincipal")]
    public bool RemoveHost { get; init; }

    [Setting("The identity lacks the principal's `@REALM`", ZooKeeper = "kerberos.removeRealmFromPrincipal")]
    public bool RemoveRealm { get; init; }
}
