namespace Orleans.Coord.Client.Hosting;

/// <summary>What a job's runner makes of the job's state. It reads no clock, and sends nothing.</summary>
internal static class JobPlan
{
    // A key's state has a fixed size, and a paused key may be given one schedule after the other.
    private const int MaxFormer = 4;

    // With the default options, exceptions are retried for this long, and at least this often.
    private static readonly TimeSpan FurtherRetries = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LongestDefaultDelay = TimeSpan.FromMinutes(1);

    /// <summary>The state as a runner with this schedule takes it over, between two of its runs.</summary>
    /// <param name="job">The runner's schedule.</param>
    /// <param name="state">The stored state; null if there is none.</param>
    /// <param name="now">The time.</param>
    /// <param name="since">For a schedule that comes with a release, since when this host has had it.</param>
    public static JobState Adopt(
        this JobSchedule job, JobState? state, DateTimeOffset now, DateTimeOffset? since = null)
    {
        state = job.WithSchedule(state ?? new(job.Text, job.TimeZone, After: now), now, since);
        if (state.Last is { Outcome: JobOutcomes.Running } run)
        {
            state = state with { Last = job.Interrupted(run, now) };
        }
        else if (state is { Last: { Outcome: JobOutcomes.Retrying } waiting, Paused: null, Requested: null }
            && job.Options.HasDefaultRetries && waiting.Failures > job.Options.Retries && job.Next(state, now) <= now)
        {
            // An outage or a pause has delayed a further retry until the next occurrence.
            state = state with { Last = waiting with { Outcome = JobOutcomes.Failed, RetriesUntil = null } };
        }

        // Otherwise a paused job would write each occurrence that passes.
        return state is { Paused: not null, Next: not null } ? state : job.WithNext(state, now);
    }

    public static bool IsThatOf(this JobSchedule job, JobState state) =>
        state.Schedule == job.Text && state.TimeZone == job.TimeZone;

    /// <summary>
    /// The state with this schedule. It counts from when a host first had it. What was due under the old one stays due,
    /// and an open occurrence goes on.
    /// </summary>
    public static JobState WithSchedule(
        this JobSchedule job, JobState state, DateTimeOffset now, DateTimeOffset? since = null)
    {
        if (job.IsThatOf(state))
        {
            return state;
        }

        DateTimeOffset after = JobState.Later(state.After, since < now ? since : now);
        var old = new FormerSchedule(state.Schedule, state.TimeZone, state.After, Until: now);
        DateTimeOffset? oldNext = job.TryRead(old) is { } schedule ? schedule.FirstAfter(state.After) : state.Next;

        // A release that moves a daily job from 03:00 to 02:00 may come at 02:30. The job would run at neither time, so
        // it runs at the old one once more. That stands in for the new time that has passed, so it must be nearer to
        // that than to the coming one. Whoever changes a key's schedule chooses the moment.
        if (since is not null && now < oldNext && job.FirstAfter(state.After) is { } passed && passed <= after
            && oldNext - passed < job.FirstAfter(after) - oldNext)
        {
            old = old with { Until = oldNext.Value };
        }

        state = state with
        {
            Schedule = job.Text,
            TimeZone = job.TimeZone,
            After = after,
            Former = oldNext <= old.Until ? [.. (state.Former ?? []).TakeLast(MaxFormer - 1), old] : state.Former,
        };
        return state.Last is { IsOpen: true } ? state : job.WithNext(state, now);
    }

    /// <summary>When the runner begins the next run; null if only somebody's order can cause one.</summary>
    public static DateTimeOffset? DueAt(this JobState state, DateTimeOffset now)
    {
        if (state.Requested is not null)
        {
            return now;
        }

        // A run by hand gets its retries during a pause too.
        if (state.Paused is not null && state.Last is not { IsOpen: true, RequestedBy: not null, IsAsked: false })
        {
            return null;
        }

        return state is { Asked: not null, Last: not { IsOpen: true } } && !(state.Next < now) ? now : state.Next;
    }

    /// <summary>
    /// Whether the next run of an adopted state follows a crash, and a further crash would be the last.
    /// </summary>
    public static bool IsLastTry(this JobSchedule job, JobState state) =>
        state.Last is { IsOpen: true, Crashes: > 0 } run && job.IsLastCrash(run);

