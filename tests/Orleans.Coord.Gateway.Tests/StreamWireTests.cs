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
    [InlineData("192.0.2.1:7", "ip", "stranger", "dump", false)]
    [InlineData("192.0.2.1:7", "ip", "stranger", "srvr", true)]
    [InlineData("192.0.2.1:7", null, null, "cons", false)]
    [InlineData("192.0.2.1:7", "x509", "CN=a", "dump", true)]
    [InlineData("127.0.0.1:7", null, null, "dump", true)]
    [InlineData("127.0.0.6:7", null, null, "dump", false)]
    public async Task A_client_that_is_carried_from_the_network_does_not_get_the_words_of_the_loopback(
        string client, string? scheme, string? id, string word, bool isAnswered)
    {
        await using var gateway = new GatewayServer(new() { KeepsWordsLocal = true }, _frontend, new TestLog());
        (Pipe requests, Pipe replies) = (new(), new());
        _ = gateway.ServeAsync(
            new StreamWire(
                requests.Reader.AsStream(), replies.Writer.AsStream(), scheme is null ? [] : [(scheme, id!)],
                _broken.Token),
            IPEndPoint.Parse(client));
        await requests.Writer.WriteAsync(System.Text.Encoding.ASCII.GetBytes(word));
        await requests.Writer.CompleteAsync();
        using var reader = new StreamReader(replies.Reader.AsStream());
        string answer = await reader.ReadToEndAsync().WaitAsync(Eventually.Patience);
        Assert.NotEmpty(answer);
        Assert.Equal(isAnswered, !answer.Contains("not in the whitelist", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Unread_replies_count_until_the_connection_breaks_or_the_gateway_stops(bool breaks)
    {
        await _requests.Writer.WriteAsync((byte[])[.. Wire.ConnectFrame(), .. Wire.Request(1, bodyBytes: 500_000)]);
        await Eventually.TrueAsync(() => _gateway.Reports.Budgets.Replies.Bytes > 400_000, "the reply to count");
        Replication.IClientConnection served = Assert.Single(_frontend.Connections);
        Assert.Equal(("192.0.2.1:7", ("x509", "CN=a")), ($"{served.RemoteEndPoint}", served.TransportIdentities[0]));

        await (breaks ? _broken.CancelAsync() : _gateway.StopAsync());
        await _serving.WaitAsync(Eventually.Patience);
        Assert.Equal((0, 0, 1), (_gateway.Reports.Budgets.Replies.Bytes, _gateway.Connections, _frontend.Gone.Count));
    }

    public async ValueTask DisposeAsync()
    {
        await _gateway.DisposeAsync();
        _broken.Dispose();
    }
}
