using Microsoft.EntityFrameworkCore;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace CoordWeb;

/// <summary>What the application does.</summary>
public static class Shop
{
    public static void AddShop(this IServiceCollection services)
    {
        services.AddDbContext<ShopDb>((all, db) => db.UseNpgsql(
            all.GetRequiredService<IConfiguration>().GetConnectionString("db"),
            npgsql => npgsql.EnableRetryOnFailure()));
        services.AddScoped<IOrders, Orders>();
        services.AddHostedService<CreateTables>();
        services.AddCoordJob<Report>("Report", "*/5 * * * *");
        services.AddHealthChecks().AddCoordJobs();
    }

    public static void MapShop(this IEndpointRouteBuilder routes) => routes.MapPost("/orders/{id:int}/pay", PayAsync);

    private static async Task<IResult> PayAsync(
        int id, CoordDataSource coord, IOrders orders, CancellationToken aborted)
    {
        // One request at a time has an order, on whichever replica it arrives.
        await using CoordHandle? held = await coord.CreateLock($"/orders/{id}").TryAcquireAsync(aborted);
        if (held is null)
        {
            return Results.Conflict($"Somebody is paying order {id}.");
        }

        try
        {
            return Results.Ok(await orders.PayAsync(id, held, aborted));
        }
        catch (NotHeldException)
        {
            return Results.Conflict($"This replica has lost order {id}. Try again.");
        }
    }
}
