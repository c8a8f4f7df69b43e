using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Orleans.Coord.Client.Tests;

/// <summary>One name that stands for several members.</summary>
public sealed class AddressTests : IDisposable
{
    private static readonly IPAddress[] Members =
        [IPAddress.Parse("127.0.0.1"), IPAddress.Parse("127.0.0.2"), IPAddress.Parse("127.0.0.3")];

    private readonly CoordClientOptions _options = new() { AttemptTimeout = Eventually.Patience };
    private readonly List<TcpListener> _listeners = [];
    private readonly int _port;

    public AddressTests()
    {
        foreach (IPAddress member in Members)
        {
            _listeners.Add(new(member, _port));
            _listeners[^1].Start();
            _port = ((IPEndPoint)_listeners[^1].LocalEndpoint).Port;
        }

        _options.ConnectionString = $"ensemble:{_port}";
    }

    public void Dispose() => _listeners.ForEach(static listener => listener.Dispose());

    [Fact]
    public void Each_address_has_its_turn_and_the_last_one_comes_last()
    {
        // Name servers rotate their answers.
        Dialer dialer = NewDialer(static () => [.. Members.OrderBy(static _ => Random.Shared.Next())]);
        IPAddress[] reached = [.. Enumerable.Range(0, 30).Select(_ => Reach(dialer))];
        Assert.Equal(3, reached[..3].Distinct().Count());
        Assert.Equal(reached[..^3], reached[3..]);
    }

    [Fact]
    public void An_address_that_refuses_costs_no_attempt_and_one_that_is_gone_is_not_tried()
    {
        _listeners[0].Stop();
        IPAddress[] listed = Members;
        Dialer dialer = NewDialer(() => listed);
        Assert.Equal(Members[1..].ToHashSet(), [Reach(dialer), Reach(dialer), Reach(dialer)]);
        listed = Members[..2];
        Assert.Equal([Members[1], Members[1]], [Reach(dialer), Reach(dialer)]);
        _listeners[1].Stop();
        Assert.Equal(
            SocketError.ConnectionRefused, Assert.ThrowsAny<SocketException>(() => Reach(dialer)).SocketErrorCode);
    }

    private Dialer NewDialer(Func<IPAddress[]> resolve) =>
        new(_options, NullLogger.Instance) { Resolve = _ => resolve() };

    private IPAddress Reach(Dialer dialer)
    {
        using var attempt = new Attempt(_options, CancellationToken.None);
        using var transport = (SocketTransport)dialer.Open(dialer.Next(), attempt);
        return ((IPEndPoint)transport.Socket.RemoteEndPoint!).Address;
    }
}
