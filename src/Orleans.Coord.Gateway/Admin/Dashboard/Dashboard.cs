using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The dashboard at <c>/dashboard</c>: a page of plain modules, and its figures in JSON below <c>/dashboard/api</c>,
/// which require the admin token. It reads and changes the tree with the caller's identities. A caller can add one with
/// the header <c>Coord-Identity: digest BASE64</c>. It does nothing until a page asks.
/// </summary>
internal sealed class Dashboard(
    AdminAccess access, AdminAnswers answers, IServerReport? report, ITreeReader tree, TreeWriter writer,
    GatewayCounters counters, ConnectionTable connections, SharedIntake intake)
{
    private const string Root = "/dashboard";
    private const string Api = Root + "/api/";
    private const string IdentityHeader = "Coord-Identity";

    /// <summary>Whether a path belongs to the dashboard.</summary>
    public static bool Has(string path) => path == Root || path.StartsWith(Root + "/", StringComparison.Ordinal);

    /// <summary>Answers a GET.</summary>
    public Task AnswerAsync(HttpContext context, string path)
    {
        IHeaderDictionary headers = context.Response.Headers;
        foreach ((string name, string value) in DashboardFiles.Headers)
        {
            headers[name] = value;
        }

        if (path.StartsWith(Api, StringComparison.Ordinal))
        {
            headers.CacheControl = "no-store";
            return AnswerApiAsync(context, path[Api.Length..]);
        }

        headers.CacheControl = "no-cache";
        if (context.Request.Path.Value == Root)
        {
            // The page names its parts relative to the folder, so it also works behind a proxy.
            context.Response.Redirect("dashboard/");
            return Task.CompletedTask;
        }

        return SendAsync(context, path == Root ? "" : path[(Root.Length + 1)..]);
    }

    /// <summary>Answers a POST: a change of a znode, in the caller's name.</summary>
    public async Task ChangeAsync(HttpContext context, string path)
    {
        if (path != Api + "znode")
        {
            context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            return;
        }

        if (await access.RefuseAsync(context, "znode"))
        {
            return;
        }

        if (context.Request.ContentLength > writer.MaxJsonBytes)
        {
            await AdminAccess.AnswerAsync(
                context, "znode", StatusCodes.Status413PayloadTooLarge, "The data are too large (Coord:MaxFrameBytes)");
            return;
        }

        // Parsed JSON takes many times its own size.
        AdminServer.AllowBody(context, writer.MaxJsonBytes);
        string znode = context.Request.Query["path"].ToString();
        if (CallerOf(context) is not { } caller
            || await ZnodeChange.TryReadAsync(znode, context.Request.Body, context.RequestAborted) is not { } change)
        {
            await AdminAccess.AnswerAsync(
                context, "znode", StatusCodes.Status400BadRequest, "The request cannot be read");
            return;
        }

        (CoordErrorCode code, string made) = await writer.ApplyAsync(caller, change);
        await AdminServer.WriteAsync(context, new JsonObject
        {
            ["path"] = made,
            ["error"] = code == CoordErrorCode.Ok ? null : DashboardJson.Explain(code),
            ["code"] = $"{code}",
        });
    }

    private static async Task SendAsync(HttpContext context, string file)
    {
        if (DashboardFiles.Open(file) is not var (content, type))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        await using (content)
        {
            context.Response.ContentType = type;
            context.Response.ContentLength = content.Length;
            await content.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
    }

    private async Task AnswerApiAsync(HttpContext context, string name)
    {
        if (await access.RefuseAsync(context, name))
        {
            return;
        }

        string path = context.Request.Query["path"].ToString();
        Task Send(JsonObject answer) => AdminServer.WriteAsync(context, answer);
        await (name switch
        {
            "overview" => Send(DashboardOverview.Compose(
                await report.TryReadAlwaysAsync(ReportParts.Elections | ReportParts.SlowRequests),
                counters, connections, intake)),
            "elections" => Send(Elections(await report.TryReadAlwaysAsync(ReportParts.Elections))),
            "sessions" => answers.SendListAsync(context, name, async () => DashboardSessions.Compose(
                await report.TryReadAsync(ReportParts.Sessions | ReportParts.Watches), connections)),
            "znode" when CallerOf(context) is { } caller => answers.SendListAsync(
                context, name, () => new DashboardTree(tree, caller, context.RequestAborted).ReadAsync(path)),
            "locks" when CallerOf(context) is { } caller => answers.SendListAsync(context, name, async () =>
                await new DashboardLocks(tree, caller, context.RequestAborted).ReadAsync(
                    await report.TryReadAsync(ReportParts.Sessions))),
            "znode" or "locks" => Send(new JsonObject { ["error"] = $"The header {IdentityHeader} cannot be read" }),
            _ => AdminAccess.AnswerAsync(context, name, StatusCodes.Status404NotFound, "There is no such page"),
        });
    }

    private static JsonObject Elections(ServerStatistics? server) => new()
    {
        ["elections"] = AdminText.Elections(server?.Elections ?? []),
        ["alone"] = server?.Mode == "standalone",
        ["error"] = server is null ? "The replica does not answer" : null,
    };

    // Null if the header cannot be read.
    private static TreeCaller? CallerOf(HttpContext context)
    {
        IPAddress client = context.Connection.RemoteIpAddress ?? IPAddress.None;
        string address = (client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client).ToString();
        string[] words = context.Request.Headers[IdentityHeader].ToString().Split(' ', 2);
        if (words is [""])
        {
            return new(address, "ip", "");
        }

        byte[] credentials = new byte[words[^1].Length];
        return words is ["digest", var text] && Convert.TryFromBase64String(text, credentials, out int length)
            ? new(address, "digest", Encoding.UTF8.GetString(credentials, 0, length))
            : null;
    }
}
