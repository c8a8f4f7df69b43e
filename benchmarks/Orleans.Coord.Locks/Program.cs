// Contenders that take a lock and give it back at once, for some seconds; benchmarks/locks runs it. Prints a line of
// JSON: cycles per second, how long contenders waited, how evenly the lock was shared, and the processor time.
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Orleans.Coord.Locks;

if (args is not ([_, _, "hold", _] or [_, _, "own" or "shared", _, _]))
{
    Console.Error.WriteLine("""
        usage: Orleans.Coord.Locks KIND ADDRESS own|shared CONTENDERS SECONDS     each has a lock, or all have one
               Orleans.Coord.Locks KIND ADDRESS hold NAME                         until the process is killed
        KIND is coord, coord-background, postgres, redis, etcd, or kahuna, whose ADDRESS is a folder.
        """);
    return 2;
}

Func<string, Task<Acquire>> newContender = await Locks.OpenAsync(args[0], args[1]);
if (args[2] == "hold")
{
    Acquire acquire = await newContender(args[3]);
    Console.WriteLine("asking");
    await using IAsyncDisposable handle = await acquire();
    Console.WriteLine("held");
    await Task.Delay(Timeout.Infinite);
}

bool isShared = args[2] == "shared";
int contenders = int.Parse(args[3], CultureInfo.InvariantCulture);
var time = TimeSpan.FromSeconds(double.Parse(args[4], CultureInfo.InvariantCulture));
Acquire[] locks = await Task.WhenAll(
    Enumerable.Range(0, contenders).Select(number => newContender(isShared ? "race" : $"own{number}")));

await RaceAsync(time / 5);
TimeSpan before = Environment.CpuUsage.TotalTime;
long allocated = GC.GetTotalAllocatedBytes();
List<double>[] waits = await RaceAsync(time);
double[] all = [.. waits.SelectMany(static own => own).Order()];
double mean = (double)all.Length / contenders;
Console.WriteLine(JsonSerializer.Serialize(new
{
    perSecond = all.Length / time.TotalSeconds,
    p50Us = all[all.Length / 2],
    p99Us = all[(int)(all.Length * 0.99)],
    maxUs = all[^1],
    // How far the one who got it most often, or most seldom, is from an even share.
    unevenness = waits.Max(own => Math.Abs(own.Count - mean)) / mean,
    cycles = all.Length,
    clientCpuUs = (Environment.CpuUsage.TotalTime - before).TotalMicroseconds / all.Length,
    clientBytes = (GC.GetTotalAllocatedBytes() - allocated) / all.Length,
}));
return 0;

async Task<List<double>[]> RaceAsync(TimeSpan limit)
{
    int holders = 0;
    long start = Stopwatch.GetTimestamp();
    return await Task.WhenAll(locks.Select(acquire => Task.Run(async () =>
    {
        var waited = new List<double>();
        while (Stopwatch.GetElapsedTime(start) < limit)
        {
            long asked = Stopwatch.GetTimestamp();
            await using IAsyncDisposable handle = await acquire();
            waited.Add(Stopwatch.GetElapsedTime(asked).TotalMicroseconds);
            if (Interlocked.Increment(ref holders) != 1 && isShared)
            {
                throw new InvalidOperationException("Two hold the lock at a time");
            }

            Interlocked.Decrement(ref holders);
        }

        return waited;
    })));
}
