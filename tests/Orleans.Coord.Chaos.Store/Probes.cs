using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace ChaosApplication;

/// <summary>
/// Serves the application's health check on any path, and on /mode whether this silo owns the log. After
/// /fill-pool/SECONDS, slow queries hold the store's pool. It uses no <see cref="HttpListener"/>, whose start can fail
/// if a caller connects at that moment.
/// </summary>
internal static class Probes
{
    public static async Task ServeAsync(IServiceProvider services, IPEndPoint address)
    {
        try
        {
            using var listener = new TcpListener(address);
            listener.Start();
            while (true)
            {
                _ = AnswerAsync(await listener.AcceptTcpClientAsync(), services);
            }
        }
        catch (SocketException e)
        {
            Console.WriteLine($"the port for health has failed: {e}");
        }
    }

    private static async Task AnswerAsync(TcpClient caller, IServiceProvider services)
    {
        using (caller)
        {
            using var request = new StreamReader(caller.GetStream());
            string? path = (await request.ReadLineAsync())?.Split(' ').ElementAtOrDefault(1);
            while (await request.ReadLineAsync() is { Length: > 0 })
            {
                // Unread headers would turn the close into a reset.
            }

            if (path?.Split('/') is [_, "fill-pool", var length] && int.TryParse(length, out int seconds))
            {
                _ = Stores.FillPoolAsync(services.GetRequiredService<IConfiguration>()["connection"]!, seconds);
            }

            HealthReport report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            HealthReportEntry health = report.Entries["coord-owner"];
            // A full tree is degraded. As with the program, such a silo is ready, but not healthy.
            bool isWell = health.Status >= (path == "/healthz" ? HealthStatus.Healthy : HealthStatus.Degraded);
            string text = isWell && path == "/mode"
                ? $"Mode: {(health.Data["isOwner"] is true ? "leader" : "follower")}"
                : health.Description ?? "";
            await caller.GetStream().WriteAsync(Encoding.UTF8.GetBytes(
                $"HTTP/1.0 {(isWell ? "200 OK" : "503 Service Unavailable")}\r\n\r\n{text}"));
        }
    }
}
