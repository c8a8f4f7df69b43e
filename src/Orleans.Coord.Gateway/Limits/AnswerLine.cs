using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Lets only a few callers have a costly report built at a time. So nobody can fill the memory or the thread pool by
/// asking often. A caller leaves the line with its connection, so the limits on connections also limit the line.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, so it holds no resource.")]
internal sealed class AnswerLine
{
    /// <summary>What a caller hears if it has waited too long for a list.</summary>
    public const string Refusal = "Too many requests for long lists. Try again later";

    private const int AtOnce = 2;
    private const int MostRestMs = 50;

    private readonly SemaphoreSlim _places = new(AtOnce);
    private int _callers;

    private TimeSpan Patience { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>Whether somebody waits for a place.</summary>
    public bool IsWanted => Volatile.Read(ref _callers) > AtOnce;

    /// <summary>A line in which a caller waits for at most five seconds.</summary>
    public static AnswerLine ForLists() => new() { Patience = TimeSpan.FromSeconds(5) };

    /// <summary>Composes an answer. Returns false if the caller has waited too long, or is gone.</summary>
    public async Task<bool> TryRunAsync(Func<Task> compose, CancellationToken gone)
    {
        Interlocked.Increment(ref _callers);
        Task<bool> wait = _places.WaitAsync(Patience, gone);
        await ((Task)wait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasPlace = !wait.IsCanceled && await wait;
        long began = Stopwatch.GetTimestamp();
        try
        {
            if (!hasPlace || gone.IsCancellationRequested)
            {
                return false;
            }

            await compose();
            return true;
        }
        finally
        {
            if (hasPlace)
            {
                _ = ReleaseAsync(Stopwatch.GetElapsedTime(began));
            }

            Interlocked.Decrement(ref _callers);
        }
    }

    // A long line must not keep the processors busy all the time. New connections need them too.
    private async Task ReleaseAsync(TimeSpan took)
    {
        await Task.Delay(IsWanted ? (int)Math.Min(took.TotalMilliseconds, MostRestMs) : 0);
        _places.Release();
    }
}
