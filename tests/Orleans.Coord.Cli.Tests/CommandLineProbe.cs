using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Runs command lines without a terminal and keeps what they print.</summary>
internal sealed class CommandLineProbe
{
    private static readonly ConcurrentBag<Socket> _bound = [];

    public StringWriter Out { get; } = new() { NewLine = "\n" };

    public StringWriter Error { get; } = new() { NewLine = "\n" };

    public Dictionary<string, string> Environment { get; } = [];

    public byte[] Input { get; set; } = [];

    /// <summary>An address where nobody listens.</summary>
    public static string DeadServer()
    {
        // The port stays bound, or the server of a test that runs at the same time could get it.
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _bound.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket.LocalEndPoint!.ToString()!;
    }

    public Task<int> RunAsync(params string[] arguments) => new CommandRunner(
        new Terminal { Out = Out, Error = Error, OpenInput = () => new MemoryStream(Input) },
        Environment.GetValueOrDefault).RunAsync(arguments);
}
