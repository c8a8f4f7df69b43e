using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// A run that this host has claimed: its work, its token, and the record of its end. The end is recorded if the job's
/// znode still has the claim. So a run that ends just after its session still counts, unless another host has taken
/// over.
/// </summary>
/// <param name="job">The job.</param>
/// <param name="hold">The lock that keeps other hosts out.</param>
/// <param name="claim">The state that the claim has written.</param>
/// <param name="written">The result of that write.</param>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and may be cancelled after the run")]
internal abstract class JobRun(HostedJob job, HeldZnode hold, JobState claim, SetResult written) : CoordJobRun
{
    private static readonly TimeSpan WarningInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan TimeToStop = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _cut = new();
    private readonly JobRecord _claim = claim.Last!;
    private readonly CancellationToken _gateClosed = job.Host.Gate.Closed;

    // Most runs end without an operator's write in between, and so need no read.
    private bool _isClaimCurrent = true;

    public override string Name => job.Name;

    public override DateTimeOffset ScheduledFor => _claim.ScheduledFor;

    public override string OccurrenceId => JobRecord.IdOf(_claim.ScheduledFor, _claim.Request);

    public override int Attempt => _claim.Attempt;

    public override string? RequestedBy => _claim.RequestedBy;

    public override long FencingToken => written.Stat.Mzxid;

    /// <summary>The zxid that created the znode with the claim.</summary>
    public long Czxid => written.Stat.Czxid;

    internal override HeldZnode Held => hold;

    protected HostedJob Job => job;

    protected string Path => written.Path;

    protected bool IsCompleted { get; private set; }

    // Whether the host stops, or gives its work away.
    private bool IsLeaving => job.Host.Stopping.IsCancellationRequested || _gateClosed.IsCancellationRequested;

    private string Title => CoordJobStatus.TitleOf(Name, Key);

