using CoordWorker;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// The znode /config/coord-worker-name/Worker/Pause is the setting Worker:Pause. A change takes effect at once. The file
// lets the service start while no server is available. It belongs to one installation and one environment. If the
// program's folder is read-only, name another folder that only this installation uses.
string cache = Path.Combine(AppContext.BaseDirectory, $"settings.{builder.Environment.EnvironmentName}.cache");
builder.Configuration.AddCoord(
    builder.Configuration.GetConnectionString("coord")!, "/config/coord-worker-name", cacheFile: cache, optional: true);
builder.Services.Configure<WorkerSettings>(builder.Configuration.GetSection("Worker"));

builder.Services.AddCoordClient();
builder.Services.AddHealthChecks().AddCoord();
builder.Services.AddHostedService<Worker>();

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.Run();
