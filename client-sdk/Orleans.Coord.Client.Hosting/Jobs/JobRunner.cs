using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs one job while this process leads the job's election. It claims each run with a write to the job's znode, which
/// is guarded by the leadership and by the znode's version. It records the end by that version alone. So a run that
/// ends just after its session still counts, unless another process has claimed the occurrence again.
/// </summary>
internal sealed partial class JobRunner(
    CoordDataSource source, JobSchedule job, Func<CoordJobRun, CancellationToken, Task> work, ILogger log)
    : LeaderBackgroundService(source, job.RunnersPath, JobClassCheck.CandidateOf(Runner, job))
{
    private const int MaxErrorLength = 500;

    // Timers do not follow the wall clock when it is set, or when the machine sleeps.
    private const int LongestSleepMs = 60_000;

    // The clocks of two machines may differ by that much.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromHours(1);

    private static readonly string Runner = $"{Environment.MachineName}:{Environment.ProcessId}";

    private readonly CoordValue _znode = source.CreateValue(job.Path);
    private readonly CoordValue _runners = source.CreateValue(job.RunnersPath);
    private readonly TimeProvider _clock = source.TimeProvider;
    private long? _warnedAt;

    protected override bool StandsAgainAfter(Exception error) => error is not OperationCanceledException;

    protected override async Task LeadAsync(CoordHandle leadership, CancellationToken lost)
    {
        while (leadership.IsHeld)
        {
            // The election's znode is a child of this one, so it exists while this process leads.
            ZnodeData? stored = await _znode.GetAsync(lost).ConfigureAwait(false);
            int version = stored?.Stat.Version ?? 0;
            DateTimeOffset now = _clock.GetUtcNow();
            JobState? old = JobState.Parse(stored, job.Path);
            JobState state = Plan(Adopt(old, now), now);
            if (state.Next <= now)
            {
                // A claim that was sent cannot be called back, so the stop waits for its answer.
                lost.ThrowIfCancellationRequested();
                JobState claim = Claim(state, now);
                Stat claimed = await WriteAsync(leadership, claim, version, CancellationToken.None)
                    .ConfigureAwait(false);
                if (lost.IsCancellationRequested && leadership.IsHeld)
                {
                    // The host stops, and the run has not begun. The next leader must not take the claim for a crash.
                    await RecordAsync(leadership, old ?? state, claimed, lost).ConfigureAwait(false);
                    return;
                }

                bool hasFailed = await RunAsync(leadership, claim, claimed, lost).ConfigureAwait(false);
                if (hasFailed && await _runners.GetAsync(lost).ConfigureAwait(false) is { Stat.NumChildren: > 1 })
                {
                    // The cause may be on this host, so the others get the next try.
                    return;
                }
            }
            else if (state != old)
            {
                await WriteAsync(leadership, state, version, lost).ConfigureAwait(false);
            }
            else
            {
                WarnIfAhead(state, now);

                // Timers count whole milliseconds.
                double leftMs = Math.Ceiling((state.Next - _clock.GetUtcNow())?.TotalMilliseconds ?? LongestSleepMs);
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 0, LongestSleepMs)), _clock, lost)
                    .ConfigureAwait(false);
            }
        }
    }

    private static JobState Claim(JobState state, DateTimeOffset now)
    {
        JobRecord run = state.Last is { Outcome: JobOutcomes.Running or JobOutcomes.Retrying } open
            ? new(open.ScheduledFor, open.Attempt + 1, open.Failures, Runner, now, JobOutcomes.Running)
            : new(state.Next!.Value, Attempt: 1, Failures: 0, Runner, now, JobOutcomes.Running);
        return state with
        {
            After = run.ScheduledFor > state.After ? run.ScheduledFor : state.After,
            Next = null,
            Last = run,
        };
    }

    private JobState Adopt(JobState? state, DateTimeOffset now)
    {
        state ??= new(job.Text, job.TimeZone, After: now);
        if (state.Schedule != job.Text || state.TimeZone != job.TimeZone)
        {
            // A new schedule has missed nothing while the old one was kept.
            DateTimeOffset kept = state.Next < now ? state.Next.Value.AddTicks(-1) : now;
            state = new(job.Text, job.TimeZone, kept > state.After ? kept : state.After, Last: state.Last);
        }

        if (state.Last is not { Outcome: JobOutcomes.Running } run)
        {
            return state;
        }

        if (job.Options.AtMostOnce)
        {
            run = run with { Outcome = JobOutcomes.Abandoned };
        }
        else if (run.EndedAt is null)
        {
            // The job itself may have ended its process, and would end one after the other.
            run = run with { Failures = run.Failures + 1 };
            run = run.Failures > job.Options.Retries
                ? run with { Outcome = JobOutcomes.Failed, Error = "Its process ended, or lost its session" }
                : run;
        }

        bool repeats = run.Outcome == JobOutcomes.Running;
        LogInterrupted(job.Name, run.ScheduledFor, run.Runner, repeats);
        return state with { Last = run };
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
            LogAhead(job.Name, state.Next, stored, now, job.Path);
        }
    }

    private JobState Plan(JobState state, DateTimeOffset now) => state with
    {
        Next = state.Last switch
        {
            { Outcome: JobOutcomes.Running } => now,
            { Outcome: JobOutcomes.Retrying } failed =>
                (failed.EndedAt ?? failed.StartedAt) + job.DelayAfter(failed.Failures),
            _ => job.Next(state.After, now),
        },
    };

    private JobState End(JobState claim, Exception? error)
    {
        DateTimeOffset now = _clock.GetUtcNow();
        JobRecord run = claim.Last! with { EndedAt = now, Outcome = JobOutcomes.Succeeded };
        if (error is not null)
        {
            string text = $"{error.GetType().Name}: {error.Message}";
            run = run with
            {
                Failures = run.Failures + 1,
                Outcome = job.Options.AtMostOnce || run.Failures >= job.Options.Retries
                    ? JobOutcomes.Failed
                    : JobOutcomes.Retrying,
                Error = text.Length > MaxErrorLength ? text[..MaxErrorLength] : text,
            };
        }

        return Plan(claim with { Last = run }, now);
    }

    private async Task<Stat> WriteAsync(CoordHandle leadership, JobState state, int version, CancellationToken lost)
    {
        IReadOnlyList<TransactionResult> results = await leadership.CreateGuardedTransaction()
            .Set(job.Path, state.ToBytes(), version).CommitAsync(lost).ConfigureAwait(false);
        return ((SetResult)results[^1]).Stat;
    }

    // Returns whether the job threw.
    private async Task<bool> RunAsync(CoordHandle leadership, JobState claim, Stat claimed, CancellationToken lost)
    {
        if (!leadership.IsHeld)
        {
            // This process was paused after its claim, and another may have the job by now.
            return false;
        }

        var run = new Run(job.Path, leadership, claim.Last!, claimed, () => End(claim, error: null));
        LogStarted(job.Name, run.ScheduledFor, run.Attempt, run.FencingToken);
        Exception? error = null;
        try
        {
            await WorkAsync(run, lost).ConfigureAwait(false);
        }
        catch (Exception e) when (!leadership.IsHeld || lost.IsCancellationRequested)
        {
            // The run stays claimed, for the next leader to find. Its end shows that it was no crash.
            LogStopped(job.Name, run.ScheduledFor, e is OperationCanceledException ? null : e);
            if (leadership.IsHeld && !run.IsCompleted)
            {
                JobState stopped = claim with { Last = claim.Last! with { EndedAt = _clock.GetUtcNow() } };
                await RecordAsync(leadership, stopped, claimed, lost).ConfigureAwait(false);
            }

            return false;
        }
        catch (Exception e)
        {
            error = e;
            LogFailed(job.Name, run.ScheduledFor, run.Attempt, e);
        }

        if (!run.IsCompleted)
        {
            await RecordAsync(leadership, End(claim, error), claimed, lost).ConfigureAwait(false);
        }

        return error is not null;
    }

    private async Task WorkAsync(Run run, CancellationToken lost)
    {
        if (job.Options.Timeout is not { } timeout)
        {
            await work(run, lost).ConfigureAwait(false);
            return;
        }

        using var time = new CancellationTokenSource(timeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, time.Token);
        try
        {
            await work(run, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (time.IsCancellationRequested && !lost.IsCancellationRequested)
        {
            throw new TimeoutException($"The run took longer than {timeout}", e);
        }
    }

    // Takes no token: a run that has ended must be recorded even if the host stops.
    private async Task RecordAsync(CoordHandle leadership, JobState end, Stat claimed, CancellationToken lost)
    {
        while (true)
        {
            bool mayRepeat = !lost.IsCancellationRequested && leadership.IsHeld;
            try
            {
                await _znode.TrySetAsync(end.ToBytes(), new(default, claimed), CancellationToken.None)
                    .ConfigureAwait(false);
                return;
            }
            catch (CoordException e) when (mayRepeat)
            {
                LogUnrecorded(job.Name, e);
                await Task.Delay(TimeSpan.FromSeconds(1), lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    [LoggerMessage(630, LogLevel.Information,
        "Job {Job} runs for {Occurrence}, attempt {Attempt}, fencing token {Token}")]
    private partial void LogStarted(string job, DateTimeOffset occurrence, int attempt, long token);

    [LoggerMessage(631, LogLevel.Error, "Job {Job} failed for {Occurrence}, in attempt {Attempt}")]
    private partial void LogFailed(string job, DateTimeOffset occurrence, int attempt, Exception error);

    [LoggerMessage(632, LogLevel.Warning,
        "Job {Job} was interrupted for {Occurrence} on {Runner}. It runs again: {Repeats}")]
    private partial void LogInterrupted(string job, DateTimeOffset occurrence, string runner, bool repeats);

    [LoggerMessage(633, LogLevel.Warning, "Job {Job} has ended, but could not record that. It tries again")]
    private partial void LogUnrecorded(string job, Exception error);

    [LoggerMessage(634, LogLevel.Warning,
        "Job {Job} has stopped its run for {Occurrence}, because the host stops or this process has lost the job")]
    private partial void LogStopped(string job, DateTimeOffset occurrence, Exception? error);

    [LoggerMessage(635, LogLevel.Warning,
        "Job {Job} does not run before {Next}: its record has reached {Stored}, but this clock shows {Now}. Some clock "
        + "was ahead, or this one is behind. If this one is right, reset the job with: coord set {Path} \"\"")]
    private partial void LogAhead(
        string job, DateTimeOffset? next, DateTimeOffset stored, DateTimeOffset now, string path);

    private sealed class Run(string path, CoordHandle leadership, JobRecord record, Stat claimed, Func<JobState> end)
        : CoordJobRun
    {
        public bool IsCompleted { get; private set; }

        public override DateTimeOffset ScheduledFor => record.ScheduledFor;

        public override int Attempt => record.Attempt;

        public override long FencingToken => claimed.Mzxid;

        public override CoordTransaction CreateGuardedTransaction() =>
            leadership.CreateGuardedTransaction().Check(path, claimed.Version);

        public override async Task CompleteAsync(
            Action<CoordTransaction> with, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(with);
            CoordTransaction both = leadership.CreateGuardedTransaction().Set(path, end().ToBytes(), claimed.Version);
            with(both);
            await both.CommitAsync(cancellationToken).ConfigureAwait(false);
            IsCompleted = true;
        }
    }
}
