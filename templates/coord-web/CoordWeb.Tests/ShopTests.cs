using System.Net;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;
using Orleans.Coord.Testing;

namespace CoordWeb.Tests;

/// <summary>The real program, with a server in memory in place of the database.</summary>
public sealed class ShopTests
{
    [Fact]
    public async Task An_order_cannot_be_paid_while_another_replica_has_it()
    {
        await using WebApplicationFactory<Program> app = new WebApplicationFactory<Program>().WithWebHostBuilder(
            web => web.ConfigureServices(services =>
            {
                services.UseCoordTestServer();
                services.AddScoped<IOrders, OrdersInMemory>();
            }));
        using HttpClient http = app.CreateClient();
        await using CoordDataSource other = app.Services.GetRequiredService<CoordTestServer>().CreateDataSource();

        await using (await other.CreateLock("/orders/7").AcquireAsync())
        {
            Assert.Equal(HttpStatusCode.Conflict, (await http.PostAsync("/orders/7/pay", null)).StatusCode);
            Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/orders/8/pay", null)).StatusCode);
        }

        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/orders/7/pay", null)).StatusCode);
        Assert.Equal("Healthy", await http.GetStringAsync("/health"));
    }
}
