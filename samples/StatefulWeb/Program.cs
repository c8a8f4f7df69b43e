// A web application whose silos need no other service. kubernetes.yaml runs it as a StatefulSet: see
// docs/orleans/kubernetes.md. On one machine:
//
//     ./coord key new ensemble.key
//     export Cluster__Members=localhost Cluster__KeyFile=ensemble.key Cluster__DataDirectory=web-data
//     dotnet run --project samples/StatefulWeb -- --urls http://localhost:8080
//     curl -X POST localhost:8080/pages/home
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Coord.Server;
using StatefulWeb;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(silo => silo
    .UseCoordCluster(cluster =>
    {
        builder.Configuration.Bind("Cluster", cluster);
        cluster.Settings.TryAdd("NamespaceMemoryBytes", $"{64 << 20}");
    })
    .AddCoordSingleton<Importer>());
builder.Services.AddHealthChecks().AddCoordSilo();

await using WebApplication app = builder.Build();
app.MapHealthChecks("/ready");
app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = static _ => false });
// A member whose disk has failed ends, so that Kubernetes starts it again. A further silo has no CoordSilo.
_ = app.Services.GetService<CoordSilo>()?.Failure.ContinueWith(
    _ => app.Lifetime.StopApplication(), TaskScheduler.Default);

app.MapPost("/pages/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<IPage>(name).VisitAsync());
app.MapGet("/pages/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<IPage>(name).ReadAsync());
app.MapPost("/pages/{name}/digest", static (string name, IGrainFactory grains) =>
    grains.GetGrain<IPage>(name).BeginDigestsAsync());
app.MapGet("/import", static (IGrainFactory grains) => grains.GetGrain<IImporter>(0).ReadAsync());
app.MapPut("/tenants/{name}", static async (string name, CoordNamespaces tenants) =>
    (await tenants.CreateIfAbsentAsync(name)).Name);
app.MapPost("/tenants/{name}/invoices", static async (string name, CoordNamespaces tenants) =>
{
    CoordDataSource tenant = tenants.GetDataSource(name);
    await using CoordHandle held = await new CoordLock(tenant, "/lock").AcquireAsync(TimeSpan.FromSeconds(30));
    return new { Number = await new CoordCounter(tenant, "/last").IncrementAsync(), Token = held.FencingToken };
});
await app.RunAsync();
