using System.Net;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>
/// Answers the dashboard's page from outside the ensemble: with four-letter words, and through the caller's session. So
/// it works with any server, and shows whatever that server reports.
/// </summary>
/// <param name="context">The command's session and settings.</param>
/// <param name="admin">A silo's admin server, which knows all elections; null for none.</param>
/// <param name="cluster">A session of the default tree, which has the catalog of namespaces.</param>
internal sealed class EnsembleView(CommandContext context, AdminLink? admin, Link cluster)
{
    /// <summary>Answers one request of the page.</summary>
    /// <returns>Null if the request is unknown.</returns>
    /// <exception cref="CliException">The servers do not answer, or refuse the request.</exception>
    public async Task<JsonObject?> AnswerAsync(
        string name, HttpListenerRequest request, CancellationToken cancellation)
    {
        string path = request.QueryString["path"] ?? "/";
        bool isPost = request.HttpMethod == HttpMethod.Post.Method;
        return (name, isPost) switch
        {
            ("overview", false) => EnsembleOverview.Compose(
                await StatusReader.ReadAsync(context.Link.Settings, cancellation)),
            ("elections", false) => await ElectionsAsync(cancellation),
            ("grid", false) => await GridAsync(cancellation),
            ("sessions", false) => await SessionsAsync(cancellation),
            ("locks", false) => DashboardJson.Locks(await new LockReader(context).ReadAsync("/"), 0),
            ("znode", false) => await ReadAsync(path),
            ("children", false) => await ListAsync(
                path, request.QueryString["after"] ?? "", new ChildSearch(request.QueryString["filter"] ?? "")),
            ("znode", true) => await ChangeAsync(path, request, cancellation),
            ("close_session", true) => await EndSessionAsync(request.QueryString["session_id"] ?? "", cancellation),
            _ => null,
        };
    }

    // Four-letter words report only the newest election.
    private async Task<JsonObject> ElectionsAsync(CancellationToken cancellation)
    {
        if (admin is null)
        {
            return EnsembleOverview.Elections(await StatusReader.ReadAsync(context.Link.Settings, cancellation));
        }

        using HttpResponseMessage answer = await admin.SendAsync(
            HttpMethod.Get, "/commands/elections", null, cancellation);
        return JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancellation))!.AsObject();
    }

    private async Task<JsonObject> GridAsync(CancellationToken cancellation)
    {
        (byte[]? catalog, byte[]? status) = await GridLink.ReadZnodesAsync(cluster, cancellation);
        bool isStale = catalog is not null && await GridLink.AreReportsOldAsync(cluster, cancellation);
        JsonObject answer = DashboardJson.Grid(catalog, status, isStale);
        answer["namespace"] = context.Link.Settings.Namespace;
        return answer;
    }

    private async Task<JsonObject> SessionsAsync(CancellationToken cancellation)
    {
        (List<SessionReport> found, bool isCutShort) =
            await SessionReader.ReadAsync(context.Link.Settings, cancellation);
        return new JsonObject
        {
            ["total"] = found.Count,
            ["incomplete"] = isCutShort,
            ["sessions"] = new JsonArray([.. found.Take(DashboardJson.MaxSessions).Select(
                static one => (JsonNode)DashboardJson.Session(
                    one.Id, one.From is null ? null : $"{one.From}, at {one.Server}", one.SinceMs, one.TimeoutMs, null,
                    one.Ephemerals, one.Watches ?? []))]),
            ["error"] = null,
        };
    }

    private async Task<JsonObject> ReadAsync(string path)
    {
        ZnodeAcl? acl = null;
        try
        {
            // An administrator of the znode may read its list, and not its data.
            acl = await context.AskAsync((client, limit) => client.GetAclAsync(path, limit));
            ZnodeData data = await context.AskAsync((client, limit) => client.GetAsync(path, limit));
            return DashboardJson.Znode(path, data.Stat, CoordErrorCode.Ok, data.Data.Span, acl.Entries);
        }
        catch (CoordException e)
        {
            return acl is null
                ? DashboardJson.Failed(path, e.Code)
                : DashboardJson.Znode(path, acl.Stat, e.Code, default, acl.Entries);
        }
    }

    private async Task<JsonObject> ListAsync(string path, string after, ChildSearch search)
    {
        try
        {
            ZnodeChildrenPage page = await context.AskAsync(
                (client, limit) => client.GetChildrenPageAsync(path, after, search.Limit, limit));
            return search.Answer(page.Names, page.Stat, page.HasMore);
        }
        catch (CoordException e)
        {
            return DashboardJson.Failed(path, e.Code);
        }
    }

    private async Task<JsonObject> ChangeAsync(
        string path, HttpListenerRequest request, CancellationToken cancellation)
    {
        if (await ZnodeChange.TryReadAsync(path, request.InputStream, cancellation) is not { } change)
        {
            throw new CliException("The request cannot be read.");
        }

        CoordErrorCode code = CoordErrorCode.Ok;
        string made = path;
        try
        {
            made = await context.AskAsync((client, limit) => ApplyAsync(client, change, limit));
        }
        catch (CoordException e)
        {
            code = e is OutcomeUnknownException ? CoordErrorCode.ConnectionLoss : e.Code;
        }

        ServerStatus[] servers = code == CoordErrorCode.SystemError
            ? await StatusReader.ReadAsync(context.Link.Settings, cancellation)
            : [];
        return DashboardJson.Changed(made, code, servers.SelectMany(static one => one.Problems));
    }

    // Returns the path, which the server completes for a sequential znode.
    private static async Task<string> ApplyAsync(
        CoordClient client, ZnodeChange change, CancellationToken cancellation)
    {
        switch (change.Action)
        {
            case ZnodeAction.Create:
                TimeSpan? life = change.TtlMs > 0 ? TimeSpan.FromMilliseconds(change.TtlMs) : null;
                return (await client.CreateAsync(
                    change.Path, change.Data, (CreateMode)change.Mode, change.Acl, life, cancellation)).Path;
            case ZnodeAction.Set:
                await client.SetAsync(change.Path, change.Data, change.Version, cancellation);
                return change.Path;
            case ZnodeAction.List:
                await client.SetAclAsync(change.Path, change.Acl, change.Version, cancellation);
                return change.Path;
            default:
                await client.DeleteAsync(change.Path, change.Version, cancellation);
                return change.Path;
        }
    }

    private async Task<JsonObject> EndSessionAsync(string session, CancellationToken cancellation)
    {
        await SessionEnd.RunAsync(context, admin, Units.ParseZxid(session), cancellation);
        return new JsonObject { ["error"] = null };
    }
}
