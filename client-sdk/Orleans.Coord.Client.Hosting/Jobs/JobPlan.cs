namespace Orleans.Coord.Client.Hosting;

/// <summary>What a job's runner makes of the job's state. It reads no clock, and sends nothing.</summary>
internal static class JobPlan
{
    private const int MaxErrorLength = 500;

    /// <summary>The state as a runner with this schedule takes it over, between two of its runs.</summary>
    public static JobState Adopt(this JobSchedule job, JobState? state, DateTimeOffset now)
    {
        state = (state ?? new(job.Text, job.TimeZone, After: now)) with { TakesOrders = true };
        if (state.Schedule != job.Text || state.TimeZone != job.TimeZone)
        {
            // A new schedule has missed nothing.
            DateTimeOffset after = now > state.After ? now : state.After;
            state = state with { Schedule = job.Text, TimeZone = job.TimeZone, After = after };
        }

        if (state.Last is { Outcome: JobOutcomes.Running } run)
        {
            state = state with { Last = job.Interrupted(run, now) };
        }

        // Otherwise a paused job would write each occurrence that passes.
        return state is { Paused: not null, Next: not null } ? state : job.WithNext(state, now);
    }

    /// <summary>When the runner begins the next run; null if only an operator can cause one.</summary>
    public static DateTimeOffset? DueAt(this JobState state, DateTimeOffset now)
    {
        // A run by hand gets its retries during a pause too.
        bool waits = state.Paused is not null && state.Last is not { IsOpen: true, RequestedBy: not null };
        return state.Requested is not null ? now : waits ? null : state.Next;
    }

    /// <summary>The state with which a runner claims the run that is due.</summary>
    public static JobState Claim(this JobSchedule job, JobState state, string runner, DateTimeOffset now)
    {
        var run = new JobRecord(default, Attempt: 1, Failures: 0, runner, now, JobOutcomes.Running)
        {
            Deadline = now + job.Options.Timeout,
        };
        if (state.Last is { IsOpen: true } open)
        {
            return (state with { Requested = null }).Begin(run with
            {
                ScheduledFor = open.ScheduledFor,
                Attempt = open.Attempt + 1,
                Failures = open.Failures,
                RequestedBy = state.Requested?.By ?? open.RequestedBy,
            });
        }

        if (state is { Paused: null, Next: { } due } && due <= now)
        {
            return (state with { After = due }).Begin(run with { ScheduledFor = due });
        }

        JobOrder order = state.Requested!;
        return (state with { Requested = null }).Begin(run with { ScheduledFor = order.At, RequestedBy = order.By });
    }

    /// <summary>The record of a run that has returned or thrown, while its runner still wanted it.</summary>
    public static JobRecord End(this JobSchedule job, JobRecord run, Exception? error, DateTimeOffset now)
    {
        if (error is null)
        {
            return run with { EndedAt = now, Outcome = JobOutcomes.Succeeded };
        }

        string text = $"{error.GetType().Name}: {error.Message}";
        bool isLast = job.Options.AtMostOnce || run.Failures >= job.Options.Retries;
        return run with
        {
            EndedAt = now,
            Failures = run.Failures + 1,
            Outcome = isLast ? JobOutcomes.Failed : JobOutcomes.Retrying,
            Error = text.Length > MaxErrorLength ? text[..MaxErrorLength] : text,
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
            _ => job.Next(state.After, now),
        },
    };

    private static JobRecord Interrupted(this JobSchedule job, JobRecord run, DateTimeOffset now)
    {
        if (run.EndedAt is null)
        {
            // This counts as a failure, because the job itself may have ended its process, and would end all of them.
            run = run with
            {
                EndedAt = now,
                Failures = run.Failures + 1,
                Outcome = run.Failures >= job.Options.Retries ? JobOutcomes.Failed : JobOutcomes.Running,
                Error = "Its process ended, or lost its session",
            };
        }

        return job.Options.AtMostOnce ? run with { Outcome = JobOutcomes.Abandoned } : run;
    }
}
