using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace Orleans.Coord.Client.Tests;

public sealed class BlockingStreamTests : IDisposable
{
    private readonly Socket _near = new(SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 16 * 1024 };
    private readonly NetworkStream _far;
    private readonly BlockingStream _stream;

    public BlockingStreamTests()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        _near.Connect(listener.LocalEndpoint);
        _far = new(listener.AcceptSocket(), ownsSocket: true);
        _stream = new(_near, ownsSocket: true);
    }

    public void Dispose()
    {
        _stream.Dispose();
        _near.Dispose();
        _far.Dispose();
    }

    [Fact]
    public async Task More_than_the_socket_holds_arrives_whole_and_then_the_end()
    {
        byte[] sent = RandomNumberGenerator.GetBytes(8_000_000);
        OwnThread.RunAfter(Task.CompletedTask, () =>
        {
            _stream.Write(sent);
            _stream.Dispose();
        });
        using var received = new MemoryStream();
        await _far.CopyToAsync(received).Soon();
        Assert.True(received.ToArray().AsSpan().SequenceEqual(sent));
    }

    [Fact]
    public void A_silent_peer_makes_reads_and_writes_time_out()
    {
        _near.ReceiveTimeout = _near.SendTimeout = 20;
        Assert.Equal(SocketError.TimedOut, CauseOf(() => _stream.ReadByte()));
        Assert.Equal(SocketError.TimedOut, CauseOf(() => _stream.Write(new byte[64_000_000])));
    }

    [Fact]
    public void A_reset_is_an_error_and_not_the_end()
    {
        _far.Socket.Close(timeout: 0);
        Assert.Equal(SocketError.ConnectionReset, CauseOf(() => _stream.ReadByte()));
    }

    private static SocketError CauseOf(Action call) =>
        Assert.IsType<SocketException>(Assert.Throws<IOException>(call).InnerException).SocketErrorCode;
}
