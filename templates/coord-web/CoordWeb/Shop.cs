using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace CoordWeb;

/// <summary>What the application does. The tests add it to a host that has no database.</summary>
public static class Shop
{
    public static void AddShop(this IServiceCollection services)
    {
        services.AddCoordJob<Report>("Report", "*/5 * * * *");
        services.AddHealthChecks().AddCoordJobs();
    }

    public static void MapShop(this IEndpointRouteBuilder routes) => routes.MapPost("/orders/{id:int}/pay", PayAsync);

    private static async Task<IResult> PayAsync(int id, CoordDataSource coord, CancellationToken aborted)
    {
        // One request at a time has an order, on whichever replica it arrives.
        await using CoordHandle? held = await coord.CreateLock($"/orders/{id}").TryAcquireAsync(aborted);
        if (held is null)
        {
            return Results.Conflict($"Somebody is paying order {id}.");
        }

        // Your work goes here. Stop when held.HandleLostToken is cancelled, and store the token with your writes.
        return Results.Ok(new { Order = id, held.FencingToken });
    }
}
