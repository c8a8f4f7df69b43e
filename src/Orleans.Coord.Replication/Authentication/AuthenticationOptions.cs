namespace Orleans.Coord.Replication;

/// <summary>How clients show who they are.</summary>
public sealed record AuthenticationOptions
{
    /// <summary>The super user's digest identity, or null for none.</summary>
    public string? SuperDigest { get; init; }

    /// <summary>Whether users to whom the root's list gives all rights by name are administrators, too.</summary>
    public bool RootAdmins { get; init; }

    /// <summary>Passwords of the SASL users by name. Without any user, SASL is off.</summary>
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