    /// <summary>Commits a write of a job's state. Returns null if the znode has changed since it was read.</summary>
    public static async Task<IReadOnlyList<TransactionResult>?> TryCommitAsync(
        CoordTransaction transaction, string path, CancellationToken cancellationToken)
    {
        try
        {
            return await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (TransactionFailedException e) when (
            e.Code is CoordErrorCode.BadVersion or CoordErrorCode.NoNode && e.Path == path)
        {
            return null;
        }
    }

    /// <summary>Adds the write of a job's state, unless its znode has changed since it was read.</summary>
    public static CoordTransaction Write(CoordTransaction transaction, string path, JobState state, Stat read) =>
        transaction.IfCreatedAt(path, read.Czxid).Set(path, state.ToBytes(), read.Version);

    /// <summary>Cancels the run's token.</summary>
    public void Cancel() => _ = TokenThreads.CancelAsync(_cut);

    /// <summary>Does the work, and records its end. Returns whether the job threw.</summary>
    /// <param name="before">The state before the claim.</param>
    /// <param name="worked">Called when the work has ended, before that is recorded.</param>
    public async Task<bool> RunAsync(JobState before, Action? worked = null)
    {
        if (IsLeaving)
        {
            // The run has not begun. The next host must not take the claim for a crash.
            await EndAsync(current => job.ScheduleOf(current).Unclaim(before, current, job.Now)).ConfigureAwait(false);
            return false;
        }

        JobRecord end = await MeasureAsync().ConfigureAwait(false);
        worked?.Invoke();

        // A run that has lost the job stays claimed, for the next host to count. After a stop it has an end instead.
        bool isLost = end.Outcome == JobOutcomes.Running && !hold.IsHeld;
        await EndAsync(IsCompleted || isLost ? null : current => WithEnd(current, end)).ConfigureAwait(false);
        return end.Error is not null;
    }

    public override async Task CompleteAsync(
        Action<CoordTransaction> with, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(with);
        CoordTransaction all;
        do
        {
            (JobState? state, Stat read) = await ReadClaimedAsync(cancellationToken).ConfigureAwait(false);
            JobState ended = WithEnd(
                state ?? throw new TransactionFailedException(CoordErrorCode.BadVersion, Path, 1),
                _claim.Succeeded(job.Now));
            all = Completing(Write(hold.CreateGuardedTransaction(), Path, ended, read));
            with(all);
        }
        while (await TryCommitAsync(all, Path, cancellationToken).ConfigureAwait(false) is null);

        IsCompleted = true;
    }

    /// <summary>Adds what else the transaction of <see cref="CompleteAsync"/> must do.</summary>
    protected virtual CoordTransaction Completing(CoordTransaction transaction) => transaction;

    /// <summary>Writes the state with the run's end. Returns false if it must be read again.</summary>
    protected abstract Task<bool> TryWriteEndAsync(JobState state, Stat read);

    /// <summary>Ends the run, with the given change of the state; null for none.</summary>
    protected virtual Task EndAsync(Func<JobState, JobState>? end) =>
        end is null ? Task.CompletedTask : RecordAsync(end, () => hold.IsHeld);

    /// <summary>Records the end. It takes no token, because an end must be recorded even if the host stops.</summary>
    /// <param name="end">Changes the state.</param>
    /// <param name="isHeld">Whether the job is still this host's, so that a failed write is worth repeating.</param>
    protected async Task RecordAsync(Func<JobState, JobState> end, Func<bool> isHeld)
    {
        while (true)
        {
            bool mayRepeat = !job.Host.Stopping.IsCancellationRequested && isHeld();
            try
            {
                (JobState? state, Stat read) = await ReadClaimedAsync(CancellationToken.None).ConfigureAwait(false);
                if (state is null || await TryWriteEndAsync(end(state), read).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (CoordException e) when (mayRepeat)
            {
                LogLevel level = job.LevelOf(nameof(JobLog.Unrecorded), e, LogLevel.Warning);
                JobLog.Unrecorded(job.Log, level, Title, e);
                await Task.Delay(TimeSpan.FromSeconds(1), job.Host.Stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task<JobRecord> MeasureAsync()
    {
        using Activity? span = JobTelemetry.Begin(this);
        long began = Stopwatch.GetTimestamp();
        LogLevel level = Key is null ? LogLevel.Information : LogLevel.Debug;
        JobLog.Started(job.Log, level, Title, ScheduledFor, Attempt, FencingToken);
        JobRecord end = await WorkAsync().ConfigureAwait(false);
        end = IsCompleted ? _claim.Succeeded(job.Now) : end;
        JobTelemetry.Ended(span, Name, end, Stopwatch.GetElapsedTime(began));
        return end;
    }

    private async Task<JobRecord> WorkAsync()
    {
        TimeSpan? timeout = job.Options.Timeout;
        using var time = new CancellationTokenSource();
        using var link = new LostLink(hold.Client, hold.Lost, time.Token, _cut.Token);
        using IDisposable? alarm = timeout is { } limit ? TokenThreads.CancelAfter(time, limit, job.Clock) : null;
        using ITimer? overrun = timeout is null
            ? null
            : job.Clock.CreateTimer(_ => LogOverrun(), null, timeout.Value + TimeToStop, WarningInterval);
        using CancellationTokenRegistration grace = job.Host.Stopping.Register(CancelAfterGrace);
        using CancellationTokenRegistration closed = _gateClosed.Register(CancelAfterGrace);
        using CancellationTokenRegistration stopped = job.Host.Stopped.Register(Cancel);
        try
        {
            await job.WorkAsync(this, link.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            bool isInterrupted = !hold.IsHeld || _cut.IsCancellationRequested || IsLeaving;
            return isInterrupted ? Interrupted(e is OperationCanceledException ? null : e)
                : e is OperationCanceledException && time.IsCancellationRequested
                    ? Failed(new TimeoutException($"The run took longer than {timeout}", e))
                    : Failed(e);
        }

        if (IsCompleted || !link.Token.IsCancellationRequested)
        {
            return _claim.Succeeded(job.Now);
        }

        // Nobody can tell whether it has finished, or has given up because of its token. A repeat loses no work. But a
        // run that is too slow would be too slow again, and would do its work several times.
        return time.IsCancellationRequested
            ? Failed(new TimeoutException($"The run returned after its Timeout of {timeout}")) with
            {
                Outcome = JobOutcomes.Failed,
            }
            : Interrupted(null);
    }

    // The grace follows the machine's clock, as does whoever waits to kill this process.
    private void CancelAfterGrace() => TokenThreads.CancelAfter(_cut, job.Options.StopGrace, TimeProvider.System);

    private void LogOverrun()
    {
        LogLevel level = job.LevelOf(nameof(JobLog.Overrun), null, LogLevel.Error);
        JobLog.Overrun(job.Log, level, Title, ScheduledFor, job.Options.Timeout);
    }

    private JobRecord Interrupted(Exception? error)
    {
        // A deployment interrupts runs, and loses nothing by it.
        LogLevel level = IsLeaving && error is null && !job.Options.AtMostOnce
            ? job.LevelOf("left", null, LogLevel.Information)
            : job.LevelOf(nameof(JobLog.Stopped), error, LogLevel.Warning);
        JobLog.Stopped(job.Log, level, Title, ScheduledFor, error);
        return _claim with { EndedAt = job.Now };
    }

    private JobRecord Failed(Exception error)
    {
        LogLevel level = job.LevelOf(nameof(JobLog.Failed), error, LogLevel.Error);
        JobLog.Failed(job.Log, level, Title, ScheduledFor, Attempt, error);
        return job.ScheduleOf(claim).Threw(claim, error, job.Now);
    }

    private JobState WithEnd(JobState state, JobRecord end)
    {
        DateTimeOffset now = job.Now;
        try
        {
            return job.ScheduleOf(state).WithNext(state with { Last = end }, now);
        }
        catch (FormatException)
        {
            // The key has got a time zone that this host lacks. Another finds it due, and computes the true time.
            return state with { Last = end, Next = now };
        }
    }

    // No state if the znode no longer has this run's claim.
    private async Task<(JobState? State, Stat Read)> ReadClaimedAsync(CancellationToken cancellationToken)
    {
        if (_isClaimCurrent)
        {
            _isClaimCurrent = false;
            return (claim, written.Stat);
        }

        ZnodeData? stored = await job.Source.CreateValue(Path).GetAsync(cancellationToken).ConfigureAwait(false);
        JobState? state = JobState.Parse(stored, Path);
        return (state?.Last?.IsStill(_claim) == true ? state : null, stored?.Stat ?? default);
    }
}
