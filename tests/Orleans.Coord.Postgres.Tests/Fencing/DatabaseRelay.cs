using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace Orleans.Coord.Postgres.Tests.Fencing;

/// <summary>Passes connections on to a database. It counts round trips, and can lose a commit's answer.</summary>
internal sealed class DatabaseRelay : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int _target;
    private int _roundTrips;
    private int _commitsToLose;

    public DatabaseRelay(string database)
    {
        _listener.Start();
        var settings = new NpgsqlConnectionStringBuilder(database);
        _target = settings.Port;
        settings.Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        ConnectionString = settings.ConnectionString;
        _ = AcceptAsync();
    }

    public string ConnectionString { get; }

    public int RoundTrips => Volatile.Read(ref _roundTrips);

    /// <summary>The next commit happens, but its connection breaks before the answer.</summary>
    public void LoseNextCommit() => Volatile.Write(ref _commitsToLose, 1);

    public ValueTask DisposeAsync()
    {
        _listener.Dispose();
        return default;
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task RelayAsync(TcpClient accepted)
    {
        using TcpClient client = accepted;
        using var server = new TcpClient { NoDelay = client.NoDelay = true };
        await server.ConnectAsync(IPAddress.Loopback, _target);
        (bool isAsked, bool losesAnswer) = (false, false);
        await Task.WhenAny(
            PassAsync(client, server, request =>
            {
                isAsked = true;
                losesAnswer = request.Span.EndsWith("COMMIT\0"u8) && Interlocked.Exchange(ref _commitsToLose, 0) == 1;
                return true;
            }),
            PassAsync(server, client, _ =>
            {
                if (Interlocked.Exchange(ref isAsked, false))
                {
                    Interlocked.Increment(ref _roundTrips);
                }

                return !losesAnswer;
            }));
    }

    private static async Task PassAsync(TcpClient from, TcpClient to, Func<ReadOnlyMemory<byte>, bool> passes)
    {
        byte[] buffer = new byte[1 << 16];
        while (await from.GetStream().ReadAsync(buffer) is > 0 and var count && passes(buffer.AsMemory(0, count)))
        {
            await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