    /// <summary>The state with which a runner claims the run that is due.</summary>
    /// <param name="job">The runner's schedule.</param>
    /// <param name="state">The adopted state.</param>
    /// <param name="zxid">The zxid of the stored state.</param>
    /// <param name="runner">The name of the process.</param>
    /// <param name="host">Its id among the hosts.</param>
    /// <param name="now">The time.</param>
    public static JobState Claim(
        this JobSchedule job, JobState state, long zxid, string runner, string host, DateTimeOffset now)
    {
        var run = new JobRecord(default, Attempt: 1, Failures: 0, runner, now, JobOutcomes.Running)
        {
            Host = host,
            Deadline = now + job.Options.Timeout,
        };
        if (state.Last is { IsOpen: true } open)
        {
            // An operator's request is this attempt. One from code waits for a run of its own.
            return (state with { Requested = null }).Begin(run with
            {
                ScheduledFor = open.ScheduledFor,
                Attempt = open.Attempt + 1,
                Failures = open.Failures,
                Crashes = open.Crashes,
                RetriesUntil = open.RetriesUntil,
                RequestedBy = state.Requested?.By ?? open.RequestedBy,
                IsAsked = open.IsAsked && state.Requested is null,
                Request = open.Request,
            });
        }

        // The older one goes first, so a job that is always due still serves its requests.
        JobOrder? order = state.Requested ?? state.Asked;
        if (state is { Paused: null, Next: { } due } && due <= now && !(order?.At < due))
        {
            return job.DoneUpTo(due, state).Begin(run with { ScheduledFor = due });
        }

        return (state with { Requested = null, Asked = null }).Begin(run with
        {
            ScheduledFor = order!.At,
            RequestedBy = order.By,
            IsAsked = state.Requested is null,
            Request = zxid,
        });
    }

    /// <summary>The state without a claim whose run has not begun, but with what others have written since.</summary>
    public static JobState Unclaim(this JobSchedule job, JobState before, JobState current, DateTimeOffset now) =>
        job.WithSchedule(
            before with { Paused = current.Paused, Asked = before.Asked ?? current.Asked, Requests = current.Requests },
            now);

    /// <summary>The record of a run that has returned, while its runner still wanted it.</summary>
    public static JobRecord Succeeded(this JobRecord run, DateTimeOffset now) =>
        run with { EndedAt = now, Deadline = null, RetriesUntil = null, Outcome = JobOutcomes.Succeeded };

    /// <summary>The record of a claimed run that has thrown, while its runner still wanted it.</summary>
    public static JobRecord Threw(this JobSchedule job, JobState claim, Exception error, DateTimeOffset now)
    {
        JobRecord run = claim.Last!;
        DateTimeOffset? until = job.Options.HasDefaultRetries ? run.RetriesUntil ?? now + FurtherRetries : null;
        bool isOvertaken = claim.Paused is null && job.Next(claim, now) <= now + job.DelayAfter(run.Failures + 1);
        bool retries = !job.Options.AtMostOnce && (run.Failures < job.Options.Retries || (now < until && !isOvertaken));
        return run with
        {
            EndedAt = now,
            Deadline = null,
            Failures = run.Failures + 1,
            RetriesUntil = retries ? until : null,
            Outcome = retries ? JobOutcomes.Retrying : JobOutcomes.Failed,
            Error = ErrorText.Of(error),
        };
    }

    /// <summary>The state with the time of its next run, as if it were not paused.</summary>
    public static JobState WithNext(this JobSchedule job, JobState state, DateTimeOffset now) => state with
    {
        Next = state.Last switch
        {
            { Outcome: JobOutcomes.Running } cut => cut.EndedAt < now ? cut.EndedAt : now,
            { Outcome: JobOutcomes.Retrying } failed =>
                (failed.EndedAt ?? failed.StartedAt) + job.DelayAfter(failed.Failures),
            _ => job.Next(state, now),
        },
    };

    // The wait after a number of failed runs of one occurrence.
    private static TimeSpan DelayAfter(this JobSchedule job, int failures)
    {
        long first = job.Options.RetryDelay.Ticks;
        long longest =
            job.Options.HasDefaultRetries ? LongestDefaultDelay.Ticks : Math.Max(first, TimeSpan.TicksPerDay);
        return TimeSpan.FromTicks((long)Math.Min(first * Math.Pow(2, failures - 1), longest));
    }

    // An occurrence stands for all earlier ones, under whichever schedule.
    private static JobState DoneUpTo(this JobSchedule job, DateTimeOffset occurrence, JobState state)
    {
        FormerSchedule[] left =
        [
            .. from former in state.Former ?? []
               let after = JobState.Later(former.After, occurrence)
               where job.TryRead(former)?.FirstAfter(after) <= former.Until
               select former with { After = after },
        ];
        return state with { After = JobState.Later(state.After, occurrence), Former = left is [] ? null : left };
    }

    // The further retries of the default are for exceptions, so they neither add to those of crashes nor use them up.
    private static bool IsLastCrash(this JobSchedule job, JobRecord run) =>
        (job.Options.HasDefaultRetries ? run.Crashes : run.Failures) >= job.Options.Retries;

    private static JobRecord Interrupted(this JobSchedule job, JobRecord run, DateTimeOffset now)
    {
        if (run.EndedAt is null)
        {
            // This counts as a failure, because the job itself may have ended its process, and would end all of them.
            run = run with
            {
                EndedAt = now,
                Failures = run.Failures + 1,
                Crashes = run.Crashes + 1,
                Outcome = job.IsLastCrash(run) ? JobOutcomes.Failed : JobOutcomes.Running,
                Error = "Its process ended or lost its session, or somebody freed its lock",
            };
        }

        return job.Options.AtMostOnce ? run with { Outcome = JobOutcomes.Abandoned } : run;
    }
}
