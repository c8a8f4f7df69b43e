// Orleans silos without a disk or a lasting name, with a lock, a singleton and a job. Their clustering is in Redis, and
// the log is in their grain storage: a PostgreSQL with Orleans' tables (docs/orleans/grain-storage.md).
//
//     redis-server --appendonly yes --appendfsync always
//
// Then in any number of shells, each with its own name and ports:
//
//     dotnet run --project samples/StoreCluster -- "db=Host=localhost;Username=postgres" \
//         name=ann address=127.0.0.1 port=11111 urls=http://localhost:8081
//
// Stop or kill any silo: the others keep their locks. Stop all and start one: the count and the tokens go on.
// Without db=, the log is in Redis too, so a container needs only redis=HOST:PORT. /ready is for the pod's readiness
// probe. /health is for alerts: it also fails while the store is away, and then on all silos.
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
    if (given["db"] is { } database)
    {
        silo.AddAdoNetGrainStorage("coord", store =>
        {
            store.Invariant = "Npgsql";
            store.ConnectionString = $"{database};Application Name=coord;No Reset On Close=true;Connection Lifetime=5";
        });
    }
    else
    {
        silo.AddRedisGrainStorage("coord", store => store.ConfigurationOptions = redis);
    }

    silo.AddCoord(coord => coord.GrainStorage = "coord").AddCoordSingleton<Counter>();
});
builder.Services.AddCoordJob<Tick>("Tick", "* * * * * *");
builder.Services.AddHostedService<Holder>();
builder.Services.AddHealthChecks().AddCoordOwner();

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapHealthChecks("/ready", new() { Predicate = _ => false });
await app.RunAsync();
