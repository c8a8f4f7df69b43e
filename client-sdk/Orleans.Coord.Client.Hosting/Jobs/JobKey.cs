using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>One key of a job, as this host knows it. The loop's gate guards it.</summary>
/// <remarks>
/// After each attempt, the key waits for the event of a write: either the attempt has written, or somebody else has, or
/// will when their run ends.
/// </remarks>
internal sealed class JobKey(HostedJob job, KeyedJobRunner runner, string key) : WorkKey(runner.Loop)
{
    // The next host takes a key that has been due for this long, and the others after twice that. So a key is not yet
    // overdue by then.
    private static readonly TimeSpan StandInAfter = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromSeconds(1);

    private Stat _stat;
    private KeyedJobRun? _run;
    private bool _readsAgain;

    public string Key => key;

    /// <summary>Its hosts, the chosen one first; none while the plan lacks the key.</summary>
    public string[] Hosts { get; set; } = [];

    /// <summary>Null if it was not read yet, cannot be read, or was removed.</summary>
    public JobState? State { get; private set; }

    /// <summary>Since when this host could have begun the run that this state calls for.</summary>
    public DateTimeOffset SeenAt { get; set; }

    /// <summary>Whether it must be read before its next attempt.</summary>
    public bool IsOutdated { get; set; }

    /// <summary>Why this host cannot read or claim it; null if it can.</summary>
    public Exception? Fault { get; private set; }

    public override KeyFacts Facts
    {
        get
        {
            if (IsOutdated || State is not { } state || Hosts is [] || runner.Client is null)
            {
                return default;
            }

            // The cause of an error may be on its host, so the others come first.
            string[] hosts = [.. Hosts.OrderBy(state.HasErrorOn).ThenBy(host => state.Last?.HasErrorOn(host) == true)];
            int rank = Array.IndexOf(hosts, job.Host.Work.Id);

            // A run that is under way counts as due, because its host may have died.
            DateTimeOffset? due = state.Last is { IsUnderWay: true } ? SeenAt : state.DueAt(SeenAt);
            return new(rank is 0 or 1 ? rank : 2, due is null ? null : TimeOf(JobState.Later(SeenAt, due)))
            {
                StandInAfter = StandInAfter,
                IsPaused = !job.Host.Gate.IsOpen,
            };
        }
    }

    /// <summary>A time, as the loop counts it.</summary>
    public static TimeSpan TimeOf(DateTimeOffset time) => TimeSpan.FromTicks(time.UtcTicks);

    /// <summary>Takes what was read from its znode. Returns the run if the key was removed during it.</summary>
    public KeyedJobRun? Load(ReadResult result)
    {
        ZnodeData? node = (result as DataResult)?.Node;
        if (node is null || node.Stat.Mzxid != _stat.Mzxid)
        {
            JobState? before = State;
            (_stat, Fault) = (node?.Stat ?? default, null);
            try
            {
                State = result is FailedRead { Code: not CoordErrorCode.NoNode } refused
                    ? throw CoordException.For(refused.Code, result.Path)
                    : JobState.Parse(node, result.Path);
            }
            catch (Exception e) when (e is FormatException or CoordException)
            {
                State = null;
                NoteFault(e);
            }

            // A key that waits for a place keeps its turn when it gets a request or another schedule.
            DateTimeOffset now = job.Now;
            bool isStillDue = before?.DueAt(now) <= now && State?.DueAt(now) <= now && before!.Last == State!.Last;
            SeenAt = isStillDue ? JobState.Later(SeenAt, before!.DueAt(SeenAt)) : now;
            if (State is not null)
            {
                runner.Review(key, State, isNew: before?.Schedule != State.Schedule);
            }
        }

        return _run?.Czxid != _stat.Czxid ? _run : null;
    }

    public override async Task<WorkEnd> AttemptAsync(WorkAttempt attempt)
    {
        CoordClient? client;
        (JobState, Stat) stored;
        DateTimeOffset seenAt;
        lock (Loop.Gate)
        {
            if (IsOutdated || State is null || (client = runner.Client) is null)
            {
                return WorkEnd.Done;
            }

            (IsOutdated, stored, seenAt) = (true, (State, _stat), SeenAt);
        }

        try
        {
            await ClaimAndRunAsync(attempt, client, stored, seenAt).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The host stops, or takes no work.
            _readsAgain = true;
        }
        catch (Exception e)
        {
            // A schedule that this host cannot read stays so. After any other error, a write may have happened.
            _readsAgain = e is not FormatException;
            NoteFault(e);

            // The place stays taken meanwhile, so that thousands of keys do not repeat a refusal at full speed.
            await Task.Delay(_readsAgain ? PauseAfterError : TimeSpan.Zero, job.Host.Stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return WorkEnd.Done;
    }

    public override void Ended()
    {
        _run = null;
        if (_readsAgain)
        {
            // If it is still due, it goes behind the other keys.
            (_readsAgain, SeenAt) = (false, job.Now);
            runner.ReadAgain(this);
        }

        runner.DropIfGone(this);
    }

    private async Task ClaimAndRunAsync(
        WorkAttempt attempt, CoordClient client, (JobState State, Stat Stat) stored, DateTimeOffset seenAt)
    {
        if (stored.State.Last is { IsUnderWay: true }
            && await KeyedJobRun.IsLockedAsync(job, client, KeyedJobRun.LockOf(job, key)).ConfigureAwait(false))
        {
            return;
        }

        JobSchedule schedule = job.ScheduleOf(stored.State);
        bool isLastTry =
            stored.State.Last is { IsOpen: true } && schedule.IsLastTry(schedule.Adopt(stored.State, job.Now));
        using IDisposable turn = await job.Host.AdmitAsync(isLastTry, job.Host.Stopping).ConfigureAwait(false);
        (KeyedJobRun? run, JobState before) =
            await KeyedJobRun.TryClaimAsync(job, schedule, client, key, stored, seenAt).ConfigureAwait(false);
        if (run is null)
        {
            return;
        }

        bool wasRemoved;
        lock (Loop.Gate)
        {
            (_run, _readsAgain, wasRemoved) = (run, true, run.Czxid != _stat.Czxid);
            attempt.Granted();
        }

        if (wasRemoved)
        {
            run.Cancel();
        }

        await run.RunAsync(before, attempt.LeavePlace).ConfigureAwait(false);
    }

    private void NoteFault(Exception error)
    {
        Fault = ErrorText.RefusalIn(error);
        LogLevel level = Fault is null || job.Host.Stopping.IsCancellationRequested
            ? LogLevel.Debug
            : job.LevelOf(nameof(JobLog.CannotRun), error, LogLevel.Error);
        string title = CoordJobStatus.TitleOf(job.Name, key);
        JobLog.CannotRun(job.Log, level, title, error);
    }
}
