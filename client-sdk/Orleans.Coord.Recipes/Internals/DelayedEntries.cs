using System.Globalization;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Entries of a queue that are not due yet. They are znodes beside the queue's own, named by their due time, so that
/// consumers of other libraries do not take them. The next consumer that looks after that time moves them into the
/// queue.
/// </summary>
internal sealed class DelayedEntries(ICoordClient client, string path, string entries, TimeProvider clock)
{
    // Timers have a limit, so a consumer looks again after an hour at the latest.
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    /// <summary>The beginning of a delayed entry's name.</summary>
    public static string NameOf(int priority, TimeSpan delay, TimeProvider clock) => string.Create(
        CultureInfo.InvariantCulture, $"at-{clock.GetUtcNow().Add(delay).ToUnixTimeMilliseconds():x16}-{priority:D3}-");

    /// <summary>Moves entries that are due into the queue.</summary>
    /// <param name="names">The delayed entries, in the order of their names.</param>
    /// <param name="hasOthers">Whether the queue has other entries to take.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Whether there were any, and why the first one that stays cannot be moved.</returns>
    public async Task<(bool Any, CoordException? Refusal)> MoveDueAsync(
        IEnumerable<string> names, bool hasOthers, CancellationToken cancellationToken)
    {
        long now = clock.GetUtcNow().ToUnixTimeMilliseconds();
        bool any = false;
        CoordException? refusal = null;
        foreach (string name in names)
        {
            if (!TryParse(name, out long dueMs, out int priority))
            {
                continue;
            }

            if (dueMs > now)
            {
                break;
            }

            try
            {
                any = true;
                SharedStep.TryStart(client, Paths.Join(path, name), () => MoveAsync(name, priority), out Task move);
                await move.WaitAsync(cancellationToken).ConfigureAwait(false);
                hasOthers = true;
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.QuotaExceeded)
            {
                // Completing another entry makes room. If there is none, a smaller delayed one may still fit.
                refusal ??= e;
                if (hasOthers)
                {
                    break;
                }
            }
            catch (CoordException e) when (CoordQueue.ConcernsOneEntry(e))
            {
                refusal ??= e;
            }
        }

        return (any, refusal);
    }

    /// <summary>Waits until the first of these entries, in order, is due; for ever if there is none.</summary>
    public Task WaitForNextAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        long next = names.Select(static name => TryParse(name, out long dueMs, out _) ? dueMs : long.MaxValue)
            .FirstOrDefault(static dueMs => dueMs != long.MaxValue, long.MaxValue);
        if (next == long.MaxValue)
        {
            return Task.Delay(Timeout.InfiniteTimeSpan, clock, cancellationToken);
        }

        long left = Math.Max(1, next - clock.GetUtcNow().ToUnixTimeMilliseconds());
        return Task.Delay(
            left < MaxWait.TotalMilliseconds ? TimeSpan.FromMilliseconds(left) : MaxWait, clock, cancellationToken);
    }

    /// <summary>Reads an entry's due time, Unix time in milliseconds, and its priority.</summary>
    public static bool TryParse(string name, out long dueMs, out int priority)
    {
        // The server's number at the end is negative once it has overflowed.
        string[] parts = name.Split('-', 4);
        dueMs = 0;
        priority = 0;
        return parts is ["at", { Length: 16 } due, { Length: 3 } order, _]
            && long.TryParse(due, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out dueMs)
            && int.TryParse(order, NumberStyles.None, CultureInfo.InvariantCulture, out priority);
    }

    private async Task MoveAsync(string name, int priority)
    {
        string delayed = Paths.Join(path, name);
        string entry = Paths.Join(entries, CoordQueue.PrefixOf(priority));
        while (await client.ReadAsync(delayed, CancellationToken.None).ConfigureAwait(false) is { } node)
        {
            try
            {
                await client.CreateTransaction()
                    .Delete(delayed)
                    .Create(entry, node.Data, CreateMode.PersistentSequential)
                    .CommitAsync().ConfigureAwait(false);
                return;
            }
            catch (TransactionFailedException e) when (e.Code == CoordErrorCode.NoNode)
            {
                // Another consumer has moved it, or the queue has had no entry yet.
                await client.EnsureAsync(entries, CancellationToken.None).ConfigureAwait(false);
            }
            catch (CoordException e) when (client.ShouldRetry(e))
            {
                // The next read shows whether it was moved.
                await client.CatchUpAsync(delayed, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }
}
