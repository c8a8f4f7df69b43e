// Contenders that take a lock and give it back, again and again; benchmarks/locks runs it. Each line of the standard
// input names the seconds of one round, and is answered by a line of JSON: each contender's cycles, all waits, and the
// processor time. So the caller can warm the process up, and let several processes race at the same time.
using System.Diagnostics;
using System.Globalization;
using System.Runtime;
using System.Text.Json;
using Orleans.Coord.Locks;

if (args is not ([_, _, "hold", _] or [_, _, "own" or "new" or "shared", _, _]))
{
    Console.Error.WriteLine("""
        usage: Orleans.Coord.Locks KIND ADDRESS own|new|shared CONTENDERS HOLD_MS
               Orleans.Coord.Locks KIND ADDRESS hold NAME                         until the process is killed
        Each contender has a name of its own, or takes a new name each time, or all share one name.
        KIND is coord, coord-background, replica, postgres, redis, etcd, or kahuna, whose ADDRESS is a folder.
        floor is for one caller with its own name. orleans only starts a silo.
        pay-fenced, pay-unfenced, pay-advisory and pay-transaction also pay under the lock, with own or shared.
        """);
    return 2;
}

Func<Task<Contender>> newContender = await Locks.OpenAsync(args[0], args[1]);
if (args[2] == "hold")
{
    Acquire acquire = (await newContender())(args[3]);
    Console.WriteLine("asking");
    await using IAsyncDisposable handle = await acquire();
    Console.WriteLine("held");
    await Task.Delay(Timeout.Infinite);
}

(bool isShared, bool isNew) = (args[2] == "shared", args[2] == "new");
int holdMs = int.Parse(args[4], CultureInfo.InvariantCulture);
Contender[] contenders = await Task.WhenAll(
    Enumerable.Range(0, int.Parse(args[3], CultureInfo.InvariantCulture)).Select(_ => newContender()));
Acquire[] known = [.. contenders.Select((contender, number) => contender(isShared ? "race" : $"own{number}"))];
int holders = 0;
long names = 0;

Console.WriteLine("ready");
while (Console.ReadLine() is { } line)
{
    var time = TimeSpan.FromSeconds(double.Parse(line, CultureInfo.InvariantCulture));
    (TimeSpan cpu, long allocated) = (Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes());
    TimeSpan compiling = JitInfo.GetCompilationTime();
    long start = Stopwatch.GetTimestamp();
    List<int>[] waits =
        await Task.WhenAll(contenders.Select((_, number) => Task.Run(() => RaceAsync(number, start, time))));
    Console.WriteLine(JsonSerializer.Serialize(new
    {
        cpuUs = (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds,
        bytes = GC.GetTotalAllocatedBytes() - allocated,
        compilingUs = (JitInfo.GetCompilationTime() - compiling).TotalMicroseconds,
        waitsUs = waits,
    }));
}

return 0;

async Task<List<int>> RaceAsync(int number, long start, TimeSpan limit)
{
    var waited = new List<int>();
    while (Stopwatch.GetElapsedTime(start) < limit)
    {
        long asked = Stopwatch.GetTimestamp();
        Acquire acquire = isNew ? contenders[number]($"order{Interlocked.Increment(ref names)}") : known[number];
        await using IAsyncDisposable handle = await acquire();
        waited.Add((int)Stopwatch.GetElapsedTime(asked).TotalMicroseconds);
        if (Interlocked.Increment(ref holders) != 1 && isShared && handle != Stream.Null)
        {
            throw new InvalidOperationException("Two hold the lock at a time");
        }

        if (holdMs > 0)
        {
            // A timer of .NET would take up to 4 ms.
            Thread.Sleep(holdMs);
        }

        Interlocked.Decrement(ref holders);
    }

    return waited;
}
