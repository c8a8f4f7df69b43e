using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs one job while this process leads the job's election. It claims each run with a write to the job's znode, which
/// is guarded by the leadership and by the znode's version. It records the end if the znode still has that claim. So a
/// run that ends just after its session still counts, unless another process has taken over.
/// </summary>
/// <remarks>
/// Operators write the job's znode during a run too, so its version cannot guard the run's transactions. The version
/// of the election's znode does that: each claim and each end raises it.
/// </remarks>
internal sealed partial class JobRunner(
    CoordDataSource source, JobSchedule job, Func<CoordJobRun, CancellationToken, Task> work, ILogger log)
    : LeaderBackgroundService(source, job.RunnersPath, JobClassCheck.CandidateOf(Runner, job)), IHostedLifecycleService
{
    /// <summary>This machine and process.</summary>
    public static readonly string Runner = $"{Environment.MachineName}:{Environment.ProcessId}";

    // Timers do not follow the wall clock when it is set, or when the machine sleeps.
    private const int LongestSleepMs = 60_000;

    // The position of the state's write in a guarded transaction.
    private const int StateStep = 1;

    // The clocks of two machines may differ by that much.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan TimeToStop = TimeSpan.FromSeconds(10);

    // A host must also start while the servers are away.
    private static readonly TimeSpan LongestStart = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _start = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CoordDataSource _source = source;
    private readonly TimeProvider _clock = source.TimeProvider;
    private Task _tooLate = Task.CompletedTask;
    private bool _isOwnJob;
    private long? _warnedAt;

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _tooLate = Task.Delay(LongestStart, cancellationToken);
        return base.StartAsync(cancellationToken);
    }

    // The session may run through a silo that starts after this service, so only now can the start wait for it.
    async Task IHostedLifecycleService.StartedAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAny(_start.Task, _tooLate).ConfigureAwait(false);
        _start.TrySetResult();
        await _start.Task.ConfigureAwait(false);
    }

    protected override bool StandsAgainAfter(Exception error) => error is not OperationCanceledException;

    protected override async Task LeadAsync(CoordHandle leadership, CancellationToken lost)
    {
        Task changed = Task.CompletedTask;
        while (leadership.IsHeld)
        {
            // The election's znode is a child of this one, so it exists while this process leads.
            CoordClient client = _source.Current;
            ZnodeData stored = await client.GetAsync(job.Path, lost).ConfigureAwait(false);
            DateTimeOffset now = _clock.GetUtcNow();
            JobState? old = JobState.Parse(stored, job.Path);
            JobState state = job.Adopt(old, now);
            DateTimeOffset? due = state.DueAt(now);
            if (old?.Last is { Outcome: JobOutcomes.Running } cut && (due <= now || cut != state.Last))
            {
                LogInterrupted(job.Name, cut.ScheduledFor, cut.Runner, state.Last!.IsOpen);
            }

            if (due <= now)
            {
                bool hasFailed = await ClaimAndRunAsync(leadership, state, stored.Stat.Version, lost)
                    .ConfigureAwait(false);
                if (hasFailed
                    && await client.ExistsAsync(job.RunnersPath, lost).ConfigureAwait(false) is { NumChildren: > 1 })
                {
                    // The cause may be on this host, so the others get the next try.
                    return;
                }
            }
            else if (state != old)
            {
                await TryCommitAsync(
                    leadership.CreateGuardedTransaction().Set(job.Path, state.ToBytes(), stored.Stat.Version), lost)
                    .ConfigureAwait(false);
            }
            else if (changed.IsCompleted)
            {
                // An operator's order wakes the runner. The state is read again, for an order that came just before.
                changed = await WatchAsync(client, lost).ConfigureAwait(false);
            }
            else
            {
                WarnIfAhead(state, now);
                await SleepAsync(due, changed, lost).ConfigureAwait(false);
            }
        }
    }

    private protected override async Task PrepareAsync(CoordClient client, CancellationToken stoppingToken)
    {
        if (_isOwnJob)
        {
            return;
        }

        try
        {
            await JobClassCheck.RunAsync(client, job, stoppingToken).ConfigureAwait(false);
        }
        catch (OptionsValidationException e) when (_start.TrySetException(e))
        {
            // The host's start fails with it. After the start, it ends this service, which stops the host.
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(false);
        }

        _isOwnJob = true;
        _start.TrySetResult();
    }

    // Returns null if an operator has changed the state since it was read.
    private static async Task<IReadOnlyList<TransactionResult>?> TryCommitAsync(
        CoordTransaction guarded, CancellationToken cancellationToken)
    {
        try
        {
            return await guarded.CommitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (TransactionFailedException e) when (e is { Code: CoordErrorCode.BadVersion, FailedIndex: StateStep })
        {
            return null;
        }
    }

    private async Task<Task> WatchAsync(CoordClient client, CancellationToken lost)
    {
        try
        {
            return (await client.ExistsAndWatchAsync(job.Path, lost).ConfigureAwait(false)).Changed;
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.ThrottledOp)
        {
            // The server has no room for another watch.
            return Task.Delay(TimeSpan.FromSeconds(5), lost);
        }
    }

    private async Task SleepAsync(DateTimeOffset? until, Task changed, CancellationToken lost)
    {
        // Timers count whole milliseconds.
        double leftMs = Math.Ceiling((until - _clock.GetUtcNow())?.TotalMilliseconds ?? LongestSleepMs);
        await changed.WaitAsync(TimeSpan.FromMilliseconds(Math.Clamp(leftMs, 0, LongestSleepMs)), _clock, lost)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lost.ThrowIfCancellationRequested();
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

    // Returns whether the job threw.
    private async Task<bool> ClaimAndRunAsync(
        CoordHandle leadership, JobState state, int version, CancellationToken lost)
    {
        // A claim that was sent cannot be called back, so the stop waits for its answer.
        lost.ThrowIfCancellationRequested();
        JobState claim = job.Claim(state, Runner, _clock.GetUtcNow());
        CoordTransaction claiming = leadership.CreateGuardedTransaction()
            .Set(job.Path, claim.ToBytes(), version).Set(job.RunnersPath, default);
        if (await TryCommitAsync(claiming, CancellationToken.None).ConfigureAwait(false) is not [.., SetResult guard]
            || !leadership.IsHeld)
        {
            // An operator was faster. Or this process was paused after its claim, and another may have the job by now.
            return false;
        }

        var run = new Run(this, job, leadership, claim.Last!, guard.Stat);
        if (lost.IsCancellationRequested)
        {
            // The host stops, and the run has not begun. The next leader must not take the claim for a crash.
            await RecordAsync(run, current => state with { Paused = current.Paused }, lost).ConfigureAwait(false);
            return false;
        }

        JobRecord end = await RunAsync(run, lost).ConfigureAwait(false);
        bool isInterrupted = end.Outcome == JobOutcomes.Running;
        // A run that has lost the job stays claimed, for the next leader to count. After a stop it has an end instead.
        if (!run.IsCompleted && (!isInterrupted || leadership.IsHeld))
        {
            await RecordAsync(run, current => WithEnd(current, end), lost).ConfigureAwait(false);
        }

        return end.Error is not null;
    }

    private async Task<JobRecord> RunAsync(Run run, CancellationToken lost)
    {
        using Activity? span = JobTelemetry.Begin(job.Name, run.Claim);
        long began = Stopwatch.GetTimestamp();
        LogStarted(job.Name, run.ScheduledFor, run.Attempt, run.FencingToken);
        JobRecord end;
        try
        {
            await WorkAsync(run, lost).ConfigureAwait(false);
            end = job.End(run.Claim, error: null, _clock.GetUtcNow());
        }
        catch (Exception e) when (!run.Leadership.IsHeld || lost.IsCancellationRequested)
        {
            LogStopped(job.Name, run.ScheduledFor, e is OperationCanceledException ? null : e);
            end = run.Claim with { EndedAt = _clock.GetUtcNow() };
        }
        catch (Exception e)
        {
            LogFailed(job.Name, run.ScheduledFor, run.Attempt, e);
            end = job.End(run.Claim, e, _clock.GetUtcNow());
        }

        end = run.IsCompleted ? job.End(run.Claim, error: null, _clock.GetUtcNow()) : end;
        JobTelemetry.Ended(span, job.Name, end, Stopwatch.GetElapsedTime(began));
        return end;
    }

    private async Task WorkAsync(Run run, CancellationToken lost)
    {
        TimeSpan? timeout = job.Options.Timeout;
        using var time = new CancellationTokenSource();
        using IDisposable? alarm = timeout is { } limit ? TokenThreads.CancelAfter(time, limit, _clock) : null;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, time.Token);
        using ITimer overrun = _clock.CreateTimer(
            _ => LogOverrun(job.Name, run.ScheduledFor, timeout), null,
            timeout + TimeToStop ?? Timeout.InfiniteTimeSpan, WarningInterval);
        try
        {
            await work(run, either.Token).ConfigureAwait(false);

            // A loop that ends because of the token returns too, with a part of its work undone.
            if (!run.IsCompleted)
            {
                either.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException e) when (time.IsCancellationRequested && !lost.IsCancellationRequested)
        {
            throw new TimeoutException($"The run took longer than {timeout}", e);
        }
    }

    private JobState WithEnd(JobState state, JobRecord end) =>
        job.WithNext(state with { Last = end }, _clock.GetUtcNow());

    // The state, and its version; no state if it no longer has the run's claim.
    private async Task<(JobState? State, int Version)> ReadClaimedAsync(Run run, CancellationToken cancellationToken)
    {
        ZnodeData? stored = await _source.CreateValue(job.Path).GetAsync(cancellationToken).ConfigureAwait(false);
        JobState? state = JobState.Parse(stored, job.Path);
        return (state?.Last == run.Claim ? state : null, stored?.Stat.Version ?? 0);
    }

    // Does not pass the token on: a run that has ended must be recorded even if the host stops.
    private async Task RecordAsync(Run run, Func<JobState, JobState> end, CancellationToken lost)
    {
        while (true)
        {
            bool mayRepeat = !lost.IsCancellationRequested && run.Leadership.IsHeld;
            try
            {
                if (await ReadClaimedAsync(run, CancellationToken.None).ConfigureAwait(false)
                    is not ({ } state, var version))
                {
                    return;
                }

                CoordTransaction ending = _source.Current.CreateTransaction()
                    .Set(job.RunnersPath, default).Set(job.Path, end(state).ToBytes(), version);
                if (await TryCommitAsync(ending, CancellationToken.None).ConfigureAwait(false) is not null)
                {
                    return;
                }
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

    [LoggerMessage(637, LogLevel.Error,
        "Job {Job} still runs for {Occurrence}, although its Timeout of {Timeout} has cancelled its token. No host can "
        + "run the job until this run ends. Make the job obey its token, and restart this process")]
    private partial void LogOverrun(string job, DateTimeOffset occurrence, TimeSpan? timeout);

    private sealed class Run(JobRunner runner, JobSchedule job, CoordHandle leadership, JobRecord claim, Stat guard)
        : CoordJobRun
    {
        public CoordHandle Leadership => leadership;

        public JobRecord Claim => claim;

        public bool IsCompleted { get; private set; }

        public override DateTimeOffset ScheduledFor => claim.ScheduledFor;

        public override int Attempt => claim.Attempt;

        public override string? RequestedBy => claim.RequestedBy;

        public override long FencingToken => guard.Mzxid;

        public override CoordTransaction CreateGuardedTransaction() =>
            leadership.CreateGuardedTransaction().Check(job.RunnersPath, guard.Version);

        public override async Task CompleteAsync(
            Action<CoordTransaction> with, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(with);
            CoordTransaction all;
            do
            {
                (JobState? state, int version) =
                    await runner.ReadClaimedAsync(this, cancellationToken).ConfigureAwait(false);
                JobState ended = runner.WithEnd(
                    state ?? throw new TransactionFailedException(CoordErrorCode.BadVersion, job.Path, StateStep),
                    job.End(claim, error: null, runner._clock.GetUtcNow()));
                all = leadership.CreateGuardedTransaction()
                    .Set(job.Path, ended.ToBytes(), version).Set(job.RunnersPath, default, guard.Version);
                with(all);
            }
            while (await TryCommitAsync(all, cancellationToken).ConfigureAwait(false) is null);

            IsCompleted = true;
        }
    }
}
