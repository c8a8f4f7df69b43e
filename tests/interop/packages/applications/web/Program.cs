// Counts its visitors together with all others of its kind; says how it is, and what the client measures.
using OpenTelemetry.Metrics;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddCoordClient("coord");
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddConsoleExporter(
    (_, reader) => reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = 1000));

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/", async (CoordDataSource coord) =>
    $"progress {await coord.CreateCounter("/web/visitors").IncrementAsync()}");
app.Run();
