namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs a job without keys. All its hosts stand in the job's election, and the leader claims each run with a write to
/// the job's znode, which is guarded by the leadership and by the znode's version. Between two runs it passes the job
/// on to the host that the assignment has chosen.
/// </summary>
internal sealed class JobRunner : WorkKey, IJobRunner
{
    private readonly HostedJob _job;
    private readonly JobSchedule _schedule;
    private volatile Plan _plan = new([], default);
    private DateTimeOffset? _since;

    public JobRunner(HostedJob job, JobSchedule schedule)
        : base(new(Leaving.WhenAsked, places: 1, job.Source.Options.TimeProvider, now: null, job.Host.Stopping))
    {
        (_job, _schedule) = (job, schedule);
        job.Host.Gate.Changed += () => Loop.Reconsider(this);
    }

    public override KeyFacts Facts => new(Math.Max(Array.IndexOf(_plan.Hosts, _job.Host.Work.Id), 0), TimeSpan.Zero)
    {
        IsPaused = !_job.Host.Gate.IsOpen,
    };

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

    public Task RunAsync()
    {
        Loop.Reconsider(this);
        return Loop.RunAsync();
    }

    public void Follow(IReadOnlyDictionary<string, string[]> plan)
    {
        string[] hosts = plan.GetValueOrDefault("", []);
        if (!hosts.SequenceEqual(_plan.Hosts))
        {
            _plan = new(hosts, _job.Now);
            Loop.Reconsider(this);
        }
    }

    public override async Task<WorkEnd> AttemptAsync(WorkAttempt attempt)
    {
        // Only the leader's schedule is in the state. In a rolling release that is the old one for a while, and the
        // time of this host's may pass meanwhile.
        _since ??= _job.Now;
        CancellationToken stop = attempt.Stop.Token;
        try
        {
            CoordClient client = await _job.Source.WaitForConnectedAsync(stop).ConfigureAwait(false);
            await new CoordElection(client, _job.RunnersPath, _job.Host.Candidate).RunOrWithdrawAsync(
                client, (leadership, lost) => LeadAsync(attempt, client, (HeldZnode)leadership, lost), stop)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The host stops, takes no work, or has lost the job.
        }
        catch (Exception e)
        {
            _job.Report(e);
        }

        return WorkEnd.Term;
    }

    private async Task LeadAsync(WorkAttempt attempt, CoordClient client, HeldZnode leadership, CancellationToken lost)
    {
        attempt.Granted();
        (ZnodeData? stored, Task changed) = (null, Task.CompletedTask);
        bool hasRun = false;

        // A run hears of the host's stop a moment before the term does.
        while (leadership.IsHeld && !_job.Host.Stopping.IsCancellationRequested && _job.Host.Gate.IsOpen)
        {
            if (changed.IsCompleted)
            {
                (stored, changed) = await WatchAsync(client, _job.Path, lost).ConfigureAwait(false);
            }

            // The election's znode is a child of the job's, so that exists while this host leads.
            Stat read = stored?.Stat ?? throw CoordException.For(CoordErrorCode.NoNode, _job.Path);
            DateTimeOffset now = _job.Now;
            JobState? old = JobState.Parse(stored, _job.Path);
            JobState state = _schedule.Adopt(old, now, _since);
            DateTimeOffset? due = state.DueAt(now);

            // A job that is always due moves too, but only after a run, so that no host just delays it.
            if ((hasRun || !(due <= now)) && old is not null && attempt.IsHandingOver
                && await IsChosenWaitingAsync(client, old, now, lost).ConfigureAwait(false))
            {
                return;
            }

            if (old?.Last is { Outcome: JobOutcomes.Running } cut && (due <= now || cut != state.Last))
            {
                _job.LogInterrupted(cut, state, key: null);
            }

            hasRun = due <= now;
            if (hasRun)
            {
                if (await ClaimAndRunAsync(leadership, state, read, lost).ConfigureAwait(false)
                    && await client.ExistsAsync(_job.RunnersPath, lost).ConfigureAwait(false) is { NumChildren: > 1 })
                {
                    // The job has thrown. The cause may be on this host, so the others get the next try.
                    return;
                }

                changed = Task.CompletedTask;
            }
            else if (state != old)
            {
                await JobRun.TryCommitAsync(
                    JobRun.Write(leadership.CreateGuardedTransaction(), _job.Path, state, read), _job.Path, lost)
                    .ConfigureAwait(false);
                changed = Task.CompletedTask;
            }
            else
            {
                _job.ClearFault();
                _job.WarnIfAhead(state, key: null);
                await changed.WaitAsync(WorkLoop.SleepFor(due - _job.Now), _job.Clock, lost)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                lost.ThrowIfCancellationRequested();
            }
        }
    }

    // The hosts before the chosen one in the election pass the job on in turn. A host that has crashed would stop it
    // there until its session ends. So nothing moves until the hosts have been the same for that long.
    private async Task<bool> IsChosenWaitingAsync(
        CoordClient client, JobState state, DateTimeOffset now, CancellationToken lost)
    {
        Plan plan = _plan;
        if (plan.Hosts is not [var chosen, ..] || chosen == _job.Host.Work.Id
            || now - plan.Since < client.SessionTimeout || state.Last is { IsOpen: true } || state.HasErrorOn(chosen))
        {
            return false;
        }

        IReadOnlyList<LockContender> hosts =
            await new CoordLock(client, _job.RunnersPath).GetContendersAsync(lost).ConfigureAwait(false);
        return hosts.Any(host => host.Identifier.EndsWith(chosen, StringComparison.Ordinal));
    }

    // Returns whether the job threw.
    private async Task<bool> ClaimAndRunAsync(HeldZnode leadership, JobState state, Stat read, CancellationToken lost)
    {
        // A claim that was sent cannot be called back, so the stop waits for its answer.
        using IDisposable turn = await _job.Host.AdmitAsync(_schedule.IsLastTry(state), lost).ConfigureAwait(false);
        JobState claim = _schedule.Claim(state, read.Mzxid, ThisProcess.Name, _job.Host.Work.Id, _job.Now);
        CoordTransaction claiming =
            JobRun.Write(leadership.CreateGuardedTransaction(), _job.Path, claim, read).Set(_job.RunnersPath, default);

        // An operator may be faster. Or this process is paused after its claim, and another has the job by then.
        return await JobRun.TryCommitAsync(claiming, _job.Path, CancellationToken.None).ConfigureAwait(false)
                is [_, SetResult written, SetResult guard]
            && leadership.IsHeld
            && await new Run(_job, leadership, claim, written, guard.Stat.Version).RunAsync(state)
                .ConfigureAwait(false);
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
