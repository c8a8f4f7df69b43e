using System.Diagnostics;
using System.Text.Json;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.HandOffs;

/// <summary>When the lock was granted, each time; the holder notes it, so there is one writer at a time.</summary>
/// <param name="time">How long to measure. Half as much time comes before it, in which .NET optimises the code.</param>
internal sealed class Grants(TimeSpan time)
{
    private const string Path = "/hand-offs";
    private static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(30);

    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly List<long> _times = [];
    private long _newest;
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Takes and gives back the lock until the time is over.</summary>
    public async Task ContendAsync(CoordClient client, CoordLockOptions options)
    {
        var mutex = new CoordLock(client, Path, options);
        while (true)
        {
            await using CoordHandle handle = await mutex.AcquireAsync().ConfigureAwait(false);
            if (!Note(handle.FencingToken))
            {
                return;
            }
        }
    }

    /// <summary>Ends when nothing was granted for so long; tells how far it is now and then.</summary>
    public async Task WatchAsync(TimeSpan limit)
    {
        long told = Stopwatch.GetTimestamp();
        long since = told;
        for (int before = -1; ; await Task.Delay(TimeSpan.FromMilliseconds(100)).ConfigureAwait(false))
        {
            int now = Count;
            since = now == before ? since : Stopwatch.GetTimestamp();
            before = now;
            if (Stopwatch.GetElapsedTime(since) > limit)
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(told) > TellEvery)
            {
                told = Stopwatch.GetTimestamp();
                await Console.Error.WriteLineAsync($"  {now:N0} hand-offs").ConfigureAwait(false);
            }
        }
    }

    /// <summary>Who holds the lock and who waits, for the report of a stall.</summary>
    public static async Task<string> DescribeLineAsync(CoordClient client)
    {
        await client.SyncAsync(Path).ConfigureAwait(false);
        var mutex = new CoordLock(client, Path);
        IReadOnlyList<LockContender> line = await mutex.GetContendersAsync().ConfigureAwait(false);
        return $"in line, by token: {string.Join(", ", line.Select(contender => contender.FencingToken))}";
    }

    public string ToJson()
    {
        // A gap counts if it ends after the warm-up. So a stall shows, even one that outlasts the whole measurement.
        double[] us =
        [
            .. _times.Zip(_times.Skip(1))
                .Where(gap => Stopwatch.GetElapsedTime(_began, gap.Second) > time / 2)
                .Select(static gap => Stopwatch.GetElapsedTime(gap.First, gap.Second).TotalMicroseconds),
        ];
        double seconds = us.Sum() / 1e6;
        Array.Sort(us);
        return JsonSerializer.Serialize(new
        {
            allHandOffs = _times.Count,
            perSecond = us.Length / seconds,
            p50Us = us[us.Length / 2],
            p99Us = us[(int)(us.Length * 0.99)],
            maxUs = us[^1],
        });
    }

    private bool Note(long token)
    {
        if (token <= _newest)
        {
            throw new InvalidOperationException($"Two holders: token {token} after {_newest}");
        }

        _newest = token;
        _times.Add(Stopwatch.GetTimestamp());
        Volatile.Write(ref _count, _count + 1);
        return Stopwatch.GetElapsedTime(_began) <= time * 1.5;
    }
}
