using System.Globalization;
using System.Runtime.ExceptionServices;

namespace Orleans.Coord.Recipes;

/// <summary>The partitions of one worker, for as long as it is a member.</summary>
/// <param name="client">The worker's session.</param>
/// <param name="locks">The parent of the partitions' locks.</param>
/// <param name="work">Works on one partition.</param>
/// <param name="leave">Ends all work. An exception in one partition cancels it.</param>
internal sealed class PartitionShares(
    ICoordClient client, string locks, Func<int, CoordHandle, CancellationToken, Task> work,
    CancellationTokenSource leave)
{
    private readonly WorkLoop _loop =
        new(Leaving.AtOnce, int.MaxValue, Steps.OptionsOf(client).TimeProvider, now: null, leave.Token);

    private readonly Dictionary<int, Partition> _partitions = [];
    private ExceptionDispatchInfo? _error;

    /// <summary>Works until the worker leaves. Then it throws the first exception of a partition.</summary>
    public async Task RunAsync()
    {
        await _loop.RunAsync().ConfigureAwait(false);
        _error?.Throw();
    }

    /// <summary>Takes the worker's share. Those of it whose work has ended begin again.</summary>
    public void Assign(HashSet<int> share)
    {
        lock (_loop.Gate)
        {
            foreach (int number in share.Where(number => !_partitions.ContainsKey(number)))
            {
                _partitions[number] = new(this, number);
            }

            foreach ((int number, Partition partition) in _partitions)
            {
                (partition.IsOwn, partition.IsFinished) = (share.Contains(number), false);
                _loop.Reconsider(partition);
            }
        }
    }

    // Returns whether the work has ended by itself.
    private async Task<bool> HoldAsync(int number, WorkAttempt attempt)
    {
        CancellationToken stop = attempt.Stop.Token;
        string path = Paths.Join(locks, number.ToString(CultureInfo.InvariantCulture));
        try
        {
            CoordHandle handle = await new CoordLock(client, path).AcquireAsync(null, stop).ConfigureAwait(false);
            bool isLost;
            await using (handle.ConfigureAwait(false))
            {
                attempt.Granted();
                isLost = await IsLostAsync(number, handle, stop).ConfigureAwait(false);
            }

            if (isLost && handle is HeldZnode { Refusal: not null })
            {
                // The server refuses to watch the lock, and would do so again at once.
                await Task.Delay(Refusals.Pause, stop).ConfigureAwait(false);
            }

            return !isLost && !stop.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // It goes to another worker.
            return false;
        }
        catch (Exception e)
        {
            Interlocked.CompareExchange(ref _error, ExceptionDispatchInfo.Capture(e), null);
            await TokenThreads.CancelAsync(leave).ConfigureAwait(false);
            return true;
        }
    }

    // Works on a partition. Returns true if its lock was lost meanwhile, so that it must be taken again.
    private async Task<bool> IsLostAsync(int number, CoordHandle handle, CancellationToken stop)
    {
        using var end = new LostLink(client, handle.HandleLostToken, stop);
        try
        {
            await work(number, handle, end.Token).ConfigureAwait(false);
            return !stop.IsCancellationRequested && handle.HandleLostToken.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested && !handle.IsHeld)
        {
            return true;
        }
    }

    private sealed class Partition(PartitionShares shares, int number) : WorkKey(shares._loop)
    {
        public bool IsOwn { get; set; }

        /// <summary>Whether its work has ended by itself since the workers last changed.</summary>
        public bool IsFinished { get; set; }

        public override KeyFacts Facts => new(IsOwn ? 0 : 1, IsOwn && !IsFinished ? TimeSpan.Zero : null);

        public override async Task<WorkEnd> AttemptAsync(WorkAttempt attempt)
        {
            bool isFinished = await shares.HoldAsync(number, attempt).ConfigureAwait(false);
            lock (Loop.Gate)
            {
                IsFinished = isFinished;
            }

            return WorkEnd.Done;
        }
    }
}
