using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Coord.Grains;

namespace Orleans.Coord.HostileGrains;

/// <summary>How calls ended, by kind.</summary>
internal sealed class Tally
{
    private readonly ConcurrentDictionary<string, int> _ends = [];
    private long _longestMs;

    /// <summary>An answer that does not tell a caller what was wrong; null if there was none.</summary>
    public string? Unclear { get; private set; }

    /// <summary>Makes a call and notes how it ended.</summary>
    public async Task CountAsync(Func<Task> call)
    {
        long started = Stopwatch.GetTimestamp();
        string end = "ok";
        try
        {
            await call();
        }
        catch (ZnodeException e)
        {
            end = e.Code.ToString();
        }
        catch (Exception e)
            when (e is ReplicaRefusedException or OrleansException or OperationCanceledException or TimeoutException
                || e.GetType() == typeof(ArgumentException))
        {
            end = e.GetType().Name;
        }
        catch (Exception e)
        {
            end = e.GetType().Name;
            Unclear = e.ToString();
        }

        _ends.AddOrUpdate(end, 1, static (_, count) => count + 1);
        InterlockedMax(ref _longestMs, (long)Stopwatch.GetElapsedTime(started).TotalMilliseconds);
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(", ", _ends.OrderByDescending(end => end.Value).Select(end => $"{end.Value} {end.Key}"))
        + $", the slowest after {_longestMs} ms";

    private static void InterlockedMax(ref long most, long value)
    {
        long seen = Volatile.Read(ref most);
        while (value > seen && Interlocked.CompareExchange(ref most, value, seen) is var found && found != seen)
        {
            seen = found;
        }
    }
}
