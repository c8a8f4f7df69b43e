// A web shop whose locks and jobs an operator can see and steer. It needs only PostgreSQL, where it also writes its
// invoices and stock counts, through EF Core in fenced transactions:
//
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
// and `./coord jobs`, with `--database` and the same string. A second shop needs only other urls.
using Microsoft.EntityFrameworkCore;
using OpenTelemetry.Metrics;
using OrderShop;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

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

builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.AddCoordPostgres(database, coord =>
{
    // Optional: a port for ZooKeeper's clients, and for `coord` without --database.
    if (given["clientPort"] is { } port)
    {
        coord.Settings["ClientPort"] = port;
    }
});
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
