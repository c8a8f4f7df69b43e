// A web shop whose locks and jobs an operator can see and steer. The log is in the shop's own Redis. Its invoices and
// stock counts are in PostgreSQL, written through EF Core in fenced transactions:
//
//     redis-server --appendonly yes --appendfsync always
//     dotnet run --project samples/OrderShop -- password=secret urls=http://localhost:8081 \
//         "db=Host=localhost;Username=postgres"
//
// Let one invoice hang, and another wait for it:
//
//     curl -X POST 'localhost:8081/invoices/1?seconds=3600' &
//     curl -X POST localhost:8081/invoices/2
//
// Log in at http://localhost:8081/coord, find the holder under Locks, and free it. Under Jobs, pause Stock and run
// Report, which fails until the folder `reports` exists. /metrics and /health tell the same, and so do `./coord locks`
// and `./coord jobs`. A second shop needs ports of its own: port=11112 clientPort=2182 urls=http://localhost:8082.
using System.Net;
using Microsoft.EntityFrameworkCore;
using OpenTelemetry.Metrics;
using OrderShop;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using StackExchange.Redis;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager given = builder.Configuration;
if (given["password"] is not { Length: > 0 } password)
{
    Console.Error.WriteLine("Choose a password for the support staff: password=SECRET");
    return 2;
}

if (given["db"] is not { Length: > 0 } database)
{
    Console.Error.WriteLine("Name the shop's PostgreSQL: db=CONNECTION-STRING");
    return 2;
}

var redis = ConfigurationOptions.Parse(given["redis"] ?? "localhost:6379");
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(silo => silo
    .UseRedisClustering(clustering => clustering.ConfigurationOptions = redis)
    .ConfigureEndpoints(IPAddress.Loopback, given.GetValue("port", 11111), gatewayPort: 0)
    .AddRedisGrainStorage("coord", store => (store.ConfigurationOptions, store.DeleteStateOnClear) = (redis, true))
    .AddCoord(coord => (coord.GrainStorage, coord.ClientPort) = ("coord", given.GetValue("clientPort", 2181))));
builder.Services.AddDbContext<ShopDb>(db => db.UseNpgsql(database, npgsql => npgsql.EnableRetryOnFailure()));
builder.Services.AddCoordJob<Stock>("Stock", "*/2 * * * * *");
builder.Services.AddCoordJob<Report>(
    "Report", "0 3 * * *", job => (job.Timeout, job.Retries) = (TimeSpan.FromHours(1), 2));
builder.Services.AddHealthChecks().AddCoordJobs();
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddCoordInstrumentation().AddPrometheusExporter());
builder.Services.AddAuthorization().AddAuthentication().AddCookie(cookie => cookie.LoginPath = "/login");

WebApplication app = builder.Build();
app.MapCoordDashboard().RequireAuthorization(policy => policy.RequireRole(Login.Support));
app.MapPrometheusScrapingEndpoint();
app.MapHealthChecks("/health");
app.MapLogin(password);
app.MapPost("/invoices/{order:int}", async (int order, CoordDataSource coord, ShopDb db, ushort seconds = 0) =>
{
    await using CoordHandle held = await coord.CreateLock("/shop/invoices").AcquireAsync(TimeSpan.FromMinutes(10));
    try
    {
        // This stands for a call to a payment provider. It comes before the transaction, which must not idle.
        await Task.Delay(TimeSpan.FromSeconds(seconds), held.HandleLostToken);
        int number = await db.InvoiceAsync(order, held);
        return Results.Text($"order {order} has its invoice, number {number}, token {held.FencingToken}\n");
    }
    catch (Exception e) when (e is OperationCanceledException or NotHeldException)
    {
        return Results.Text($"order {order} has lost the lock\n", statusCode: StatusCodes.Status409Conflict);
    }
});
await using (AsyncServiceScope scope = app.Services.CreateAsyncScope())
{
    await scope.ServiceProvider.GetRequiredService<ShopDb>().CreateTablesAsync();
}

await app.RunAsync();
return 0;
