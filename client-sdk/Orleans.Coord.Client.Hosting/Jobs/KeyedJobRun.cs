using System.Text;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A run of one key. Its claim also creates the key's lock, an ephemeral znode, and its end deletes that. So a run
/// costs two writes, and an idle key has no lock and belongs to no host. The lock is no child of the key's znode,
/// because it must outlive a key that is removed and added again during a run.
/// </summary>
internal sealed class KeyedJobRun(HostedJob job, string key, HeldZnode hold, JobState claim, SetResult written)
    : JobRun(job, hold, claim, written)
{
    // Whether the lock's znode may still be there, for the end to delete.
    private bool _isLocked;

    public override string Key => key;

    /// <summary>The key's lock.</summary>
    public static string LockOf(HostedJob job, string key) => $"{job.Path}/{JobState.Runs}/{WorkKeys.NameOf(key)}";

    /// <summary>Claims the key's run if one is due, or else brings its state up to date.</summary>
    /// <param name="job">The job.</param>
    /// <param name="schedule">The key's schedule.</param>
    /// <param name="client">The session.</param>
    /// <param name="key">The key.</param>
    /// <param name="stored">The key's state, and its znode's stat. No run of it may have its lock.</param>
    /// <param name="seenAt">Since when this host knows that state.</param>
    /// <returns>The run and the state before it; no run if there is none to do, or another host has it.</returns>
    public static async Task<(KeyedJobRun? Run, JobState Before)> TryClaimAsync(
        HostedJob job, JobSchedule schedule, CoordClient client, string key, (JobState State, Stat Stat) stored,
        DateTimeOffset seenAt)
    {
        (JobState old, Stat read) = stored;
        string path = JobState.PathOf(job.Path, key);
        string lockPath = LockOf(job, key);

        // The time that a key has waited for a place does not make it late.
        DateTimeOffset now = job.Now;
        DateTimeOffset foundDue = JobState.Later(seenAt, old.Next);
        bool skips = job.Options.Missed == MissedOccurrences.Skip;
        JobState state = schedule.Adopt(old, skips && foundDue < now ? foundDue : now);
        JobState? claim = state.DueAt(now) <= now
            ? schedule.Claim(state, read.Mzxid, ThisProcess.Name, job.Host.Work.Id, now)
            : null;
        CoordTransaction writing = Write(client.CreateTransaction(), path, claim ?? state, read);
        if (claim is not null)
        {
            writing.Create(lockPath, Encoding.UTF8.GetBytes(job.Host.Candidate), CreateMode.Ephemeral);
        }

        IReadOnlyList<TransactionResult>? results;
        try
        {
            results = await TryCommitAsync(writing, path, CancellationToken.None).ConfigureAwait(false);
        }
        catch (TransactionFailedException e) when (e.Code == CoordErrorCode.NodeExists)
        {
            // The last run goes on after CompleteAsync, or after its key was removed.
            await IsLockedAsync(job, client, lockPath).ConfigureAwait(false);
            return (null, old);
        }
        catch (TransactionFailedException e) when (e.Code == CoordErrorCode.NoNode)
        {
            // Somebody has deleted the folder of the locks. The next attempt finds it.
            await job.EnsureFoldersAsync(client, CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        if (results is not null && old.Last is { Outcome: JobOutcomes.Running } cut)
        {
            job.LogInterrupted(cut, state, key);
        }

        if (results is not [SetResult written, CreateResult])
        {
            return (null, old);
        }

        // All operations of a transaction have one zxid.
        var created = new CreatedZnode(lockPath, written.Stat with { Czxid = written.Stat.Mzxid });
        var hold = new HeldZnode(client, created) { HasSharedName = true, ExclusivePath = lockPath };
        if (!hold.IsHeld)
        {
            // This process was paused after its claim, and another may have the key by now.
            await hold.DisposeAsync().ConfigureAwait(false);
            return (null, old);
        }

        return (new(job, key, hold, claim!, written), state);
    }

    public override CoordTransaction CreateGuardedTransaction() => Held.CreateGuardedTransaction()
        .IfCreatedAt(Path, Czxid).Check(Path, IsCompleted ? int.MaxValue : CoordClient.AnyVersion);

    protected override Task EndAsync(Func<JobState, JobState>? end)
    {
        _isLocked = Held.IsHeld;
        return Held.ReleaseByAsync(async () =>
        {
            try
            {
                if (end is not null)
                {
                    await RecordAsync(end, () => _isLocked && !Held.Lost.IsCancellationRequested).ConfigureAwait(false);
                }
            }
            finally
            {
                if (_isLocked && !Held.Client.SessionLost.IsCancellationRequested)
                {
                    await OwnNode.DeleteAsync(Held.Client, Held.Path, FencingToken).ConfigureAwait(false);
                }
            }
        });
    }

    protected override async Task<bool> TryWriteEndAsync(JobState state, Stat read)
    {
        CoordTransaction ending = Write(Job.Source.Current.CreateTransaction(), Path, state, read);
        if (_isLocked)
        {
            ending.IfCreatedAt(Held.Path, FencingToken).Delete(Held.Path);
        }

        try
        {
            bool isWritten =
                await TryCommitAsync(ending, Path, CancellationToken.None).ConfigureAwait(false) is not null;
            _isLocked &= !isWritten;
            return isWritten;
        }
        catch (TransactionFailedException e) when (
            e.Code is CoordErrorCode.NoNode or CoordErrorCode.BadVersion && e.Path == Held.Path)
        {
            _isLocked = false;
            return false;
        }
    }

    /// <summary>
    /// Whether a key's lock exists. This host looks only at keys that it does not run. So a lock of its own is from a
    /// claim whose answer was lost, and nobody else would ever delete it.
    /// </summary>
    public static async Task<bool> IsLockedAsync(HostedJob job, CoordClient client, string lockPath)
    {
        ZnodeData? node = await client.TryGetAsync(lockPath).ConfigureAwait(false);
        if (node?.Stat.EphemeralOwner == client.SessionId && node.GetText() == job.Host.Candidate)
        {
            await client.TryDeleteSameAsync(lockPath, node.Stat).ConfigureAwait(false);
        }

        return node is not null;
    }
}
