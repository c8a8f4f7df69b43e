using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Decides which callers the admin server answers. It refuses web pages of other sites, whatever host name they use. A
/// caller that wants to change anything must log in with the header <c>Authorization: SCHEME CREDENTIALS</c>.
/// </summary>
/// <param name="authority">Checks permissions. Without it, everyone is refused.</param>
/// <param name="hosts">
/// Host names that callers may use, besides IP addresses and this machine's own name; * for any.
/// </param>
/// <param name="asksLogin">Whether callers must log in even to read.</param>
internal sealed class AdminAccess(IAdminAuthority? authority, IReadOnlyList<string> hosts, bool asksLogin)
{
    private readonly HashSet<string> _hosts =
        new([.. hosts, "localhost", Dns.GetHostName()], StringComparer.OrdinalIgnoreCase);

    /// <summary>Why a request is refused whoever sends it; null if it is not.</summary>
    public string? WhyForeign(HttpRequest request)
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

    /// <summary>Refuses a caller that has not logged in, if reading requires a login.</summary>
    /// <returns>Whether the caller was refused.</returns>
    public async Task<bool> RefuseStrangerAsync(HttpContext context, string? command)
    {
        if (!asksLogin || await RightOfAsync(context) is AdminRight.Granted or AdminRight.ReadOnly)
        {
            return false;
        }

        NoteFailedLogin(context);

        // This makes a browser ask for a name and a password. Any name works, with a token as the password.
        context.Response.Headers.WWWAuthenticate = "Basic realm=\"Orleans.Coord\"";
        await AnswerAsync(
            context, command ?? "", StatusCodes.Status401Unauthorized,
            "This admin server requires a login. Send the token of Coord:AdminTokenFile as Authorization: Bearer "
            + "TOKEN");
        return true;
    }

    /// <summary>Refuses a caller that may not change anything, and says why.</summary>
    /// <returns>Whether the caller was refused.</returns>
    public async Task<bool> RefuseAsync(HttpContext context, string command)
    {
        AdminRight? right = await RightOfAsync(context);
        (int status, string error) = right switch
        {
            null => (StatusCodes.Status401Unauthorized, "Auth info is missing for the command"),
            AdminRight.NotAuthenticated => (StatusCodes.Status401Unauthorized, "Not authenticated"),
            AdminRight.NotAuthorized or AdminRight.ReadOnly => (
                StatusCodes.Status403Forbidden,
                "Not authorized. Use the token of Coord:AdminTokenFile, or log in as the super user. Users with all "
                + "permissions on the root count only with Coord:RootAdmins, and only while this silo serves"),
            _ => (0, ""),
        };
        if (!Dashboard.Has(context.Request.Path.Value ?? ""))
        {
            // The dashboard mostly reads, and makes its changes in a session.
            authority?.Judged(context.Connection.RemoteIpAddress ?? IPAddress.None, command, isGranted: status == 0);
        }
        else if (status != 0 && right != AdminRight.ReadOnly)
        {
            NoteFailedLogin(context);
        }

        if (status != 0)
        {
            await AnswerAsync(context, command, status, error);
        }

        return status != 0;
    }

    /// <summary>Answers with a command's name and what went wrong.</summary>
    public static Task AnswerAsync(HttpContext context, string command, int status, string? error)
    {
        context.Response.StatusCode = status;
        return AdminServer.WriteAsync(context, new JsonObject { ["command"] = command, ["error"] = error });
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
