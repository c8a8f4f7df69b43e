using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Gateway;

/// <summary>The admin routes of one replica, with <see cref="AdminAccess"/> before each.</summary>
internal sealed class AdminRoutes : IAsyncDisposable
{
    private readonly CancellationTokenSource _ended = new();
    private readonly ServiceProvider _services;
    private readonly IAdminDashboard? _dashboard;
    private readonly RequestDelegate _pipeline;

    /// <param name="access">Decides who is answered.</param>
    /// <param name="dashboard">Null for none.</param>
    /// <param name="map">Adds all other routes.</param>
    public AdminRoutes(AdminAccess access, IAdminDashboard? dashboard, Action<IEndpointRouteBuilder> map)
    {
        _dashboard = dashboard;
        // Routing gets a log without a sink, because it would write two lines for each probe.
        _services = new ServiceCollection().AddLogging().AddMetrics().AddRouting()
            .AddSingleton(static _ => new DiagnosticListener("Orleans.Coord.Admin")).BuildServiceProvider();
        var app = new ApplicationBuilder(_services);
        app.UseRouting().Use(access.CheckAsync).UseEndpoints(routes =>
        {
            map(routes);
            if (dashboard is not null)
            {
                dashboard.Map(routes);
                return;
            }

            routes.MapGet("/dashboard/{**rest}", static context => context.WriteTextAsync(
                "The dashboard of this silo is off. Set Coord:Dashboard=true and restart it, or run `coord dashboard` "
                + "on your own machine.\n", StatusCodes.Status404NotFound)).WithMetadata(AdminPolicy.Page);
        });
        app.Run(static context => context.WriteTextAsync(
            "There are /commands, /metrics, /livez, /readyz and /healthz.\n", StatusCodes.Status404NotFound));
        _pipeline = app.Build();
    }

    /// <summary>Answers a request.</summary>
    public Task AnswerAsync(HttpContext context)
    {
        context.RequestServices = _services;
        return _pipeline(context);
    }

    /// <summary>Records the dashboard's charts, until it is cancelled or the routes are disposed.</summary>
    public async Task RecordAsync(CancellationToken cancelled)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancelled, _ended.Token);
        await (_dashboard?.RecordAsync(either.Token) ?? Task.CompletedTask);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        _ended.Dispose();
        await _services.DisposeAsync();
    }
}
