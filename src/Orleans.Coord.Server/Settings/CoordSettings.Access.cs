namespace Orleans.Coord.Server;

// How clients prove who they are.
internal sealed partial class CoordSettings
{
    [Setting(
        "The super user, as `user:base64(sha1(user:password))`",
        ZooKeeper = "DigestAuthenticationProvider.superDigest")]
    public string? SuperDigest { get; set; }

    [Setting(
        "Users to whom the root's access control list gives all permissions by name are administrators, like the "
        + "super user. Protect the root first: whoever may change its list can add a name")]
    public bool RootAdmins { get; set; }

    /// <summary>TLS for clients.</summary>
    public ClientTlsSettings ClientTls { get; set; } = new();

    /// <summary>SASL DIGEST-MD5.</summary>
    public SaslSettings Sasl { get; set; } = new();

    [Setting(
        "Clients must authenticate with one of these schemes before they are served, `sasl,x509`. With `digest`, any "
        + "password passes",
        ZooKeeper = "enforce.auth.schemes")]
    public string RequireAuth { get; set; } = "";

    [Setting(
        "Your own authentication providers, `path/of/library.dll:Full.Type.Name`, separated by commas. Must be the "
        + "same on all members",
        ZooKeeper = "authProvider.N")]
    public string AuthProviders { get; set; } = "";

    private void ValidateAccess()
    {
        Require(
            string.IsNullOrEmpty(SuperDigest) || SuperDigest.Contains(':', StringComparison.Ordinal),
            nameof(SuperDigest), "(hidden)", "user:base64(sha1(user:password)), as for ZooKeeper's superDigest");
        Require(
            ClientTls.Certificate.Length > 0 == (ClientTls.IsOn || AdminTls),
            "ClientTls:Certificate", ClientTls.Certificate,
            "the file of the server's certificate if ClientTls:Port, ClientTls:OnClientPort, ClientTls:Only or "
            + "AdminTls is set, and else empty");
        Require(
            string.IsNullOrEmpty(Sasl.SuperUser) || Sasl.Users.ContainsKey(Sasl.SuperUser),
            "Sasl:SuperUser", Sasl.SuperUser, "the name of a user in Sasl:Users");
        foreach ((string user, string password) in Sasl.Users)
        {
            Require(password.Length > 0, $"Sasl:Users:{user}", "", "a password that is not empty");
        }
    }
}

/// <summary>The settings of section <c>Coord:ClientTls</c>: TLS for clients.</summary>
internal sealed class ClientTlsSettings
{
    [Setting("A separate port for TLS clients. 0 means none", Min = 0, Max = 65535, ZooKeeper = "secureClientPort")]
    public int Port { get; set; }

    [Setting("`ClientPort` also accepts TLS clients", ZooKeeper = "client.portUnification")]
    public bool OnClientPort { get; set; }

    [Setting("`ClientPort` accepts only TLS clients")]
    public bool Only { get; set; }

    internal bool IsOn => Port > 0 || OnClientPort || Only;

    [Setting(
        "The file with the server's certificate and its chain: PEM, .p12 or .pfx. The silo reads it again when it "
        + "changes",
        ZooKeeper = "ssl.keyStore.location")]
    public string Certificate { get; set; } = "";

    [Setting("The PEM file with the private key. By default it is in the certificate's file")]
    public string Key { get; set; } = "";

    [Setting("The password of the private key", ZooKeeper = "ssl.keyStore.password")]
    public string Password { get; set; } = "";

    [Setting(
        "The PEM file with the authorities whose client certificates are trusted",
        ZooKeeper = "ssl.trustStore.location")]
    public string Authorities { get; set; } = "";

    [Setting(
        "Whether clients must show a certificate (`need`), may show one (`want`), or are not asked (`none`). Its "
        + "subject is the client's identity in the scheme `x509`",
        OneOf = ["none", "want", "need"], ZooKeeper = "ssl.clientAuth")]
    public string ClientAuth { get; set; } = "need";

    [Setting(
        "The silo checks client certificates with the CRL or OCSP address that they contain. It refuses a certificate "
        + "that was revoked or cannot be checked",
        ZooKeeper = "ssl.crl")]
    public bool CheckRevocation { get; set; }

    [Setting(
        "The subject of the certificate that makes its owner the super user",
        ZooKeeper = "X509AuthenticationProvider.superUser")]
    public string SuperUser { get; set; } = "";
}

/// <summary>The settings of section <c>Coord:Sasl</c>: SASL DIGEST-MD5.</summary>
internal sealed class SaslSettings
{
    [Setting("The password of the SASL DIGEST-MD5 user NAME. Without any user, SASL is off")]
    public Dictionary<string, string> Users { get; } = [];

    [Setting("The SASL user who is the super user", ZooKeeper = "superUser")]
    public string SuperUser { get; set; } = "";
}
