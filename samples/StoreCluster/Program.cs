// Orleans silos without a disk or a lasting name, with a lock, a singleton and a job. The log is in the application's
// own grain storage, here a Redis that syncs each write:
//
//     redis-server --appendonly yes --appendfsync always
//
// Then in any number of shells, each with its own name and ports:
//
//     dotnet run --project samples/StoreCluster -- name=ann address=127.0.0.1 port=11111 urls=http://localhost:8081
//
// Stop or kill any silo: the others keep their locks. Stop all and start one: the count and the tokens go on.
// In a container, only redis=HOST:PORT is needed. /ready is for the pod's readiness probe. /health is for alerts: it
// also fails while the store is away, and then on all silos.
using System.Net;
using Orleans.Configuration;
using StackExchange.Redis;
using StoreCluster;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager given = builder.Configuration;
var redis = ConfigurationOptions.Parse(given["redis"] ?? "localhost:6379");
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Orleans.Coord", LogLevel.Information);
builder.UseOrleans(silo =>
{
    // What the application has already.
    silo.UseRedisClustering(clustering => clustering.ConfigurationOptions = redis);
    silo.Configure<EndpointOptions>(endpoints =>
    {
        (endpoints.SiloPort, endpoints.GatewayPort) = (given.GetValue("port", 11111), 0);
        if (given["address"] is { } address)
        {
            endpoints.AdvertisedIPAddress = IPAddress.Parse(address);
        }
    });

    // What it adds.
    silo.AddRedisGrainStorage("coord", store => store.ConfigurationOptions = redis)
        .AddCoord(coord => coord.GrainStorage = "coord")
        .AddCoordSingleton<Counter>();
});
builder.Services.AddCoordJob<Tick>("Tick", "* * * * * *");
builder.Services.AddHostedService<Holder>();
builder.Services.AddHealthChecks().AddCoordOwner();

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapHealthChecks("/ready", new() { Predicate = _ => false });
await app.RunAsync();
