// A worker that may run several times, but only one works at a time. In two or more shells:
//
//     ./coord up
//     dotnet run --project samples/Workers -- lead 127.0.0.1:2181 ann
//     dotnet run --project samples/Workers -- lead 127.0.0.1:2181 bob
//
// Kill the one that leads: the other takes over as soon as the session of the first has timed out, or at once after
// Ctrl-C.
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

internal static class Leader
{
    public static async Task<int> RunAsync(string[] args)
    {
        if (args.Length != 2)
        {
            Console.Error.WriteLine("usage: Workers lead HOST:PORT NAME");
            return 2;
        }

        string name = args[1];
        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, e) =>
        {
            e.Cancel = true;
            stop.Cancel();
        };
        await using var sessions = new CoordDataSource(
            new CoordClientOptions { ConnectionString = args[0], SessionTimeout = TimeSpan.FromSeconds(4) });
        try
        {
            await foreach (CoordClient client in sessions.WatchAsync(stop.Token))
            {
                try
                {
                    Console.WriteLine($"{name}: stands for election");
                    var election = new CoordElection(client, "/samples/leader", name);
                    await election.RunAsync(async (leadership, lost) =>
                    {
                        Console.WriteLine($"{name}: leads, token {leadership.FencingToken}");
                        while (true)
                        {
                            // The work stops with the token, before another candidate can lead.
                            await Task.Delay(TimeSpan.FromSeconds(1), lost);
                        }
                    }, stop.Token);
                }
                catch (SessionLostException)
                {
                    Console.WriteLine($"{name}: the session was lost");
                }
                catch (OperationCanceledException) when (client.SessionLost.IsCancellationRequested)
                {
                    Console.WriteLine($"{name}: the leadership was lost with the session");
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Console.WriteLine($"{name}: stopped");
        }

        return 0;
    }
}
