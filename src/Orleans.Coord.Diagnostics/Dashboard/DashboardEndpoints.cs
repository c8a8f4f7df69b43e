using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// The dashboard: a page of plain modules, and its data in JSON below <c>api</c>. An answer's field <c>error</c> is
/// null if all went well. The status is 503 if no server answers.
/// </summary>
internal sealed class DashboardEndpoints(DashboardHost host)
{
    private const int MaxEphemerals = 5000;

    // The answer names a path once for each waiter behind it, and JSON may need six bytes for a character.
    private const int MaxPathCharacters = 512;

    /// <summary>Adds the page's files.</summary>
    public IEndpointConventionBuilder MapPage(IEndpointRouteBuilder routes) =>
        routes.MapGet("{file?}", Guard(context => DashboardFiles.SendAsync(context, host), isFile: true));

    /// <summary>Adds the page's data, and its changes.</summary>
    public IEndpointConventionBuilder MapApi(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapGroup("api");
        (string, Func<HttpContext, Task<JsonObject>>)[] reads =
        [
            ("znode", ReadZnodeAsync), ("children", ListChildrenAsync), ("locks", ReadLocksAsync),
            ("jobs", ReadJobsAsync), .. host.Reports,
        ];
        foreach ((string name, Func<HttpContext, Task<JsonObject>> read) in reads)
        {
            api.MapGet(name, Guard(Send));

            Task Send(HttpContext context) => host.SendAsync(context, name, () => ExplainAsync(context, read));
        }

        api.MapPost("znode", Change(ChangeZnodeAsync));
        api.MapPost("job", Change(OrderAsync));
        return api;
    }

    /// <summary>The endpoint of something that changes the tree or the servers.</summary>
    public RequestDelegate Change(Func<HttpContext, Task<JsonObject>> change) => Guard(async context =>
        await DashboardFiles.WriteAsync(context, host.IsReadOnly
            ? Failure(context, StatusCodes.Status403Forbidden, "This dashboard is read-only.")
            : await ExplainAsync(context, change)));

    private static JsonObject Failure(HttpContext context, int status, string error)
    {
        context.Response.StatusCode = status;
        return new JsonObject { ["error"] = error };
    }

    private static string PathOf(HttpContext context, string otherwise = "")
    {
        string path = context.Request.Query["path"].ToString() is { Length: > 0 } given ? given : otherwise;
        return ZnodePath.IsValid(Encoding.UTF8.GetBytes(path)) ? path : throw new FormatException(
            "This is not a valid path: it must begin with a slash, and must not end with one");
    }

    private RequestDelegate Guard(RequestDelegate answer, bool isFile = false) => async context =>
    {
        context.Response.Headers.CacheControl = isFile ? "no-cache" : "no-store";
        DashboardFiles.AddHeaders(context.Response);
        if (await host.RefuseAsync(context, isFile) is not var (status, reason))
        {
            await answer(context);
            return;
        }

        JsonObject failure = Failure(context, status, reason);
        await (isFile
            ? DashboardFiles.WriteAsync(context, reason + "\n")
            : DashboardFiles.WriteAsync(context, failure));
    };

    private async Task<JsonObject> ExplainAsync(HttpContext context, Func<HttpContext, Task<JsonObject>> compose)
    {
        try
        {
            return await compose(context);
        }
        catch (Exception e) when (host.DescribeOutage(e) is { } outage)
        {
            return Failure(context, StatusCodes.Status503ServiceUnavailable, outage);
        }
        catch (CoordException e)
        {
            return new JsonObject { ["error"] = DashboardJson.WhyUnread(e.Code) };
        }
        catch (FormatException e)
        {
            return new JsonObject { ["error"] = e.Message };
        }
    }

    // Who may read the data may also read the ACL. An administrator of the znode may read only the ACL.
    private async Task<JsonObject> ReadZnodeAsync(HttpContext context)
    {
        (TreeAccess tree, string path) = (host.TreeOf(context), PathOf(context));
        ZnodeAcl acl = await tree.GetAclAsync(path);
        try
        {
            ZnodeData node = await tree.TryGetAsync(path) ?? throw CoordException.For(CoordErrorCode.NoNode, path);
            // The ACL may have changed between the two reads. Its version must be that of the list that is shown.
            return DashboardJson.Znode(
                path, node.Stat with { Aversion = acl.Stat.Aversion }, CoordErrorCode.Ok, node.Data.Span, acl.Entries);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return DashboardJson.Znode(path, acl.Stat, e.Code, default, acl.Entries);
        }
    }

