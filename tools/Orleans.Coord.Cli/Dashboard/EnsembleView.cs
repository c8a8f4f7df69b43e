using System.Net;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>
/// Answers the dashboard's page from outside the ensemble: with four-letter words, and through the caller's session. So
/// it works with any server, and shows whatever that server reports.
/// </summary>
/// <param name="context">The command's session and settings.</param>
/// <param name="admin">A silo's admin server, which knows all elections; null for none.</param>
internal sealed class EnsembleView(CommandContext context, AdminLink? admin)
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
            ("sessions", false) => await SessionsAsync(cancellation),
            ("locks", false) => DashboardJson.Locks(await new LockReader(context).ReadAsync("/"), 0),
            ("znode", false) => await ReadAsync(path),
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
        if (await context.AskAsync((client, limit) => client.ExistsAsync(path, limit)) is not { } stat)
        {
            return DashboardJson.Failed(path, "There is no such znode");
        }

        CoordErrorCode code = CoordErrorCode.Ok;
        ReadOnlyMemory<byte> data = default;
        IReadOnlyList<string>? children = null;
        try
        {
            data = (await context.AskAsync((client, limit) => client.GetAsync(path, limit))).Data;
            children = stat.NumChildren > DashboardJson.MaxChildren ? null
                : (await context.AskAsync((client, limit) => client.GetChildrenAsync(path, limit))).Names;
        }
        catch (CoordException e)
        {
            code = e.Code;
        }

        IReadOnlyList<Acl>? acl = await AclAsync(path);
        return DashboardJson.Znode(path, stat, code, data.Span, acl, children);
    }

    private async Task<IReadOnlyList<Acl>?> AclAsync(string path)
    {
        try
        {
            return (await context.AskAsync((client, limit) => client.GetAclAsync(path, limit))).Entries;
        }
        catch (CoordException)
        {
            // The caller may not read the list, or the znode has been deleted. The page then shows no list.
            return null;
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
