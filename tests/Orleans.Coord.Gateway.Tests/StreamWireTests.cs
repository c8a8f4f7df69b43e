using System.IO.Pipelines;
using System.Net;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>A gateway that does not listen serves connections that somebody else has accepted.</summary>
public sealed class StreamWireTests : IAsyncDisposable
{
    private readonly FakeFrontend _frontend = new();
    private readonly Pipe _requests = new();
    private readonly Pipe _replies = new();
    private readonly CancellationTokenSource _broken = new();
    private readonly GatewayServer _gateway;
    private readonly Task _serving;

    public StreamWireTests()
    {
        _gateway = new GatewayServer(new GatewayOptions(), _frontend, new TestLog());
        _serving = _gateway.ServeAsync(
            new StreamWire(_requests.Reader.AsStream(), _replies.Writer.AsStream(), [("x509", "CN=a")], _broken.Token),
            IPEndPoint.Parse("[::ffff:192.0.2.1]:7"));
    }

    [Fact]
    public async Task A_word_is_answered_after_the_client_has_closed_its_half()
    {
        await _requests.Writer.WriteAsync("ruok"u8.ToArray());
        await _requests.Writer.CompleteAsync();
        using var answer = new StreamReader(_replies.Reader.AsStream());
        Assert.Equal("imok", await answer.ReadToEndAsync().WaitAsync(Eventually.Patience));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Unread_replies_count_until_the_connection_breaks_or_the_gateway_stops(bool breaks)
    {
        await _requests.Writer.WriteAsync((byte[])[.. Wire.ConnectFrame(), .. Wire.Request(1, bodyBytes: 500_000)]);
        await Eventually.TrueAsync(() => _gateway.Budgets.Replies.Bytes > 400_000, "the reply to count");
        Replication.IClientConnection served = Assert.Single(_frontend.Connections);
        Assert.Equal(("192.0.2.1:7", ("x509", "CN=a")), ($"{served.RemoteEndPoint}", served.TransportIdentities[0]));

        await (breaks ? _broken.CancelAsync() : _gateway.StopAsync());
        await _serving.WaitAsync(Eventually.Patience);
        Assert.Equal((0, 0, 1), (_gateway.Budgets.Replies.Bytes, _gateway.Connections, _frontend.Gone.Count));
    }

    public async ValueTask DisposeAsync()
    {
        await _gateway.DisposeAsync();
        _broken.Dispose();
    }
}
