// An application with Orleans' own providers, which follows docs/orleans/disks.md. Its clustering is the store's,
// unless it is given `Cluster:Members` without `Cluster:KeepClustering`.
using System.Net;
using Moving;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using StackExchange.Redis;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager given = builder.Configuration;
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(silo =>
{
    var redis = ConfigurationOptions.Parse(given["redis"]!);
    string? postgres = given["postgres"];
    bool hasOwnClustering = given["Cluster:Members"] is null || given.GetValue<bool>("Cluster:KeepClustering");
    if (!hasOwnClustering)
    {
        silo.Configure<ClusterOptions>(ids => ids.ServiceId = "default");
    }

    if (given["Cluster:Members"] is not null)
    {
        silo.UseCoordCluster(cluster => builder.Configuration.Bind("Cluster", cluster));
    }

    if (hasOwnClustering && postgres is null)
    {
        silo.UseRedisClustering(table => table.ConfigurationOptions = redis);
    }
    else if (hasOwnClustering)
    {
        silo.UseAdoNetClustering(table => (table.Invariant, table.ConnectionString) = ("Npgsql", postgres));
    }

    if (postgres is null)
    {
        silo.AddRedisGrainStorageAsDefault(store => store.ConfigurationOptions = redis);
    }
    else
    {
        silo.AddAdoNetGrainStorageAsDefault(store => (store.Invariant, store.ConnectionString) = ("Npgsql", postgres));
    }

    // Orleans' packages have no SQL for reminders, so these are in Redis in both cases.
    silo.UseRedisReminderService(reminders => reminders.ConfigurationOptions = redis);
    silo.Configure<ReminderOptions>(static reminders => reminders.MinimumReminderPeriod = Page.Period);
    silo.Configure<EndpointOptions>(endpoints =>
        (endpoints.AdvertisedIPAddress, endpoints.SiloPort, endpoints.GatewayPort) =
        (IPAddress.Loopback, given.GetValue<int>("port"), 0));
});

await using WebApplication app = builder.Build();
app.MapGet("/ready", static (IClusterMembershipService cluster) =>
    cluster.CurrentSnapshot.Members.Values.Count(static silo => silo.Status == SiloStatus.Active));
app.MapPost("/pages/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<IPage>(name).VisitAsync());
app.MapPost("/pages/{name}/digest", static (string name, IGrainFactory grains) =>
    grains.GetGrain<IPage>(name).BeginDigestsAsync());
app.MapGet("/pages/{name}/digest", static (string name, IGrainFactory grains) =>
    grains.GetGrain<IPage>(name).CountDigestsAsync());
app.MapPost("/lock", static async (HttpContext context) =>
{
    await using CoordHandle held =
        await context.RequestServices.GetRequiredService<CoordDataSource>().CreateLock("/lock").AcquireAsync();
    return held.FencingToken;
});
await app.RunAsync();
