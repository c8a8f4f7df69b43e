using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The dashboard at <c>/dashboard</c>: a page of plain modules, and its figures in JSON below <c>/dashboard/api</c>,
/// which require the admin token. It reads and changes the tree with the caller's identities. A caller can add one with
/// the header <c>Coord-Identity: digest BASE64</c>.
/// </summary>
internal sealed class Dashboard(ReportSource source, AdminAnswers answers, ITreeReader tree, TreeWriter writer)
{
    private const string IdentityHeader = "Coord-Identity";

    private readonly ChartHistory _history = new();

    /// <summary>Adds the routes.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/dashboard/{file?}", SendFileAsync).WithMetadata(AdminPolicy.Page);
        RouteGroupBuilder api = routes.MapGroup("/dashboard/api").WithMetadata(AdminPolicy.Dashboard);
        void Get(string name, RequestDelegate answer) => api.MapGet(name, context =>
        {
            AddHeaders(context, "no-store");
            return answer(context);
        });

        // What is read from the tree is read with the caller's identities, and may be long.
        void GetAsCaller(string name, Func<HttpContext, TreeCaller, Task<JsonObject>> read) =>
            Get(name, context => SendAsCallerAsync(context, name, read));

        Get("overview", SendOverviewAsync);
        Get("elections", async context => await context.WriteJsonAsync(
            Elections(await source.Replica.TryReadAlwaysAsync(ReportParts.Elections))));
        Get("sessions", context => answers.SendListAsync(context, "sessions", async () => DashboardSessions.Compose(
            await source.Replica.TryReadAsync(ReportParts.Sessions | ReportParts.Watches), source.Connections)));
        GetAsCaller("znode", (context, caller) =>
            new DashboardTree(tree, caller, context.RequestAborted).ReadAsync(PathOf(context)));
        GetAsCaller("children", (context, caller) => new DashboardTree(tree, caller, context.RequestAborted).ListAsync(
            PathOf(context), context.Request.Query["after"].ToString(),
            new ChildSearch(context.Request.Query["filter"].ToString())));
        GetAsCaller("locks", async (context, caller) => await new DashboardLocks(tree, caller, context.RequestAborted)
            .ReadAsync(await source.Replica.TryReadAsync(ReportParts.Sessions)));
        GetAsCaller("grid", (context, caller) => ReadGridAsync(caller, context.RequestAborted));
        api.MapPost("znode", ChangeAsync);
    }

    /// <summary>Records the charts until it is cancelled, whether a page is open or not.</summary>
    public async Task RecordAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(ChartHistory.Period);
        try
        {
            do
            {
                await SampleAsync().WaitAsync(cancellationToken);
            }
            while (await timer.WaitForNextTickAsync(cancellationToken));
        }
        catch (OperationCanceledException)
        {
            // The gateway stops.
        }
    }

    private async Task SampleAsync()
    {
        try
        {
            _history.Add(await SiloReading.TakeAsync(source));
        }
        catch (Replication.StorageException)
        {
            // The replica has stopped, and has reported the reason itself.
        }
    }

    private Task SendAsCallerAsync(
        HttpContext context, string name, Func<HttpContext, TreeCaller, Task<JsonObject>> read) =>
        CallerOf(context) is { } caller
            ? answers.SendListAsync(context, name, () => read(context, caller))
            : context.WriteJsonAsync(new JsonObject { ["error"] = $"The header {IdentityHeader} cannot be read" });

    private async Task SendOverviewAsync(HttpContext context)
    {
        JsonObject answer = DashboardOverview.Compose(
            await SiloReading.TakeAsync(source, ReportParts.Elections | ReportParts.SlowRequests));
        answer["points"] = _history.Since(
            long.TryParse(context.Request.Query["since"], CultureInfo.InvariantCulture, out long since) ? since : 0);
        await context.WriteJsonAsync(answer);
    }

    private async Task<JsonObject> ReadGridAsync(TreeCaller caller, CancellationToken cancelled)
    {
        static byte[]? DataOf(TreeReply reply) =>
            reply.Code == CoordErrorCode.Ok ? new JuteReader(reply.Body.Span).ReadBuffer().ToArray() : null;

        (OpCode, string)[] reads = [(OpCode.GetData, GridZnodes.Catalog), (OpCode.GetData, GridZnodes.Status)];
        if (await tree.ReadAsync(caller, reads, cancelled) is not [var catalog, var status])
        {
            return new JsonObject { ["error"] = DashboardJson.NotServed };
        }

        SiloReading reading = await SiloReading.TakeAsync(source);
        ServerStatistics? server = reading.Server;
        bool isStale = !(server?.LeaderId > 0) || reading.Report.HasOldReports;
        JsonObject answer = DashboardJson.Grid(DataOf(catalog), DataOf(status), isStale);
        answer["silo"] = server?.Configuration.ServerId;
        return answer;
    }

    // Changes a znode in the caller's name.
    private async Task ChangeAsync(HttpContext context)
    {
        if (context.Request.ContentLength > writer.MaxJsonBytes)
        {
            await context.WriteErrorAsync(
                "znode", StatusCodes.Status413PayloadTooLarge, "The data are too large (Coord:MaxFrameBytes)");
            return;
        }

        // Parsed JSON takes many times its own size.
        context.AllowBody(writer.MaxJsonBytes);
        string znode = PathOf(context);
        if (CallerOf(context) is not { } caller
            || await ZnodeChange.TryReadAsync(znode, context.Request.Body, context.RequestAborted) is not { } change)
        {
            await context.WriteErrorAsync("znode", StatusCodes.Status400BadRequest, "The request cannot be read");
            return;
        }

        (CoordErrorCode code, string made) = await writer.ApplyAsync(caller, change);
        SiloReading? reading = code == CoordErrorCode.SystemError ? await SiloReading.TakeAsync(source) : null;
        await context.WriteJsonAsync(DashboardJson.Changed(made, code, reading?.Report.Problems ?? []));
    }

    private static async Task SendFileAsync(HttpContext context)
    {
        AddHeaders(context, "no-cache");
        string? file = context.Request.RouteValues["file"] as string;
        if (file is null && !context.Request.Path.Value!.EndsWith('/'))
        {
            // The page names its parts relative to the folder, so it also works behind a proxy.
            context.Response.Redirect("dashboard/");
            return;
        }

        if (DashboardFiles.Open(file ?? "") is not var (content, type))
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

    private static void AddHeaders(HttpContext context, string caching)
    {
        context.Response.Headers.CacheControl = caching;
        foreach ((string name, string value) in DashboardFiles.Headers)
        {
            context.Response.Headers[name] = value;
        }
    }

    private static string PathOf(HttpContext context) => context.Request.Query["path"].ToString();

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