    private async Task<JsonObject> ListChildrenAsync(HttpContext context)
    {
        var search = new ChildSearch(context.Request.Query["filter"].ToString());
        ZnodeChildrenPage page = await host.TreeOf(context)
            .ListAsync(PathOf(context), context.Request.Query["after"].ToString(), search.Limit);
        return search.Answer(page.Names, page.Stat, page.HasMore);
    }

    private async Task<JsonObject> ReadLocksAsync(HttpContext context)
    {
        TreeAccess tree = host.TreeOf(context);
        (IReadOnlyList<string> paths, bool isCutShort) = await tree.FindEphemeralsAsync(PathOf(context, "/"));
        string[] chosen = [.. paths.Where(static path => path.Length <= MaxPathCharacters).Take(MaxEphemerals)];
        return DashboardJson.Locks(
            await new LockFinder(tree).ReadAsync(chosen), paths.Count - chosen.Length, isCutShort);
    }

    private async Task<JsonObject> ReadJobsAsync(HttpContext context)
    {
        TreeAccess tree = host.TreeOf(context);
        // An application with a root of its own has its jobs elsewhere.
        IReadOnlyList<string> ephemerals = host.IsApplication ? [] : (await tree.FindEphemeralsAsync("/")).Paths;
        (JsonArray jobs, JsonArray unread) = ([], []);
        foreach (string folder in JobBoard.FoldersOf(ephemerals).Append(JobState.Parent).Distinct().Order())
        {
            try
            {
                foreach (JobReport report in await new JobBoard(tree).ListAsync(folder))
                {
                    if (report.Job is { } job)
                    {
                        jobs.Add(JobBoard.ToJson(report.Path, job));
                    }
                    else
                    {
                        unread.Add(report.Error);
                    }
                }
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                unread.Add($"You may not read the jobs in {folder}.");
            }
        }

        return new JsonObject { ["jobs"] = jobs, ["unread"] = unread, ["error"] = null };
    }

    private async Task<JsonObject> OrderAsync(HttpContext context)
    {
        if (!Enum.TryParse(context.Request.Query["action"], true, out JobAction action) || !Enum.IsDefined(action))
        {
            return Failure(context, StatusCodes.Status400BadRequest, "The action must be pause, resume or run.");
        }

        string path = PathOf(context);
        return await WriteAsync(path, async () =>
        {
            (bool? isDone, string text) =
                await new JobBoard(host.TreeOf(context)).OrderAsync(path, action, host.NameOf(context));
            return new JsonObject { ["done"] = isDone == true, ["text"] = text, ["error"] = null };
        });
    }

    private async Task<JsonObject> ChangeZnodeAsync(HttpContext context)
    {
        if (context.Request.ContentLength > host.MaxChangeBytes)
        {
            return Failure(
                context, StatusCodes.Status413PayloadTooLarge, "The data are too large (Coord:MaxFrameBytes)");
        }

        // Parsed JSON takes many times its own size.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = host.MaxChangeBytes;
        }

        (TreeAccess tree, string path) = (host.TreeOf(context), PathOf(context));
        return await ZnodeChange.TryReadAsync(path, context.Request.Body, context.RequestAborted) is { } change
            ? await WriteAsync(
                path, async () => DashboardJson.Changed(await tree.ChangeAsync(change), CoordErrorCode.Ok))
            : Failure(context, StatusCodes.Status400BadRequest, "The request cannot be read");
    }

    private async Task<JsonObject> WriteAsync(string path, Func<Task<JsonObject>> write)
    {
        try
        {
            return await write();
        }
        catch (CoordException e)
        {
            bool isUnknown = e is CoordTimeoutException or SessionLostException;
            CoordErrorCode code = isUnknown ? CoordErrorCode.ConnectionLoss : e.Code;
            return DashboardJson.Changed(
                path, code, code == CoordErrorCode.SystemError ? await host.WhyRefusedAsync() : null);
        }
    }
}
