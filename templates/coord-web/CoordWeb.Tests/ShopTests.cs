using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Coord.Testing;

namespace CoordWeb.Tests;

/// <summary>The application against a real server, which runs in this process in place of the database.</summary>
public sealed class ShopTests
{
    [Fact]
    public async Task An_order_cannot_be_paid_while_another_replica_has_it()
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using WebApplication app = await StartAsync(server);
        await using CoordDataSource other = server.CreateDataSource();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        await using (await other.CreateLock("/orders/7").AcquireAsync())
        {
            Assert.Equal(HttpStatusCode.Conflict, (await http.PostAsync("/orders/7/pay", null)).StatusCode);
            Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/orders/8/pay", null)).StatusCode);
        }

        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/orders/7/pay", null)).StatusCode);
        await app.StopAsync();
    }

    private static async Task<WebApplication> StartAsync(CoordTestServer server)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Services.AddCoordClient(options => options.ConnectionString = server.ConnectionString);
        builder.Services.AddShop();
        builder.Services.AddScoped<IOrders, OrdersInMemory>();
        WebApplication app = builder.Build();
        app.MapShop();
        await app.StartAsync();
        return app;
    }
}
