namespace Orleans.Coord.Client.Hosting;

/// <summary>What a job's runner makes of the job's state. It reads no clock, and sends nothing.</summary>
internal static class JobPlan
{
    private const int MaxErrorLength = 500;

    /// <summary>The state as a runner with this schedule takes it over, between two of its runs.</summary>
    public static JobState Adopt(this JobSchedule job, JobState? state, DateTimeOffset now)
    {
        state = job.WithSchedule(state ?? new(job.Text, job.TimeZone, After: now), now);
        if (state.Last is { Outcome: JobOutcomes.Running } run)
        {
            state = state with { Last = job.Interrupted(run, now) };
        }

        // Otherwise a paused job would write each occurrence that passes.
        return state is { Paused: not null, Next: not null } ? state : job.WithNext(state, now);
    }

    /// <summary>The state with this schedule. A new one has missed nothing, but an open occurrence goes on.</summary>
    public static JobState WithSchedule(this JobSchedule job, JobState state, DateTimeOffset now)
    {
        if (state.Schedule == job.Text && state.TimeZone == job.TimeZone)
        {
            return state;
        }

        DateTimeOffset after = now > state.After ? now : state.After;
        state = state with { Schedule = job.Text, TimeZone = job.TimeZone, After = after };
        return state.Last is { IsOpen: true } ? state : job.WithNext(state, now);
    }

    /// <summary>When the runner begins the next run; null if only an operator can cause one.</summary>
    public static DateTimeOffset? DueAt(this JobState state, DateTimeOffset now)
    {
        // A run by hand gets its retries during a pause too.
        bool waits = state.Paused is not null && state.Last is not { IsOpen: true, RequestedBy: not null };
        return state.Requested is not null ? now : waits ? null : state.Next;
    }

    /// <summary>The state with which a runner claims the run that is due.</summary>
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
            return (state with { Requested = null }).Begin(run with
            {
                ScheduledFor = open.ScheduledFor,
                Attempt = open.Attempt + 1,
                Failures = open.Failures,
                RequestedBy = state.Requested?.By ?? open.RequestedBy,
                Request = open.Request,
            });
        }

        if (state is { Paused: null, Next: { } due } && due <= now)
        {
            return (state with { After = due }).Begin(run with { ScheduledFor = due });
        }

        JobOrder order = state.Requested!;
        return (state with { Requested = null })
            .Begin(run with { ScheduledFor = order.At, RequestedBy = order.By, Request = zxid });
    }

    /// <summary>The record of a run that has returned or thrown, while its runner still wanted it.</summary>
    public static JobRecord End(this JobRecord run, CoordJobOptions options, Exception? error, DateTimeOffset now)
    {
        run = run with { EndedAt = now, Deadline = null };
        if (error is null)
        {
            return run with { Outcome = JobOutcomes.Succeeded };
        }

        bool isLast = options.AtMostOnce || run.Failures >= options.Retries;
        return run with
        {
            Failures = run.Failures + 1,
            Outcome = isLast ? JobOutcomes.Failed : JobOutcomes.Retrying,
            Error = TextOf(error),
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

    // The innermost exception is often the only one that names the cause, so each gets its share of the room.
    private static string TextOf(Exception error)
    {
        const string Separator = " ---> ";
        List<string> chain = [];
        for (Exception? one = error; one is not null; one = one.InnerException)
        {
            chain.Add($"{one.GetType().Name}: {one.Message}");
        }

        chain = chain.Count > 4 ? [.. chain[..2], .. chain[^2..]] : chain;
        int room = MaxErrorLength - (Separator.Length * (chain.Count - 1));
        int share = chain.Sum(static text => text.Length) > room ? room / chain.Count : room;
        return string.Join(Separator, chain.Select(text => text.Length > share ? text[..share] : text));
    }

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
                Error = "Its process ended or lost its session, or somebody freed its lock",
            };
        }

        return job.Options.AtMostOnce ? run with { Outcome = JobOutcomes.Abandoned } : run;
    }
}
