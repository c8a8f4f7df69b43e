using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The routes below <c>/namespaces</c>. A member of a namespace has no admin port, so its silo serves all its routes
/// below <c>/namespaces/NAME</c>. The name is in the path and not in the query, because a silo that ignored it would
/// act on the default tree.
/// </summary>
/// <param name="find">Null while the silo carries no namespaces.</param>
/// <param name="front">The silo's own rules of access, which apply to its members too.</param>
internal sealed class AdminNamespaces(Func<INamespaceAdmin?> find, AdminFront front)
{
    private const string Name = "namespaces";

    /// <summary>Adds the routes.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        // A restore asks this first, so that it learns of a wrong token before it reads for an hour.
        routes.MapGet("/namespaces", context => WithSiloAsync(
            context, silo => context.WriteJsonAsync(new JsonObject { ["silo"] = silo.Silo, ["error"] = null })))
            .WithMetadata(AdminPolicy.Change(Name));
        routes.MapPost("/namespaces/{space}/seed", context => WithSiloAsync(context, silo => SeedAsync(context, silo)))
            .WithMetadata(AdminPolicy.Change("restore"));

        // The member's own route says what it asks of its callers.
        routes.Map("/namespaces/{space}/{**rest}", context => WithSiloAsync(context, silo => PassAsync(context, silo)))
            .WithMetadata(AdminPolicy.Page);
    }

    private static string SpaceOf(HttpContext context) => (string)context.Request.RouteValues["space"]!;

    private static async Task SeedAsync(HttpContext context, INamespaceAdmin silo)
    {
        long Number(string key) =>
            long.TryParse(context.Request.Query[key], NumberStyles.None, CultureInfo.InvariantCulture, out long value)
                ? value
                : throw new GridRefusedException($"The query needs {key}, a decimal number.");

        // The host knows whether its disk has room.
        context.AllowBody(bytes: null);
        try
        {
            Seed seed = await silo.SeedAsync(
                SpaceOf(context), context.Request.Body, Number("above_zxid"), Number("memory_bytes"),
                context.RequestAborted);
            context.Response.ContentType = "application/json; charset=utf-8";
            await context.Response.Body.WriteAsync(GridZnodes.Write(seed), context.RequestAborted);
        }
        catch (GridRefusedException e)
        {
            await context.WriteErrorAsync("restore", StatusCodes.Status409Conflict, e.Message);
        }
    }

    private Task WithSiloAsync(HttpContext context, Func<INamespaceAdmin, Task> answer) => find() is { } silo
        ? answer(silo)
        : context.WriteErrorAsync(
            Name, StatusCodes.Status404NotFound,
            "This silo carries no namespaces. That needs the Orleans host, disks, and a place in the cluster");

    private Task PassAsync(HttpContext context, INamespaceAdmin silo)
    {
        string name = SpaceOf(context);
        if (silo.FindMember(name)?.AdminBehind(front) is not { } member)
        {
            return context.WriteErrorAsync(
                Name, StatusCodes.Status404NotFound,
                $"No member of namespace {name} runs on silo {silo.Silo}. `coord namespace show {name}` lists the "
                + "silos that have one");
        }

        HttpRequest request = context.Request;
        int end = $"/{Name}/{name}".Length;
        (request.PathBase, request.Path) = (new(request.Path.Value![..end]), new(request.Path.Value![end..]));
        request.RouteValues = [];
        context.SetEndpoint(null);
        return member(context);
    }
}

/// <summary>What a silo's admin port shares with the members behind it.</summary>
/// <param name="Wire">Its connections.</param>
/// <param name="Access">Decides who is answered.</param>
/// <param name="HasDashboard">Whether the dashboard is on.</param>
internal sealed record AdminFront(AdminWire Wire, AdminAccess Access, bool HasDashboard);
