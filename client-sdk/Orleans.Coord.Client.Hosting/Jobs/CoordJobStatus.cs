namespace Orleans.Coord.Client.Hosting;

/// <summary>How a run of a job has ended, if it has.</summary>
public enum CoordJobOutcome
{
    /// <summary>It is under way.</summary>
    Running = 0,

    /// <summary>It returned before its token was cancelled, or it called <c>CompleteAsync</c>.</summary>
    Succeeded = 1,

    /// <summary>It threw, and another attempt follows.</summary>
    Retrying = 2,

    /// <summary>It was the last attempt of its occurrence, and did not succeed.</summary>
    Failed = 3,

    /// <summary>Its host stopped, died or lost its session, and another attempt follows.</summary>
    Interrupted = 4,

    /// <summary>It was interrupted, and <see cref="CoordJobOptions.AtMostOnce"/> forbids another attempt.</summary>
    Abandoned = 5,
}

/// <summary>A job, or one key of a job, as it was when it was read.</summary>
public sealed class CoordJobStatus
{
    // The clocks of two machines may differ by that much, and a new runner needs time to take over.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(1);

    private readonly JobLine? _line;
    private IReadOnlyList<CoordJobRunStatus>? _runs;

    /// <param name="name">The job's name.</param>
    /// <param name="state">Its state, or that of the key.</param>
    /// <param name="hosts">How many processes have the job.</param>
    /// <param name="now">The time.</param>
    /// <param name="key">The key; null for a job without keys.</param>
    /// <param name="line">How the keys of the job are running; null for a job without keys.</param>
    internal CoordJobStatus(
        string name, JobState state, int hosts, DateTimeOffset now, string? key = null, JobLine? line = null)
    {
        (Name, Key, State, Hosts, _line, IsAhead) = (name, key, state, hosts, line, state.IsAhead(now));
        if (state.Last is { IsUnderWay: true } running)
        {
            IsOverdue = hosts == 0 ? state.Paused is null : now - running.Deadline > Tolerance;
        }
        else
        {
            IsOverdue = IsAhead || (now - NextRunAt > Tolerance && (hosts == 0 || line is not { Moves: true }));
        }
    }

    /// <summary>The name that it was added with.</summary>
    public string Name { get; }

    /// <summary>The key; null unless the job was added with <c>AddCoordJobByKey</c>.</summary>
    public string? Key { get; }

    /// <summary>Its cron expression; empty if it runs only on request.</summary>
    public string Schedule => State.Schedule;

    /// <summary>The schedule's time zone.</summary>
    public string TimeZone => State.TimeZone;

    /// <summary>How many processes have the job. Without any it does not run.</summary>
    public int Hosts { get; }

    /// <summary>When the next run is due; null while one is under way, or the job is paused.</summary>
    public DateTimeOffset? NextRunAt => State.Requested?.At ?? (IsPaused ? null : State.NextOrAsked);

    /// <summary>Whether it is paused.</summary>
    public bool IsPaused => State.Paused is not null;

    /// <summary>Who has paused it; null if it is not paused.</summary>
    public string? PausedBy => State.Paused?.By;

    /// <summary>When it was paused; null if it is not.</summary>
    public DateTimeOffset? PausedAt => State.Paused?.At;

    /// <summary>Who has asked for a run that has not begun yet; null if nobody has.</summary>
    public string? RequestedBy => (State.Requested ?? State.Asked)?.By;

    /// <summary>Whether its newest occurrence that has ended did not succeed. The next success ends this.</summary>
    public bool HasFailed => State.HasFailed;

    /// <summary>
    /// Whether a run is more than a minute late, or still under way a minute after its
    /// <see cref="CoordJobOptions.Timeout"/>, or was interrupted and no host is left to repeat it. Also whether
    /// its record is from the future. A key that waits for a place is not late while the line moves.
    /// </summary>
    public bool IsOverdue { get; }

    /// <summary>
    /// Its last ten runs, or about three of a key, the newest first. The newest failure is among them, however old.
    /// </summary>
    public IReadOnlyList<CoordJobRunStatus> Runs => _runs ??= State.Last is not { } last ? [] :
    [
        new(last, isAlive: Hosts > 0),
        .. (State.Earlier ?? []).Select(static run => new CoordJobRunStatus(run, isAlive: false)),
    ];

