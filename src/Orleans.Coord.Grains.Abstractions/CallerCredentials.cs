using System.Text;

namespace Orleans.Coord.Grains;

/// <summary>One credential of a caller. The silo's replica checks it and takes nothing on trust.</summary>
/// <param name="Scheme"><c>digest</c>, or the scheme of one of the silos' authentication providers (setting
/// <c>AuthProviders</c>).</param>
/// <param name="Secret">What the scheme asks for: <c>user:password</c>, a token, a signed name. At most 4 KiB.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.CallerCredential")]
public sealed record CallerCredential([property: Id(0)] string Scheme, [property: Id(1)] byte[] Secret)
{
    /// <summary>A user and a password, as ZooKeeper's digest scheme takes them.</summary>
    public static CallerCredential Digest(string user, string password) =>
        new("digest", Encoding.UTF8.GetBytes($"{user}:{password}"));

    /// <summary>Shows the scheme and hides the secret.</summary>
    public override string ToString() => $"{Scheme}:***";
}

/// <summary>
/// The credentials for calls to <see cref="IZnodeGrain"/>, <see cref="IZnodeBatchGrain"/> and
/// <see cref="ZnodeWatch.WatchAsync"/>. They travel in Orleans' request context: with all grain calls of this
/// asynchronous flow, and with the calls that those grains make. A caller without credentials is <c>world:anyone</c>.
/// </summary>
/// <remarks>
/// If a credential is refused, every call fails with <see cref="CoordErrorCode.AuthFailed"/>. The caller is never
/// served as an anonymous one instead. Sessions (<c>NewCoordClient</c>) have credentials of their own, in their
/// client's options.
/// </remarks>
public static class CallerCredentials
{
    /// <summary>The key in the request context. Its value is an array of <see cref="CallerCredential"/>.</summary>
    public const string ContextKey = "coord.credentials";

    /// <summary>The key of the request context that has the secret of an <see cref="ISessionGrain"/>.</summary>
    public const string SecretKey = "coord.secret";

    /// <summary>The maximum number of credentials in one call.</summary>
    public const int MaxCount = 8;

    /// <summary>Sets the credentials for later calls in this flow.</summary>
    /// <param name="credentials">At most <see cref="MaxCount"/>. The caller has the identities of all of them.</param>
    public static void Set(params CallerCredential[] credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(credentials.Length, MaxCount);
        RequestContext.Set(ContextKey, credentials);
    }

    /// <summary>Makes later calls in this flow anonymous again.</summary>
    public static void Clear() => RequestContext.Remove(ContextKey);
}
