using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Passes one connection on. From the first request with a given text on, it holds back the answers.</summary>
internal sealed class HoldingRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TaskCompletionSource _holds = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _text;

    public HoldingRelay(string server, string text)
    {
        _text = Encoding.UTF8.GetBytes(text);
        _listener.Start();
        _ = RunAsync(IPEndPoint.Parse(server));
    }

    public string Address => $"{_listener.LocalEndpoint}";

    public Task Holds => _holds.Task;

    public void Release() => _released.TrySetResult();

    public void Dispose() => _listener.Dispose();

    private async Task RunAsync(IPEndPoint address)
    {
        using TcpClient client = await _listener.AcceptTcpClientAsync();
        using var server = new TcpClient();
        await server.ConnectAsync(address);
        await Task.WhenAny(PassAsync(client, server, areAnswers: false), PassAsync(server, client, areAnswers: true));
    }

    private async Task PassAsync(TcpClient from, TcpClient to, bool areAnswers)
    {
        byte[] buffer = new byte[65536];
        while (await from.GetStream().ReadAsync(buffer) is > 0 and int count)
        {
            if (areAnswers && Holds.IsCompleted)
            {
                await _released.Task;
            }
            else if (!areAnswers && buffer.AsSpan(0, count).IndexOf(_text) >= 0)
            {
                _holds.TrySetResult();
            }

            await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
