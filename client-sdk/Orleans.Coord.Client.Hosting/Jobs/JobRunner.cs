using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs a job without keys while this host leads the job's election. It claims each run with a write to the job's
/// znode, which is guarded by the leadership and by the znode's version. Between two runs it passes the job on to the
/// host that the assignment has chosen.
/// </summary>
internal sealed class JobRunner(HostedJob job, JobSchedule schedule)
    : LeaderBackgroundService(job.Source, job.RunnersPath, job.Host.Candidate), IJobRunner
{
    // Timers do not follow the wall clock when it is set, or when the machine sleeps.
    private const int LongestSleepMs = 60_000;

    /// <summary>This machine and process.</summary>
    public static readonly string Runner = $"{Environment.MachineName}:{Environment.ProcessId}";

    // The clocks of two machines may differ by that much.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromHours(1);

    private readonly TimeProvider _clock = job.Clock;
    private volatile Plan _plan = new([], default);
    private long? _warnedAt;

    /// <summary>Waits until a time, or until a task ends, but at most for a minute.</summary>
    public static async Task SleepAsync(
        DateTimeOffset? until, Task changed, TimeProvider clock, CancellationToken cancellationToken)
    {
        // Timers count whole milliseconds.
        double leftMs = Math.Ceiling((until - clock.GetUtcNow())?.TotalMilliseconds ?? LongestSleepMs);
        await changed
            .WaitAsync(TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 0, LongestSleepMs)), clock, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Reads a znode. The task ends when it is worth reading again.</summary>
    public static async Task<(ZnodeData? Node, Task Changed)> WatchAsync(
        CoordClient client, string path, CancellationToken cancellationToken)
    {
        try
        {
            Watched<ZnodeData?> node = await client.GetAndWatchAsync(path, cancellationToken).ConfigureAwait(false);
            return (node.Value, node.Changed);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.ThrottledOp)
        {
            // The server has no room for another watch.
            return (
                await client.TryGetAsync(path, cancellationToken).ConfigureAwait(false),
                Task.Delay(TimeSpan.FromSeconds(5), cancellationToken));
        }
    }

    public Task RunAsync(CancellationToken stopping) => ExecuteAsync(stopping);

    public void Follow(IReadOnlyDictionary<string, string[]> plan)
    {
        string[] hosts = plan.GetValueOrDefault("", []);
        if (!hosts.SequenceEqual(_plan.Hosts))
        {
            _plan = new(hosts, _clock.GetUtcNow());
        }
    }

    protected override bool StandsAgainAfter(Exception error) => error is not OperationCanceledException;

    private protected override bool IsNews(Exception error) => job.NoteFault(error);

    protected override async Task LeadAsync(CoordHandle leadership, CancellationToken lost)
    {
        CoordClient client = job.Source.Current;
        (ZnodeData? stored, Task changed) = (null, Task.CompletedTask);
        bool hasRun = false;
        while (leadership.IsHeld)
        {
            if (changed.IsCompleted)
            {
                (stored, changed) = await WatchAsync(client, job.Path, lost).ConfigureAwait(false);
            }

            // The election's znode is a child of the job's, so that exists while this host leads.
            Stat read = stored?.Stat ?? throw CoordException.For(CoordErrorCode.NoNode, job.Path);
            DateTimeOffset now = _clock.GetUtcNow();
            JobState? old = JobState.Parse(stored, job.Path);
            JobState state = schedule.Adopt(old, now);
            DateTimeOffset? due = state.DueAt(now);

            // A job that is always due moves too, but only after a run, so that no host just delays it.
            if ((hasRun || !(due <= now)) && old is not null
                && await IsChosenWaitingAsync(client, old, now, lost).ConfigureAwait(false))
            {
                return;
            }

            if (old?.Last is { Outcome: JobOutcomes.Running } cut && (due <= now || cut != state.Last))
            {
                JobLog.Interrupted(
                    job.Log, LogLevel.Warning, job.Name, cut.ScheduledFor, cut.Runner, state.Last!.IsOpen);
            }

            hasRun = due <= now;
            if (hasRun)
            {
                if (await ClaimAndRunAsync((HeldZnode)leadership, state, read, lost).ConfigureAwait(false)
                    && await client.ExistsAsync(job.RunnersPath, lost).ConfigureAwait(false) is { NumChildren: > 1 })
                {
                    // The job has thrown. The cause may be on this host, so the others get the next try.
                    return;
                }

                changed = Task.CompletedTask;
            }
            else if (state != old)
            {
                await JobRun.TryCommitAsync(
                    JobRun.Write(leadership.CreateGuardedTransaction(), job.Path, state, read), job.Path, lost)
                    .ConfigureAwait(false);
                changed = Task.CompletedTask;
            }
            else
            {
                job.ClearFault();
                WarnIfAhead(state, now);
                await SleepAsync(due, changed, _clock, lost).ConfigureAwait(false);
            }
        }
    }

    // The hosts before the chosen one in the election pass the job on in turn. A host that has crashed would stop it
    // there until its session ends. So nothing moves until the hosts have been the same for that long.
    private async Task<bool> IsChosenWaitingAsync(
        CoordClient client, JobState state, DateTimeOffset now, CancellationToken lost)
    {
        Plan plan = _plan;
        if (plan.Hosts is not [var chosen, ..] || chosen == job.Host.Id || now - plan.Since < client.SessionTimeout
            || state.Last is { IsOpen: true } || state.HasErrorOn(chosen))
        {
            return false;
        }

        IReadOnlyList<LockContender> hosts =
            await new CoordLock(client, job.RunnersPath).GetContendersAsync(lost).ConfigureAwait(false);
        return hosts.Any(host => host.Identifier.EndsWith(chosen, StringComparison.Ordinal));
    }

    // Going back by itself would run finished occurrences again, if it is this clock that is wrong.
    private void WarnIfAhead(JobState state, DateTimeOffset now)
    {
        DateTimeOffset stored = state.Last is { Outcome: JobOutcomes.Retrying, EndedAt: { } ended }
            ? ended
            : state.After;
        if (stored - now > ClockSkew && (_warnedAt is not { } last || _clock.GetElapsedTime(last) >= WarningInterval))
        {
            _warnedAt = _clock.GetTimestamp();
            JobLog.Ahead(job.Log, job.Name, state.Next, stored, now, job.Path);
        }
    }

    // Returns whether the job threw.
    private async Task<bool> ClaimAndRunAsync(HeldZnode leadership, JobState state, Stat read, CancellationToken lost)
    {
        // A claim that was sent cannot be called back, so the stop waits for its answer.
        lost.ThrowIfCancellationRequested();
        JobState claim = schedule.Claim(state, read.Mzxid, Runner, job.Host.Id, _clock.GetUtcNow());
        CoordTransaction claiming =
            JobRun.Write(leadership.CreateGuardedTransaction(), job.Path, claim, read).Set(job.RunnersPath, default);

        // An operator may be faster. Or this process is paused after its claim, and another has the job by then.
        return await JobRun.TryCommitAsync(claiming, job.Path, CancellationToken.None).ConfigureAwait(false)
                is [_, SetResult written, SetResult guard]
            && leadership.IsHeld
            && await new Run(job, leadership, claim, written, guard.Stat.Version).RunAsync(state).ConfigureAwait(false);
    }

    /// <summary>The job's hosts, the chosen one first, and since when they are so.</summary>
    private sealed record Plan(string[] Hosts, DateTimeOffset Since);

    // Operators write the job's znode during a run too, so its version cannot guard the run's transactions. The version
    // of the election's znode does that: each claim and each end raises it.
    private sealed class Run(HostedJob job, HeldZnode leadership, JobState claim, SetResult written, int guard)
        : JobRun(job, leadership, claim, written)
    {
        public override CoordTransaction CreateGuardedTransaction() =>
            Held.CreateGuardedTransaction().Check(Job.RunnersPath, guard);

        protected override CoordTransaction Completing(CoordTransaction transaction) =>
            transaction.Set(Job.RunnersPath, default, guard);

        protected override async Task<bool> TryWriteEndAsync(JobState state, Stat read)
        {
            CoordTransaction ending = Write(Job.Source.Current.CreateTransaction(), Path, state, read)
                .Set(Job.RunnersPath, default);
            return await TryCommitAsync(ending, Path, CancellationToken.None).ConfigureAwait(false) is not null;
        }
    }
}
