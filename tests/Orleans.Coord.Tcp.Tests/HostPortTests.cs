namespace Orleans.Coord.Tcp.Tests;

public sealed class HostPortTests
{
    [Theory]
    [InlineData("a.example:2181", "a.example", 2181)]
    [InlineData("[2001:db8::1]:65535", "2001:db8::1", 65535)]
    [InlineData("a.example", "a.example", null)]
    [InlineData("[::1]", "::1", null)]
    [InlineData("::1", "::1", null)]
    public void An_address_is_read_and_written_alike(string text, string host, int? port)
    {
        Assert.True(HostPort.TryParse(text, out string readHost, out int? readPort));
        Assert.Equal((host, port), (readHost, readPort));
        Assert.Equal(text, port is { } given ? HostPort.Format(host, given) : text);
    }

    [Theory]
    [InlineData("")]
    [InlineData(":2181")]
    [InlineData("a:")]
    [InlineData("a:0")]
    [InlineData("a:65536")]
    [InlineData("a:+1")]
    [InlineData("[::1]:x")]
    public void Anything_else_is_refused(string text) => Assert.False(HostPort.TryParse(text, out _, out _));
}
