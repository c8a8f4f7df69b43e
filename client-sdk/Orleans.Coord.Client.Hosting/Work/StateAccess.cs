namespace Orleans.Coord.Client.Hosting;

/// <summary>Keeps other clients of a shared tree away from an application's states.</summary>
internal static class StateAccess
{
    private static readonly Acl[] OwnersOnly = [new(Permissions.All, "auth", "")];

    /// <summary>
    /// Who may use the states that a host stores: those that the user has named, or else the host's login, if it has
    /// one.
    /// </summary>
    /// <exception cref="InvalidOperationException">The only login is a certificate. The user must choose.</exception>
    public static IReadOnlyList<Acl> AclOfStates(this CoordClientOptions options)
    {
        if (options.HasOwnAcl)
        {
            return options.DefaultAcl;
        }

        if (options.Auth.Any(static auth => auth.Scheme is not ("ip" or "x509")))
        {
            return OwnersOnly;
        }

        // Hosts often have a certificate each. None of them could then take over another one's work.
        return options.Tls is { ClientCertificateContext: not null } or { ClientCertificates.Count: > 0 }
            or { LocalCertificateSelectionCallback: not null }
            ? throw new InvalidOperationException(
                "This host logs in by a certificate, and must be told which hosts share its states and reminders. Set "
                + "DefaultAcl in the client's options or in its section of the configuration: to auth::cdrwa if all "
                + "hosts have the same subject, or else to a list such as x509:CN=silo-1:cdrwa,x509:CN=silo-2:cdrwa. "
                + "With world:anyone:cdrwa, every client of the ensemble can overwrite them.")
            : options.DefaultAcl;
    }

    /// <summary>Creates a provider's folder. Others share what is above its root, so no login owns that.</summary>
    /// <param name="client">The provider's session.</param>
    /// <param name="root">The first znode that is the provider's own.</param>
    /// <param name="folder">The root, or a path below it.</param>
    /// <param name="acl">From <see cref="AclOfStates"/>; null if that is the client's default.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task EnsureFolderAsync(
        this CoordClient client, string root, string folder, IReadOnlyList<Acl>? acl = null,
        CancellationToken cancellationToken = default)
    {
        acl ??= client.Session.Options.DefaultAcl;
        if (ReferenceEquals(acl, OwnersOnly))
        {
            await client.EnsurePathAsync(root[..root.LastIndexOf('/')], [Acl.Open], cancellationToken)
                .ConfigureAwait(false);
        }
        else if (acl.Any(static entry => entry.Scheme is "auth" or "x509"))
        {
            // The user's list covers the client's root and the service. Other services need room beside that one.
            await client.EnsurePathAsync("/", acl, cancellationToken).ConfigureAwait(false);
            await client.EnsurePathAsync("/orleans", [Acl.Open], cancellationToken).ConfigureAwait(false);
        }

        await client.EnsurePathAsync(folder, acl, cancellationToken).ConfigureAwait(false);
    }
}