    internal JobState State { get; }

    /// <inheritdoc cref="JobState.IsAhead"/>
    internal bool IsAhead { get; }

    /// <summary>What is wrong with it, in a sentence; null if it has not failed and is not overdue.</summary>
    internal string? Problem
    {
        get
        {
            if (IsOverdue && IsAhead)
            {
                return $"The job {Title} does not run, because its record has reached {State.Reached.UtcDateTime:u}. "
                    + "Some clock was ahead, or this one is behind. If this one is right, call "
                    + $"CoordJobs.RewindAsync, or run `coord jobs --rewind {Name}`.";
            }

            if (IsOverdue)
            {
                string why = Hosts == 0 ? "no host has it"
                    : State.Last is { IsUnderWay: true } run ? $"its run on {run.Runner} ignores its Timeout"
                    : _line is { Blockers: [_, ..] } line ? line.Blockage
                    : "its hosts do not begin it, and their logs say why";
                return $"The job {Title} is overdue: {why}.";
            }

            if (!HasFailed)
            {
                return null;
            }

            CoordJobRunStatus? failure = Runs.FirstOrDefault(
                static run => run.Outcome is CoordJobOutcome.Failed or CoordJobOutcome.Abandoned);
            return $"The job {Title} has failed: {failure?.Error?.TrimEnd('.') ?? "its run was interrupted"}.";
        }
    }

    internal string Title => TitleOf(Name, Key);

    /// <summary>A job, or one of its keys, in messages.</summary>
    internal static string TitleOf(string name, string? key) => key is null ? name : $"{name}[{key}]";

    /// <summary>What is wrong with the keys of a job, without a sentence for each; null if nothing is.</summary>
    internal static string? ProblemOf(IEnumerable<CoordJobStatus> keys)
    {
        CoordJobStatus[] troubled = [.. keys.Where(static key => key.HasFailed || key.IsOverdue)];
        string? first = troubled.MinBy(static key => key.Key, StringComparer.Ordinal)?.Problem;
        return troubled.Length > 1 ? $"{first} {troubled.Length} of its keys have failed or are overdue." : first;
    }
}

/// <summary>One of a job's last runs.</summary>
public sealed class CoordJobRunStatus
{
    private readonly JobRecord _run;

    internal CoordJobRunStatus(JobRecord run, bool isAlive)
    {
        _run = run;
        Outcome = run.Outcome switch
        {
            JobOutcomes.Running => run.IsUnderWay && isAlive ? CoordJobOutcome.Running : CoordJobOutcome.Interrupted,
            JobOutcomes.Succeeded => CoordJobOutcome.Succeeded,
            JobOutcomes.Retrying => CoordJobOutcome.Retrying,
            JobOutcomes.Abandoned => CoordJobOutcome.Abandoned,
            _ => CoordJobOutcome.Failed,
        };
    }

    /// <summary>The occurrence: when the schedule wanted this run, or when somebody asked for it.</summary>
    public DateTimeOffset ScheduledFor => _run.ScheduledFor;

    /// <summary>Which run of this occurrence it is, from 1.</summary>
    public int Attempt => _run.Attempt;

    /// <summary>The process that ran it, such as <c>Shop on web-1, pid 4711</c>.</summary>
    public string Runner => _run.Runner;

    /// <summary>Who asked for it; null if the schedule did.</summary>
    public string? RequestedBy => _run.RequestedBy;

    /// <summary>When it began.</summary>
    public DateTimeOffset StartedAt => _run.StartedAt;

    /// <summary>When it ended, or was found interrupted; null before that.</summary>
    public DateTimeOffset? EndedAt => _run.EndedAt;

    /// <summary>How it ended.</summary>
    public CoordJobOutcome Outcome { get; }

    /// <summary>Its exception and the inner ones, in at most 500 characters; null if it had none.</summary>
    public string? Error => _run.Error;

    /// <summary>The outcome, as commands, pages and metrics write it.</summary>
    internal string OutcomeText => Outcome == CoordJobOutcome.Interrupted ? "interrupted" : _run.Outcome;
}
