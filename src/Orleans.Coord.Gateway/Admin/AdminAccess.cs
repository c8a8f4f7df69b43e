using System.Net;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Gateway;

/// <summary>What a route asks of its callers, as its metadata. A route without one gets <see cref="Read"/>.</summary>
/// <param name="Name">The command's name in refusals and in the audit log.</param>
internal sealed record AdminPolicy(string Name)
{
    /// <summary>Anybody, with any host name. A probe learns nothing but the state.</summary>
    public static AdminPolicy Probe { get; } = new("") { IsForAnySite = true };

    /// <summary>Anybody. The dashboard's page has a login of its own, and shows nothing without one.</summary>
    public static AdminPolicy Page { get; } = new("");

    /// <summary>Anybody, or with <c>AdminLogin</c> who has at least the token for reading.</summary>
    public static AdminPolicy Metrics { get; } = new("") { IsBehindAdminLogin = true, IsOpenToNetwork = true };

    /// <summary>Who has at least the token for reading. Without <c>AdminLogin</c>, the loopback too.</summary>
    public static AdminPolicy Read { get; } = new("") { IsBehindAdminLogin = true };

    /// <summary>Administrators. The dashboard mostly reads, and its changes are audited in their sessions.</summary>
    public static AdminPolicy Dashboard { get; } = new("dashboard") { NeedsAdministrator = true };

    /// <summary>Whether any host name and any page may ask.</summary>
    public bool IsForAnySite { get; private init; }

    /// <summary>Whether <c>AdminLogin</c> applies.</summary>
    public bool IsBehindAdminLogin { get; private init; }

    /// <summary>Whether other machines need no login unless <c>AdminLogin</c> is set.</summary>
    public bool IsOpenToNetwork { get; private init; }

    /// <summary>Whether the caller must be an administrator.</summary>
    public bool NeedsAdministrator { get; private init; }

    /// <summary>Whether each attempt goes to the audit log. Otherwise only failed logins do.</summary>
    public bool IsAudited { get; private init; }

    /// <summary>Administrators, for a command that changes something or gives away the tree.</summary>
    public static AdminPolicy Change(string command) =>
        new(command) { IsBehindAdminLogin = true, NeedsAdministrator = true, IsAudited = true };
}

/// <summary>
/// Decides which callers the admin server answers. It refuses web pages of other sites, whatever host name they use. A
/// caller that wants to change anything must log in with the header <c>Authorization: SCHEME CREDENTIALS</c>.
/// </summary>
/// <param name="authority">Checks permissions. Without it, everyone is refused.</param>
/// <param name="hosts">
/// Host names that callers may use, besides IP addresses and this machine's own name; * for any.
/// </param>
/// <param name="asksLogin">Whether callers on the loopback, and those of the metrics, must log in too.</param>
internal sealed class AdminAccess(IAdminAuthority? authority, IReadOnlyList<string> hosts, bool asksLogin)
{
    private readonly HashSet<string> _hosts =
        new([.. hosts, "localhost", Dns.GetHostName()], StringComparer.OrdinalIgnoreCase);

    /// <summary>The middleware: refuses a request that does not meet its route's policy, and says why.</summary>
    public async Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        AdminPolicy policy = context.GetEndpoint()?.Metadata.GetMetadata<AdminPolicy>() ?? AdminPolicy.Read;
        (int Status, string Error)? refusal = !policy.IsForAnySite && WhyForeign(context.Request) is { } why
            ? (StatusCodes.Status403Forbidden, why)
            : await CheckLoginAsync(context, policy);
        await (refusal is var (status, error)
            ? context.WriteErrorAsync(context.Request.RouteValues["name"] as string ?? policy.Name, status, error)
            : next(context));
    }

    // Why a request is refused whoever sends it; null if it is not.
    private string? WhyForeign(HttpRequest request)
    {
        // As it was sent, because request.Host throws if it cannot decode an international name.
        var named = new HostString(request.Headers.Host.ToString());
        string host = named.Host.Trim('[', ']').TrimEnd('.');
        bool isKnown = host.Length == 0 || IPAddress.TryParse(host, out _) || _hosts.Contains(host)
            || _hosts.Contains("*");
        if (!isKnown)
        {
            return $"The host name {host} is not allowed here. Add it to Coord:AdminHosts";
        }

        return PageOrigin.IsOwn(
            $"{request.Scheme}://{named.Value}", request.Headers.Origin.ToString(),
            request.Headers["Sec-Fetch-Site"].ToString())
                ? null : "Requests from pages of other sites are refused";
    }

    private async Task<(int Status, string Error)?> CheckLoginAsync(HttpContext context, AdminPolicy policy)
    {
        bool isLocal = Loopback.IsThisMachine(context.Connection.RemoteIpAddress);
        bool needsReader = policy.IsBehindAdminLogin && (asksLogin || !(isLocal || policy.IsOpenToNetwork));
        if (!needsReader && !policy.NeedsAdministrator)
        {
            return null;
        }

        AdminRight? right = await RightOfAsync(context);
        bool isKnown = right is AdminRight.Granted or AdminRight.ReadOnly;
        // A change that lacks a login is refused further down, after the audit log has recorded it.
        if (needsReader && !isKnown && (asksLogin || !policy.IsAudited))
        {
            NoteFailedLogin(context);

            // This makes a browser ask for a name and a password. Any name works, with a token as the password.
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"Orleans.Coord\"";
            return (
                StatusCodes.Status401Unauthorized,
                "This admin server requires a login. Send the token in the silo's file admin-token.read or "
                + "admin-token (Coord:AdminTokenFile) as Authorization: Bearer TOKEN");
        }

        if (policy.IsAudited)
        {
            authority?.Judged(
                context.Connection.RemoteIpAddress ?? IPAddress.None, policy.Name, right == AdminRight.Granted);
        }
        else if (!isKnown)
        {
            NoteFailedLogin(context);
        }

        return right switch
        {
            AdminRight.Granted => null,
            AdminRight.ReadOnly when !policy.NeedsAdministrator => null,
            null => (StatusCodes.Status401Unauthorized, "Auth info is missing for the command"),
            AdminRight.NotAuthenticated => (StatusCodes.Status401Unauthorized, "Not authenticated"),
            _ => (
                StatusCodes.Status403Forbidden,
                "Not authorized. Use the token of Coord:AdminTokenFile, or log in as the super user. Users with all "
                + "permissions on the root count only with Coord:RootAdmins, and only while this silo serves"),
        };
    }

    // A browser's first request has no credentials, so it does not count.
    private void NoteFailedLogin(HttpContext context)
    {
        if (context.Request.Headers.Authorization.Count > 0)
        {
            authority?.Judged(context.Connection.RemoteIpAddress ?? IPAddress.None, "login", isGranted: false);
        }
    }

    private async Task<AdminRight?> RightOfAsync(HttpContext context)
    {
        string header = context.Request.Headers.Authorization.ToString();
        if (header.Length == 0)
        {
            return null;
        }

        string[] words = header.Split(' ', 2);
        IPAddress caller = context.Connection.RemoteIpAddress ?? IPAddress.None;
        return authority is null ? AdminRight.NotAuthorized : await authority.RightOfAsync(
            caller, words[0], words.Length > 1 ? words[1] : "", context.RequestAborted);
    }
}
