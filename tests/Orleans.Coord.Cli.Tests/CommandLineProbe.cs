using System.Net;
using System.Net.Sockets;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Runs command lines without a terminal and keeps what they print.</summary>
internal sealed class CommandLineProbe
{
    public StringWriter Out { get; } = new();

    public StringWriter Error { get; } = new();

    public Dictionary<string, string> Environment { get; } = [];

    public byte[] Input { get; set; } = [];

    /// <summary>An address where nobody listens.</summary>
    public static string DeadServer()
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        listener.Stop();
        return $"127.0.0.1:{port}";
    }

    public Task<int> RunAsync(params string[] arguments) => new CommandRunner(
        new Terminal { Out = Out, Error = Error, OpenInput = () => new MemoryStream(Input) },
        Environment.GetValueOrDefault).RunAsync(arguments);
}
