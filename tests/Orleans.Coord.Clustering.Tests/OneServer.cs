using Orleans.Coord.Client;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>A coordination service for all tests of a class.</summary>
public sealed class OneServer : IAsyncLifetime
{
    public CoordTestServer Server { get; private set; } = null!;

    public string ConnectionString => Server.ConnectionString;

    internal CoordDataSource Clients { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Server = await CoordTestServer.StartAsync();
        Clients = Server.CreateDataSource(static options => options.ConnectTimeout = Timeout.InfiniteTimeSpan);
    }

    public async ValueTask DisposeAsync()
    {
        await Clients.DisposeAsync();
        await Server.DisposeAsync();
    }
}
