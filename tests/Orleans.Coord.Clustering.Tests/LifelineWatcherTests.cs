using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Server.Clustered;

namespace Orleans.Coord.Clustering.Tests;

public sealed class LifelineWatcherTests
{
    [Theory]
    [InlineData(40000, true)]
    [InlineData(40001, false)]
    public async Task A_watcher_compares_the_source_that_arrives_together_with_the_greeting(int seenPort, bool isDirect)
    {
        await using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        var port = new ConnectionBuilder(services);
        LifelineWatcher.Accept(port);
        (Pipe toWatcher, Pipe fromWatcher) = (new(), new());
        await using var connection = new DefaultConnectionContext
        {
            Transport = new Duplex(toWatcher.Reader, fromWatcher.Writer),
            RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, seenPort),
        };
        string source = Lifelines.SourceOf(new IPEndPoint(IPAddress.Loopback, 40000));
        byte[] hello = [.. Lifelines.Greeting, .. Encoding.ASCII.GetBytes($"{source}\n")];
        await toWatcher.Writer.WriteAsync(hello);
        await toWatcher.Writer.CompleteAsync();

        await port.Build()(connection);

        byte[] answer = new byte[Lifelines.Direct.Length];
        await fromWatcher.Reader.AsStream().ReadExactlyAsync(answer);
        Assert.Equal((isDirect ? Lifelines.Direct : Lifelines.Indirect).ToArray(), answer);
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
