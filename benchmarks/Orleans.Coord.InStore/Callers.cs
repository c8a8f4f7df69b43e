using System.Diagnostics;
using Orleans.Coord.Client;

namespace Orleans.Coord.InStore;

/// <summary>Takes a lock. Disposing the result gives it back.</summary>
internal delegate Task<IAsyncDisposable> Acquire();

/// <summary>Callers that each take a lock of their own and give it back, again and again.</summary>
/// <param name="lockOf">Makes the lock with a name.</param>
internal sealed class Callers(Func<string, Acquire> lockOf)
{
    /// <summary>Lets one caller have so many locks, and returns that number.</summary>
    public async Task<double> GrantAsync(int count)
    {
        Acquire acquire = lockOf("counted");
        for (int i = 0; i < count; i++)
        {
            await (await acquire()).DisposeAsync();
        }

        return count;
    }

    /// <summary>Returns the longest time in seconds that one caller got no lock. The last wait counts whole.</summary>
    public async Task<double> LongestPauseAsync(TimeSpan time)
    {
        Acquire acquire = lockOf("pauses");
        var clock = Stopwatch.StartNew();
        (TimeSpan last, double longest) = (TimeSpan.Zero, 0);
        while (last < time)
        {
            await Task.Delay(10);
            try
            {
                await (await acquire()).DisposeAsync();
                longest = Math.Max(longest, (clock.Elapsed - last).TotalSeconds);
                last = clock.Elapsed;
            }
            catch (CoordException e)
            {
                await Console.Error.WriteLineAsync($"a lock failed: {e.Message}");
            }
        }

        return longest;
    }
}
