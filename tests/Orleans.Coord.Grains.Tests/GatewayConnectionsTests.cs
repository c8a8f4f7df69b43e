using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Which ends of a gateway's connection start a disconnect grace.</summary>
public sealed class GatewayConnectionsTests
{
    [Theory]
    [InlineData("close", true)]
    [InlineData("reset", true)]
    [InlineData("keep-alive", false)]
    [InlineData("gateway", false)]
    public async Task Only_the_clients_own_close_counts(string end, bool counts)
    {
        var clients = new GatewayConnections();
        await using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        var builder = new ConnectionBuilder(services);
        clients.WatchInbound(builder);
        var served = new TaskCompletionSource();
        builder.Run(_ => served.Task);
        var input = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        await using var connection = new DefaultConnectionContext("id", new Duplex(input.Reader, input.Writer), null!);
        Task running = builder.Build()(connection);
        CancellationToken closed = Assert.Single(clients.Open).Value;

        // As Orleans' sockets end their input.
        await input.Writer.CompleteAsync(end switch
        {
            "reset" => new ConnectionResetException(end),
            "keep-alive" => new SocketException((int)SocketError.TimedOut),
            "gateway" => new ConnectionAbortedException(),
            _ => null,
        });
        served.SetResult();
        await running;

        Assert.Equal(counts, closed.IsCancellationRequested);
        Assert.Empty(clients.Open);
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
