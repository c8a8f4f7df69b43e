using System.Globalization;
using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Divides numbered partitions evenly among the current workers. Each partition is held under a lock, so only one
/// worker at a time works on it, even while workers come and go.
/// </summary>
public sealed class CoordPartitioner : ICoordPartitioner
{
    private readonly Sessions _sessions;
    private readonly string _workers;
    private readonly string _locks;

    /// <summary>Prepares a partitioner. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The parent of the partitioner's znodes; created if it is missing.</param>
    /// <param name="partitions">The number of partitions. Older workers with another number must leave first.</param>
    public CoordPartitioner(ICoordClient client, string path, int partitions)
        : this(new Sessions(client), path, partitions)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The parent of the partitioner's znodes; created if it is missing.</param>
    /// <param name="partitions">The number of partitions. Older workers with another number must leave first.</param>
    public CoordPartitioner(CoordDataSource source, string path, int partitions)
        : this(new Sessions(source), path, partitions)
    {
    }

    private CoordPartitioner(Sessions sessions, string path, int partitions)
    {
        Path = Paths.Checked(path);
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        _sessions = sessions;
        _workers = Paths.Join(path, "workers");
        _locks = Paths.Join(path, "locks");
        Partitions = partitions;
    }

    /// <summary>The parent of the partitioner's znodes.</summary>
    public string Path { get; }

    /// <summary>How many partitions there are.</summary>
    public int Partitions { get; }

    /// <summary>Takes a share of the partitions and works on it until cancelled.</summary>
    /// <param name="worker">This worker's name, unique among the workers.</param>
    /// <param name="work">
    /// Works on one partition, under its lock. The token is cancelled when the lock is lost, or when the partition goes
    /// to another worker, which waits until this call has ended. If the call ends and its lock was not lost, it is
    /// repeated only after the workers have changed. It runs on the caller's synchronization context or task scheduler.
    /// </param>
    /// <param name="cancellationToken">Ends the work. This worker then leaves.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled, and this worker has left.</exception>
    /// <exception cref="Exception">The exception that the work threw. This worker has left.</exception>
    public async Task RunAsync(
        string worker, Func<int, CoordHandle, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        var caller = new CallerContext();
        await _sessions.WaitAsync(client => RunAsync(client, worker, WorkAsync, cancellationToken), cancellationToken)
            .ConfigureAwait(false);

        // The caller's context may run this much later.
        Task WorkAsync(int partition, CoordHandle handle, CancellationToken lost) => caller.RunAsync(
            () => handle.IsHeld ? work(partition, handle, lost) : throw new OperationCanceledException(lost));
    }

    /// <summary>The partitions of one worker for a given set of workers.</summary>
    internal static IEnumerable<int> ShareOf(string worker, IReadOnlyList<string> workers, int partitions) =>
        Assignment.Of(Enumerable.Range(0, partitions).Select(NameOf), workers)
            .Where(partition => partition.Value.FirstOrDefault() == worker)
            .Select(static partition => int.Parse(partition.Key, CultureInfo.InvariantCulture));

    private static string NameOf(int partition) => partition.ToString(CultureInfo.InvariantCulture);

    // With another number of partitions, the same work belongs to another lock. So a worker waits while an older one
    // has another number. Older workers can only leave, so none that works must ever stop for this reason. A worker
    // that does not tell its number counts as agreeing.
    private static List<string> ActiveAmong(IReadOnlyList<GroupMember> workers)
    {
        GroupMember[] byAge = [.. workers.OrderBy(static worker => worker.FencingToken)];
        ReadOnlyMemory<byte> number = Array.Find(byAge, static worker => !worker.Data.IsEmpty)?.Data ?? default;
        return
        [
            .. byAge.TakeWhile(worker => worker.Data.IsEmpty || worker.Data.Span.SequenceEqual(number.Span))
                .Select(static worker => worker.Id),
        ];
    }

    // Ends only with an exception.
    private async Task<bool> RunAsync(
        ICoordClient client, string worker, Func<int, CoordHandle, CancellationToken, Task> work,
        CancellationToken cancellationToken)
    {
        while (true)
        {
            await WorkWhileMemberAsync(client, worker, work, cancellationToken).ConfigureAwait(false);
        }
    }

    // Returns if somebody deletes this worker's znode.
    private async Task WorkWhileMemberAsync(
        ICoordClient client, string worker, Func<int, CoordHandle, CancellationToken, Task> work,
        CancellationToken cancellationToken)
    {
        var workers = new CoordGroup(client, _workers) { NeedsOwners = true };
        // Workers work together only if they tell the same number, and the same way to divide the partitions.
        byte[] partitions = Encoding.UTF8.GetBytes($"{NameOf(Partitions)} rendezvous");
        CoordHandle membership =
            await workers.JoinAsync(worker, partitions, null, cancellationToken).ConfigureAwait(false);
        await using (membership.ConfigureAwait(false))
        {
            using var leave = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var shares = new PartitionShares(client, _locks, work, leave);
            Task working = shares.RunAsync();
            try
            {
                await foreach (IReadOnlyList<GroupMember> members in
                    workers.WatchMembersAsync(leave.Token).ConfigureAwait(false))
                {
                    if (!members.Any(member => member.FencingToken == membership.FencingToken))
                    {
                        // Another worker may have this name by now.
                        await ((HeldZnode)membership).ReleaseByAsync(static () => Task.CompletedTask)
                            .ConfigureAwait(false);
                        return;
                    }

                    shares.Assign([.. ShareOf(worker, ActiveAmong(members), Partitions)]);
                }
            }
            finally
            {
                await TokenThreads.CancelAsync(leave).ConfigureAwait(false);
                await working.ConfigureAwait(false);
            }
        }
    }
}
