using System.Diagnostics;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>Holds a lock of this process's own for as long as it runs, and says whenever it has lost it.</summary>
public static class Holder
{
    public static async Task RunAsync(CoordDataSource coord, string silo, CancellationToken stopping)
    {
        string name = $"{silo}-{Environment.ProcessId}";
        for (; !stopping.IsCancellationRequested; await Task.Delay(300, CancellationToken.None))
        {
            try
            {
                await HoldAsync(coord.CreateLock($"/holders/{name}"), name, stopping);
            }
            catch (Exception e) when (!stopping.IsCancellationRequested)
            {
                Console.WriteLine($"the holder failed with {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}");
            }
        }
    }

    private static async Task HoldAsync(CoordLock mutex, string name, CancellationToken stopping)
    {
        await using CoordHandle hold = await mutex.AcquireAsync(cancellationToken: stopping);
        for (long begun = Stopwatch.GetTimestamp(); hold.IsHeld; begun = Stopwatch.GetTimestamp())
        {
            Facts.Print("holding", begun, name, token: hold.FencingToken);
            await Task.Delay(200, stopping);
        }

        stopping.ThrowIfCancellationRequested();
        Facts.Print("lock-lost", Stopwatch.GetTimestamp(), name, token: hold.FencingToken);
        Console.WriteLine($"lost the lock with token {hold.FencingToken}");
    }
}
