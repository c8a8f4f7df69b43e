using System.Diagnostics;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Holder;

/// <summary>How often one caller takes and releases a free lock: on one name, and on a new name each time.</summary>
internal static class Rates
{
    private const int Turns = 10;

    /// <summary>Prints both rates a second. The two kinds take turns, so that both meet the same machine.</summary>
    public static async Task PrintAsync(string servers, TimeSpan time)
    {
        await using CoordClient client = await CoordClient.ConnectAsync(servers);
        string folder = $"/rates-{client.SessionId:x}";
        int names = 0;
        (double known, double fresh) = (0, 0);
        for (int turn = -Turns / 2; turn < Turns; turn++)
        {
            // The turns before 0 warm up.
            double weight = turn < 0 ? 0 : 1.0 / Turns;
            known += weight * await RateAsync(() => $"{folder}/known");
            fresh += weight * await RateAsync(() => $"{folder}/{names++}");
        }

        Console.WriteLine($"{known:F0} {fresh:F0}");

        async Task<double> RateAsync(Func<string> path)
        {
            long start = Stopwatch.GetTimestamp();
            int count = 0;
            for (; Stopwatch.GetElapsedTime(start) < time / Turns; count++)
            {
                await (await new CoordLock(client, path()).AcquireAsync()).DisposeAsync();
            }

            return count / Stopwatch.GetElapsedTime(start).TotalSeconds;
        }
    }
}
