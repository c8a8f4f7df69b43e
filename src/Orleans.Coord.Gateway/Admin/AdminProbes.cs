using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Orleans.Coord.Gateway;

/// <summary>The routes for probes. Each answers 200, or 503 with the reason.</summary>
internal sealed class AdminProbes(ReportSource source)
{
    /// <summary>Adds the routes.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder probes = routes.MapGroup("").WithMetadata(AdminPolicy.Probe);
        probes.MapGet("/livez", LiveAsync);
        probes.MapGet("/readyz", ReadyAsync);
        probes.MapGet("/healthz", HealthyAsync);
    }

    // Should the process be restarted?
    private async Task LiveAsync(HttpContext context) => await AnswerAsync(
        context,
        await source.Replica.TakesTurnsAsync()
            ? null
            : "the replica has not taken a turn for 5 seconds: restart the silo if that lasts");

    // Should clients use another member?
    private async Task ReadyAsync(HttpContext context) => await AnswerAsync(
        context, (await SiloReading.TakeAsync(source)).WhyNotReady(context.Request.Query["exclude"] == "space"));

    // Should somebody be paged?
    private async Task HealthyAsync(HttpContext context)
    {
        string[] failures =
        [
            .. from problem in (await SiloReading.TakeAsync(source)).Report.Problems
               where problem.Severity == Severity.Bad
               select problem.What,
        ];
        await AnswerAsync(context, failures.Length == 0 ? null : string.Join('\n', failures));
    }

    private static Task AnswerAsync(HttpContext context, string? complaint) => context.WriteTextAsync(
        (complaint ?? "ok") + "\n",
        complaint is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
}
