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
    private const string TooLarge = "The data are too large for a znode (Coord:MaxFrameBytes).";

    private readonly Surveys _surveys = new();

    /// <summary>What the reader has typed into a view's filter.</summary>
    public static ListFilter FilterOf(HttpContext context) => new(context.Request.Query["filter"].ToString());

    /// <summary>Adds the page's files.</summary>
    public IEndpointConventionBuilder MapPage(IEndpointRouteBuilder routes) =>
        routes.MapGet("{file?}", Guard(context => DashboardFiles.SendAsync(context, host), isFile: true));

    /// <summary>Adds the page's data, and its changes.</summary>
    public IEndpointConventionBuilder MapApi(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapGroup("api");
        (string, Func<HttpContext, Task<JsonObject>>)[] reads =
        [
            ("pulse", ReadPulseAsync), ("znode", ReadZnodeAsync), ("children", ListChildrenAsync),
            ("locks", context => Locks(context).ComposeAsync(FilterOf(context))),
            ("jobs", context => Jobs(context).ComposeAsync(FilterOf(context))),
            ("singletons", context => Singletons(context).ComposeAsync(FilterOf(context))),
            ("processes", context => Processes(context).ComposeAsync()),
            ("troubles", FindTroublesAsync), .. host.Reports,
        ];
        foreach ((string name, Func<HttpContext, Task<JsonObject>> read) in reads)
        {
            api.MapGet(name, Guard(Send));

            Task Send(HttpContext context) => host.SendAsync(context, name, () => ExplainAsync(context, read));
        }

        api.MapPost("znode", Change(ChangeZnodeAsync));
        api.MapPost("job", Change(OrderAsync));
        api.MapPost("singleton", Change(OrderSingletonAsync));
        return api;
    }

    /// <summary>The endpoint of something that changes the tree or the servers.</summary>
    public RequestDelegate Change(Func<HttpContext, Task<JsonObject>> change) => Guard(async context =>
    {
        JsonObject answer = host.IsReadOnly
            ? Failure(context, StatusCodes.Status403Forbidden, "This dashboard is read-only.")
            : await ExplainAsync(context, change);
        _surveys.Clear();
        await DashboardFiles.WriteAsync(context, answer);
    });

    private static JsonObject Failure(HttpContext context, int status, string error)
    {
        context.Response.StatusCode = status;
        return new JsonObject { ["error"] = error };
    }

    private static string PathOf(HttpContext context)
    {
        string path = context.Request.Query["path"].ToString();
        if (ZnodePath.IsValid(Encoding.UTF8.GetBytes(path)))
        {
            return path;
        }

        string? fault = path.StartsWith('/') && !path.EndsWith('/')
            ? path[1..].Split('/').Select(ZnodeName.FaultOf).FirstOrDefault(static one => one is not null)
            : null;
        // The fault's second sentence is advice for programmers.
        throw new FormatException("This is not a valid path. "
            + (fault?[..(fault.LastIndexOf(". ", StringComparison.Ordinal) + 1)]
                ?? "It must begin with a slash, and must not end with one."));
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

    // A list follows its znode every few seconds. It names the pzxid that it shows, which spares the server a search.
    private async Task<JsonObject> ListChildrenAsync(HttpContext context)
    {
        (TreeAccess tree, string path) = (host.TreeOf(context), PathOf(context));
        IQueryCollection query = context.Request.Query;
        if (query["unless"].ToString() is { Length: > 0 } shown && await tree.ExistsAsync(path) is { } stat
            && DashboardJson.Hex(stat.Pzxid) == shown)
        {
            return new JsonObject { ["same"] = true, ["error"] = null };
        }

        var search = new ChildSearch(query["filter"].ToString());
        ZnodeChildrenPage page = await tree.ListAsync(path, query["after"].ToString(), search.Limit);
        return search.Answer(page.Names, page.Stat, page.HasMore);
    }

    private async Task<JsonObject> ReadPulseAsync(HttpContext context) => new()
    {
        ["error"] = await host.WhyOldAsync(context),
        ["now"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
    };

    private async Task<JsonObject> FindTroublesAsync(HttpContext context)
    {
        IEnumerable<Trouble>[] found = await Task.WhenAll(
            Locks(context).FindTroublesAsync(), Jobs(context).FindTroublesAsync(),
            Singletons(context).FindTroublesAsync(), Processes(context).FindTroublesAsync());
        return new JsonObject
        {
            ["troubles"] = new JsonArray([.. found.SelectMany(static some => some).Select(static one => one.ToJson())]),
            ["error"] = null,
        };
    }

    private LockList Locks(HttpContext context) => new(_surveys, () => host.TreeOf(context));

    private JobList Jobs(HttpContext context) => new(_surveys, () => host.TreeOf(context), host.IsApplication);

    private SingletonList Singletons(HttpContext context) =>
        new(_surveys, () => host.TreeOf(context), host.IsApplication);

    private ProcessList Processes(HttpContext context) => new(_surveys, () => host.TreeOf(context), host.IsApplication);

    private async Task<JsonObject> OrderSingletonAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        if (query["action"].ToString() is not (("pause" or "resume") and var action))
        {
            return Failure(context, StatusCodes.Status400BadRequest, "The action must be pause or resume.");
        }

        (string place, string name, string key) = (PathOf(context), $"{query["name"]}", $"{query["key"]}");
        return await WriteAsync(context, place, async () =>
        {
            var board = new SingletonBoard(host.TreeOf(context));
            SingletonKind kind = await board.FindAsync(place, name, key)
                ?? throw new FormatException($"There is no singleton {name}/{key} in {place}.");
            (bool isDone, string text) = await board.OrderAsync(kind, key, action == "pause", host.NameOf(context));
            return new JsonObject { ["done"] = isDone, ["text"] = text, ["error"] = null };
        });
    }

    private async Task<JsonObject> OrderAsync(HttpContext context)
    {
        if (!Enum.TryParse(context.Request.Query["action"], true, out JobAction action) || !Enum.IsDefined(action))
        {
            return Failure(
                context, StatusCodes.Status400BadRequest, "The action must be pause, resume, run or withdraw.");
        }

        string path = PathOf(context);
        return await WriteAsync(context, path, async () =>
        {
            (bool isDone, string text) = await new JobBoard(host.TreeOf(context))
                .OrderAsync(path, action, host.NameOf(context), context.Request.Query["seen"]);
            return new JsonObject { ["done"] = isDone, ["text"] = text, ["error"] = null };
        });
    }

    private async Task<JsonObject> ChangeZnodeAsync(HttpContext context)
    {
        if (context.Request.ContentLength > host.MaxChangeBytes)
        {
            return Failure(context, StatusCodes.Status413PayloadTooLarge, TooLarge);
        }

        // Parsed JSON takes many times its own size.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = host.MaxChangeBytes;
        }

        (TreeAccess tree, string path) = (host.TreeOf(context), PathOf(context));
        if (await ZnodeChange.TryReadAsync(path, context.Request.Body, context.RequestAborted) is not { } change)
        {
            return Failure(context, StatusCodes.Status400BadRequest, "The request cannot be read");
        }

        return await WriteAsync(context, path, async () =>
        {
            try
            {
                return DashboardJson.Changed(await tree.ChangeAsync(change), CoordErrorCode.Ok);
            }
            catch (CoordException e)
                when (e.Code == CoordErrorCode.BadArguments && change.Data.Length > DashboardJson.MaxDataBytes)
            {
                return DashboardJson.Changed(path, e.Code, TooLarge);
            }
        });
    }

    private async Task<JsonObject> WriteAsync(HttpContext context, string path, Func<Task<JsonObject>> write)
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
                path, code, code == CoordErrorCode.SystemError ? await host.WhyRefusedAsync(context) : null);
        }
    }
}
