using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>
/// The dashboard on a silo's admin port, whose data require the admin token. It reads and changes the tree with the
/// caller's identities. A caller can add one with the header <c>Coord-Identity: digest BASE64</c>.
/// </summary>
internal sealed class SiloDashboard(ReportSource source, AdminAnswers answers, ITreeReader tree, TreeWriter writer)
    : DashboardHost, IAdminDashboard
{
    private const string IdentityHeader = "Coord-Identity";

    private readonly ChartHistory _history = new();

    public override long MaxChangeBytes => writer.MaxJsonBytes;

    public override IEnumerable<(string Name, Func<HttpContext, Task<JsonObject>> Compose)> Reports =>
    [
        ("overview", ComposeOverviewAsync),
        ("elections", async _ => Elections(await source.Replica.TryReadAlwaysAsync(ReportParts.Elections))),
        ("sessions", async context => DashboardSessions.Compose(
            await source.Replica.TryReadAsync(ReportParts.Sessions | ReportParts.Watches), source.Connections,
            DashboardEndpoints.FilterOf(context))),
        ("grid", context => ReadGridAsync(TreeOf(context))),
    ];

    /// <summary>Makes the dashboard of a gateway whose replica has that tree.</summary>
    public static IAdminDashboard.Factory Of(ITreeReader tree) => (source, answers, frontend) =>
        new SiloDashboard(source, answers, tree, new(frontend, source.Budgets, source.Options.MaxFrameBytes));

    public void Map(IEndpointRouteBuilder routes)
    {
        var endpoints = new DashboardEndpoints(this);
        RouteGroupBuilder group = routes.MapGroup("/dashboard");
        endpoints.MapPage(group).WithMetadata(AdminPolicy.Page);
        endpoints.MapApi(group).WithMetadata(AdminPolicy.Dashboard);
    }

    public override TreeAccess TreeOf(HttpContext context) =>
        new ReplicaTree(tree, writer, source.Replica, CallerOf(context)!, context.RequestAborted);

    public override string NameOf(HttpContext context)
    {
        TreeCaller caller = CallerOf(context)!;
        return caller.Credentials.Split(':') is [var user, _, ..] ? user : $"an administrator at {caller.Address}";
    }

    public override ValueTask<(int Status, string Reason)?> RefuseAsync(HttpContext context, bool isFile) => new(
        CallerOf(context) is null
            ? (StatusCodes.Status400BadRequest, $"The header {IdentityHeader} cannot be read as user:password")
            : null);

    // These are short, or share their surveys, and must not wait behind lists.
    public override Task SendAsync(HttpContext context, string name, Func<Task<JsonObject>> compose) =>
        name is "overview" or "elections" or "pulse" or "troubles"
            ? base.SendAsync(context, name, compose)
            : answers.SendListAsync(context, name, compose);

    public override async Task<string?> WhyOldAsync(HttpContext context) => (await SiloReading.TakeAsync(source))
        .Report.Problems.FirstOrDefault(static one => one.Check is "serving" or "database")?.Text;

    public override async Task<string?> WhyRefusedAsync(HttpContext context) =>
        Health.WhyRefused((await SiloReading.TakeAsync(source)).Report.Problems);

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

    private async Task<JsonObject> ComposeOverviewAsync(HttpContext context)
    {
        JsonObject answer = DashboardOverview.Compose(
            await SiloReading.TakeAsync(source, ReportParts.Elections | ReportParts.SlowRequests));
        answer["points"] = _history.Since(
            long.TryParse(context.Request.Query["since"], CultureInfo.InvariantCulture, out long since) ? since : 0);
        return answer;
    }

    private async Task<JsonObject> ReadGridAsync(TreeAccess znodes)
    {
        byte[]? catalog = await DataOfAsync(GridZnodes.Catalog);
        byte[]? status = await DataOfAsync(GridZnodes.Status);
        SiloReading reading = await SiloReading.TakeAsync(source);
        ServerStatistics? server = reading.Server;
        bool isStale = !(server?.LeaderId > 0) || reading.Report.HasOldReports;
        JsonObject answer = DashboardJson.Grid(catalog, status, isStale);
        answer["silo"] = server?.Configuration.ServerId;
        return answer;

        async Task<byte[]?> DataOfAsync(string path) => (await znodes.TryGetAsync(path))?.Data.ToArray();
    }

    private static JsonObject Elections(ServerStatistics? server) => new()
    {
        ["elections"] = AdminText.Elections(server?.Elections ?? []),
        ["alone"] = server?.Mode == "standalone",
        ["leaderless"] = server is { IsServing: false } or { Mode: "read-only" },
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
            && credentials.AsSpan(0, length).IndexOf((byte)':') > 0
            ? new(address, "digest", Encoding.UTF8.GetString(credentials, 0, length))
            : null;
    }
}
