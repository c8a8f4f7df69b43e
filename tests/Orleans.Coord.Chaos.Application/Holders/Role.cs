using System.Diagnostics;

namespace ChaosApplication;

/// <summary>
/// One of the two who want a name. The holder keeps it for as long as it can. The rival waits for it at another silo,
/// and soon gives it back. Both tell the witness again and again that they have it.
/// </summary>
/// <param name="Name">What they want. It ends with <c>@SILO</c>, the only silo that its holder talks to.</param>
/// <param name="IsRival">Which of the two this is.</param>
public sealed record Role(string Name, bool IsRival)
{
    private static readonly TimeSpan _look = TimeSpan.FromMilliseconds(250);

    public string Path { get; init; } = $"/promises/{Name}";

    /// <summary>After so many looks at the name, it gives the name back.</summary>
    public int MostLooks { get; init; } = IsRival ? 4 : int.MaxValue;

    /// <summary>Tells the witness that this name should have a holder whenever all is well.</summary>
    public void Announce() => Facts.Print("contends", Stopwatch.GetTimestamp(), Name);

    /// <summary>Acquires and holds again and again, whatever goes wrong.</summary>
    public async Task RepeatAsync(Func<Task> acquireAndHold, CancellationToken stopping)
    {
        Announce();
        for (; !stopping.IsCancellationRequested; await Task.Delay(IsRival ? 2000 : 500, CancellationToken.None))
        {
            try
            {
                await acquireAndHold();
            }
            catch (Exception e) when (!stopping.IsCancellationRequested)
            {
                Console.WriteLine($"{this} failed with {e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}");
            }
        }
    }

    /// <summary>Holds, and returns false if that ended with a loss.</summary>
    /// <param name="token">The fencing token.</param>
    /// <param name="isHeld">What the product says.</param>
    /// <param name="stopping">Gives it up.</param>
    public async Task<bool> HoldAsync(long token, Func<bool> isHeld, CancellationToken stopping)
    {
        for (int looks = 0; looks < MostLooks; looks++)
        {
            // The time is taken first, so a pause of this process never makes the hold look longer.
            long moment = Stopwatch.GetTimestamp();
            if (!isHeld())
            {
                return false;
            }

            Facts.Print(IsRival ? "rival-holds" : "holding", moment, Name, token: token);
            await Task.Delay(_look, stopping);
        }

        return true;
    }

    /// <summary>
    /// Holds as synchronous work does: on a thread of its own, and looking only at a token that it has linked to ours.
    /// So it works on while the thread pool is blocked, until that token is cancelled.
    /// </summary>
    public Task HoldOnThreadAsync(long token, CancellationToken lost)
    {
        // After a freeze, the thread may wake before the one that cancels. So a look counts for two looks ago. The
        // first two count for this call, because the freeze may also come while the thread starts.
        Queue<long> moments = new(Enumerable.Repeat(Stopwatch.GetTimestamp(), 2));
        return Task.Factory.StartNew(
            Hold, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        void Hold()
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(lost);
            for (int looks = 0; looks < MostLooks; looks++, Thread.Sleep(_look))
            {
                moments.Enqueue(Stopwatch.GetTimestamp());
                if (linked.IsCancellationRequested)
                {
                    return;
                }

                Facts.Print(IsRival ? "rival-holds" : "holding", moments.Dequeue(), Name, token: token);
            }
        }
    }
}
