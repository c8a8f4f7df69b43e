using System.Security.Cryptography;

namespace Orleans.Coord.Replication;

/// <summary>How clients show who they are.</summary>
public sealed record AuthenticationOptions
{
    /// <summary>The super user's digest identity, or null for none.</summary>
    public string? SuperDigest { get; init; }

    /// <summary>Further identities that may do anything, of the schemes digest, sasl and x509.</summary>
    public IReadOnlyList<(string Scheme, string Id)> SuperUsers { get; init; } = [];

    /// <summary>A digest login gives one identity for each of these hashes (ZooKeeper's <c>digestAlg</c>).</summary>
    public IReadOnlyList<HashAlgorithmName> DigestAlgorithms { get; init; } = [HashAlgorithmName.SHA1];

    /// <summary>
    /// A certificate gives a second identity: its subject with only these attributes, such as <c>CN</c>. Empty for
    /// none.
    /// </summary>
    public IReadOnlyList<string> CertificateAttributes { get; init; } = [];

    /// <summary>Whether <c>exists</c> needs the right to read the znode.</summary>
    public bool ExistsNeedsRead { get; init; } = true;

    /// <summary>Checks Kerberos logins; null if they are refused.</summary>
    public IKerberosAcceptor? Kerberos { get; init; }

    /// <summary>Whether users to whom the root's list gives all rights by name are administrators, too.</summary>
    public bool RootAdmins { get; init; }

    /// <summary>Passwords of the users of SASL DIGEST-MD5, by name.</summary>
    public IReadOnlyDictionary<string, string> SaslUsers { get; init; } = new Dictionary<string, string>();

    /// <summary>The SASL user who may do anything, or null for none.</summary>
    public string? SaslSuperUser { get; init; }

    /// <summary>Providers of further schemes.</summary>
    public IReadOnlyList<IAuthenticationProvider> Providers { get; init; } = [];

    /// <summary>
    /// A connection must prove an identity of one of these schemes before anything else is served. Empty for no such
    /// rule (ZooKeeper's <c>enforce.auth.schemes</c>).
    /// </summary>
    public IReadOnlyList<string> RequiredSchemes { get; init; } = [];
}
