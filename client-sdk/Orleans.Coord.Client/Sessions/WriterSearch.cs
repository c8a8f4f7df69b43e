using System.Net;

namespace Orleans.Coord.Client;

/// <summary>Moves a session from a server that accepts no writes to one that does.</summary>
internal sealed class WriterSearch(CoordClientOptions options, Dialer dialer)
{
    /// <summary>
    /// Asks one server after the other until one accepts writes. Then it ends the connection, and the session resumes
    /// on that server.
    /// </summary>
    public void Start(Connection connection, CancellationToken stop)
    {
        IPEndPoint? present = dialer.LastAddress;
        OwnThread.RunAfter(Task.CompletedTask, () =>
        {
            while (!connection.Lost.IsCompleted && !TryMove(connection, present, stop))
            {
                OwnThread.Sleep(options.MaxReconnectDelay * Random.Shared.NextDouble(), options.TimeProvider, stop);
            }
        });
    }

    private bool TryMove(Connection connection, IPEndPoint? present, CancellationToken stop)
    {
        DnsEndPoint server = dialer.Next();
        using var attempt = new Attempt(options, stop);
        try
        {
            using Transport transport = dialer.Open(server, attempt);
            if (!Equals(dialer.LastAddress, present) && TakesWrites(transport))
            {
                dialer.Again(server);
                connection.Abort("moving to a server that accepts writes");
                return true;
            }
        }
        catch (Exception e)
        {
            dialer.NoteFailure(server, attempt, e);
        }

        return false;
    }

    // With ZooKeeper's word `isro`. The server closes the connection after its answer.
    private static bool TakesWrites(Transport transport)
    {
        transport.Write("isro"u8);
        byte[] answer = new byte[2];
        transport.ReadExactly(answer);
        return answer.AsSpan().SequenceEqual("rw"u8);
    }
}
