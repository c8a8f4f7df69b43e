using System.Diagnostics;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Holder;

/// <summary>
/// Takes the lock /locks/NAME, keeps it until it is lost, and asks again. It prints <c>WORD NAME TOKEN SESSION TIME</c>
/// with the words held and lost. The time is that of the machine's monotonic clock, in seconds.
/// </summary>
internal static class Contender
{
    public static void Say(string word, string name, long token, long session = 0) =>
        Console.WriteLine($"{word} {name} {token} {session} {Stopwatch.GetElapsedTime(0).TotalSeconds:F6}");

    /// <summary>Unless the time is zero, the holder creates /journal/NAME/TOKEN-NUMBER with guarded writes.</summary>
    public static async Task RunAsync(CoordDataSource source, string name, TimeSpan writeEvery)
    {
        while (true)
        {
            try
            {
                await HoldAsync(await source.GetAsync(), name, writeEvery);
            }
            catch (Exception e) when (e is CoordException or OperationCanceledException or ObjectDisposedException)
            {
                Console.WriteLine($"# {name}: {e.Message}");
                await Task.Delay(50);
            }
        }
    }

    private static async Task HoldAsync(CoordClient client, string name, TimeSpan writeEvery)
    {
        if (writeEvery > TimeSpan.Zero)
        {
            await client.EnsurePathAsync($"/journal/{name}");
        }

        await using CoordHandle held = await new CoordLock(client, $"/locks/{name}").AcquireAsync();
        Say("held", name, held.FencingToken, client.SessionId);
        TimeSpan pause = writeEvery > TimeSpan.Zero ? writeEvery : Timeout.InfiniteTimeSpan;
        while (!held.HandleLostToken.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(pause, held.HandleLostToken);
                await held.CreateGuardedTransaction()
                    .Create($"/journal/{name}/{held.FencingToken}-", default, CreateMode.PersistentSequential)
                    .CommitAsync();
            }
            catch (Exception e) when (e is CoordException or OperationCanceledException)
            {
                Console.WriteLine($"# {name}: {e.Message}");
            }
        }

        Say("lost", name, held.FencingToken, client.SessionId);
    }
}
