using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ChaosApplication;

/// <summary>Serves the application's health check on any path, and on /mode whether this silo owns the log.</summary>
internal static class Probes
{
    public static async Task ServeAsync(IServiceProvider services, string url)
    {
        using var listener = new HttpListener { IgnoreWriteExceptions = true };
        listener.Prefixes.Add(url);
        listener.Start();
        while (true)
        {
            _ = AnswerAsync(await listener.GetContextAsync(), services);
        }
    }

    private static async Task AnswerAsync(HttpListenerContext context, IServiceProvider services)
    {
        HealthReport report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        HealthReportEntry health = report.Entries.Values.Single();
        bool isWell = health.Status != HealthStatus.Unhealthy;
        string text = health.Description ?? "";
        if (isWell && context.Request.RawUrl == "/mode")
        {
            text = $"Mode: {(health.Data["isOwner"] is true ? "leader" : "follower")}";
        }

        context.Response.StatusCode = isWell ? 200 : 503;
        context.Response.Close(Encoding.UTF8.GetBytes(text), willBlock: false);
    }
}
