using System.Text;

namespace Orleans.Coord.Client;

/// <summary>A credential. It adds an identity to the session, and is sent again after every reconnect.</summary>
/// <param name="Scheme">The server's scheme, for instance <c>digest</c>.</param>
/// <param name="Secret">The bytes that the scheme expects. For <c>digest</c> they are <c>user:password</c>.</param>
public sealed record CoordAuth(string Scheme, ReadOnlyMemory<byte> Secret)
{
    /// <summary>A user and password for the scheme <c>digest</c>.</summary>
    /// <param name="user">The user's name, without a colon.</param>
    /// <param name="password">The password in clear text. The server hashes it.</param>
    public static CoordAuth Digest(string user, string password) =>
        new("digest", Encoding.UTF8.GetBytes($"{user}:{password}"));

    /// <summary>
    /// A user and password for SASL (DIGEST-MD5). The password is never sent: each side proves to the other that it
    /// knows it. Use this only in <see cref="CoordClientOptions.Auth"/>, because the login must come first on a
    /// connection.
    /// </summary>
    /// <param name="user">The user's name, without a colon.</param>
    /// <param name="password">The password.</param>
    public static CoordAuth Sasl(string user, string password) =>
        new(SaslLogin.Scheme, Encoding.UTF8.GetBytes($"{user}:{password}"));

    /// <summary>
    /// A Kerberos login (SASL GSSAPI) with the process's own tickets: those of <c>kinit</c>, of the keytab in
    /// <c>KRB5_CLIENT_KTNAME</c>, or of the Windows account. Use this only in <see cref="CoordClientOptions.Auth"/>,
    /// because the login must come first on a connection.
    /// </summary>
    /// <param name="service">
    /// The first part of the servers' principals. The second is each server's host name, as the connection string has
    /// it. If all servers share a principal, give both parts: <c>zookeeper/ensemble.example.com</c>.
    /// </param>
    public static CoordAuth Kerberos(string service = "zookeeper")
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(service);
        return service.Contains('@', StringComparison.Ordinal)
            ? throw new ArgumentException(
                $"Leave the realm out of '{service}'. Kerberos finds it by the host name, in [domain_realm] of "
                + "krb5.conf.", nameof(service))
            : new(SaslLogin.Scheme, Encoding.UTF8.GetBytes(service)) { IsKerberos = true };
    }

    /// <summary>Whether <see cref="Secret"/> names a Kerberos service.</summary>
    internal bool IsKerberos { get; private init; }

    /// <summary>Shows the scheme and hides the secret.</summary>
    public override string ToString() => $"{Scheme}:***";
}
