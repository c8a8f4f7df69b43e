using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Architecture.Tests.Compatibility;

/// <summary>The forwards for programs of 11e2f10 do what those programs expect.</summary>
public sealed class ForwardTests
{
    [Fact]
    public async Task The_former_names_elect_and_write()
    {
        CancellationToken none = CancellationToken.None;
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        await using var source = new CoordClientSource(
            new CoordClientOptions { ConnectionString = server.ConnectionString });
        CoordClient client = await source.GetAsync(cancellation: none);

        var value = new SharedValue(client, "/value");
        await value.SetAsync(new byte[] { 1 }, cancellation: none);
        var election = new LeaderElection(client, "/leader", "ann");
        await election.RunAsync(
            async (leadership, lost) =>
            {
                Assert.Equal("ann", (await election.GetLeaderAsync(lost))!.Identifier);
                await leadership.GuardedTransaction().Set("/value", new byte[] { 2 }).CommitAsync(cancellation: lost);
            },
            cancellation: none);

        await using CoordClient other = await CoordClient.ConnectAsync(server.ConnectionString, cancellation: none);
        ZnodeData read = await other.GetAsync("/value", ReadMode.Linearizable, cancellation: none);
        Assert.Equal([2], read.Data.ToArray());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_container_gives_the_same_sessions_under_both_names(bool fromOptions)
    {
        await using CoordTestServer server = await CoordTestServer.StartAsync();
        var services = new ServiceCollection();
        _ = fromOptions
            ? services.AddCoordClient(new CoordClientOptions { ConnectionString = server.ConnectionString })
            : services.AddCoordClient(new ConfigurationBuilder()
                .AddInMemoryCollection([new("ConnectionString", server.ConnectionString)]).Build());
        await using ServiceProvider provider = services.BuildServiceProvider();

        CoordClient client = await provider.GetRequiredService<CoordClientSource>().GetAsync();

        Assert.Same(provider.GetRequiredService<CoordDataSource>().Current, client);
    }
}
