using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Which runs a job's state calls for, without a clock or a server.</summary>
public sealed class JobPlanTests
{
    private static readonly IOException Away = new("The service is away");

    private long _zxid;

    [Theory]
    [InlineData(MissedOccurrences.Once, "15:30", "15:00")]
    [InlineData(MissedOccurrences.All, "15:30", "13:00", "14:00", "15:00")]
    [InlineData(MissedOccurrences.Skip, "15:30")]
    [InlineData(MissedOccurrences.Skip, "15:00:30", "15:00")]
    public void What_was_due_stays_due_under_each_new_schedule(
        MissedOccurrences rule, string time, params string[] runs)
    {
        var options = new CoordJobOptions { Missed = rule };
        foreach (string[] schedules in (string[][])[["0 0 * * * *"], ["0 20 * * *"], ["@daily", "@weekly", "@hourly"]])
        {
            JobState state = Schedule("0 * * * *").Adopt(null, At("12:10"));
            foreach (string schedule in schedules)
            {
                // Whoever saves a schedule does not know the hosts' options.
                state = Stored(Schedule(schedule).WithSchedule(state, At(time)));
            }

            // A host of 0.6.0 knows only this field, and must not run the new schedule for the past.
            Assert.Equal(At(time), state.After);
            JobSchedule job = Schedule(schedules[^1], options);
            Assert.Equal(runs.Select(At), RunAll(job, ref state, At(time)));
            Assert.True(state.Next > At(time));
            DateTimeOffset next = state.Next!.Value;
            Assert.Equal([next], RunAll(job, ref state, next));
            Assert.Null(state.Former);
        }
    }

    [Theory]
    [InlineData("0 13 * * *", 15)]
    [InlineData("0 16 * * *", 16)]
    [InlineData("30 * * * *", 14)]
    [InlineData("0 13 1 1 *", 13)]
    public void A_release_keeps_the_old_time_only_in_place_of_a_new_one_that_has_passed(string schedule, int hour)
    {
        JobState state = Schedule("0 15 * * *").Adopt(null, At("12:00"));
        Assert.Equal(hour, Schedule(schedule).Adopt(state, At("14:00"), since: At("14:00")).Next!.Value.Hour);
    }

    [Fact]
    public void A_job_that_has_run_today_and_is_moved_later_runs_once_tomorrow()
    {
        JobSchedule old = Schedule("0 13 * * *");
        JobState state = Run(old, old.Adopt(null, At("12:00")), At("13:00"));
        Assert.Equal(At("14:00").AddDays(1), Schedule("0 14 * * *").Adopt(state, At("15:00"), At("15:00")).Next);
    }

    [Fact]
    public void Withdrawing_a_run_by_hand_twice_leaves_a_request_from_code()
    {
        var order = new JobOrder("ann", At("12:00"));
        JobState seen = Schedule("@daily").Adopt(null, order.At).Obey(JobAction.Request, order, null)!
            .Obey(JobAction.Run, order, null)!;
        JobState state = seen.Obey(JobAction.Withdraw, order, seen.Seen)!;
        Assert.Null(state.Obey(JobAction.Withdraw, order, seen.Seen));
        Assert.Null(state.Obey(JobAction.Withdraw, order, state.Seen)!.Asked);
    }

    [Fact]
    public void A_key_whose_schedule_changes_again_and_again_during_a_pause_keeps_its_size()
    {
        JobState state = Schedule("* * * * *").Adopt(null, At("12:00")) with { IsOfKey = true };
        for (int hour = 13; hour < 23; hour++)
        {
            state = Schedule($"*/{hour} * * * *").WithSchedule(state, At($"{hour}:00"));
        }

        Assert.Equal(JobState.KeyBytes, state.ToBytes().Length);
    }

    [Fact]
    public void By_default_exceptions_are_retried_for_ten_minutes()
    {
        List<TimeSpan> tries = FailAll(Schedule("0 13 * * *"));
        Assert.Equal([0, 1, 3, 7, 15, 31, 63, 123], tries.Take(8).Select(static time => time.TotalSeconds));
        Assert.InRange(tries[^1].TotalMinutes, 10, 11);
    }

    [Theory]
    [InlineData("* * * * *", 0, 1, 3, 7, 15, 31)]
    [InlineData("* * * * * *", 0, 1, 3)]
    public void Further_retries_end_before_the_next_occurrence_but_two_always_happen(
        string cron, params int[] seconds) =>
        Assert.Equal(seconds, FailAll(Schedule(cron)).Select(static time => (int)time.TotalSeconds));

    [Fact]
    public void Setting_either_option_keeps_the_plain_default_of_the_other()
    {
        Assert.Equal([0, 1, 3], FailAll(Schedule("0 13 * * *", new() { Retries = 2 })).Select(one => one.TotalSeconds));
        Assert.Equal(
            [0, 5, 15],
            FailAll(Schedule("0 13 * * *", new() { RetryDelay = TimeSpan.FromSeconds(5) })).Select(
                one => one.TotalSeconds));
    }

    [Theory]
    [InlineData("Timeout", "00:10:00", true)]
    [InlineData("Retries", "2", false)]
    [InlineData("RetryDelay", "00:00:01", false)]
    public void Options_from_the_configuration_keep_the_further_retries_unless_it_names_one_of_the_two(
        string setting, string value, bool keeps)
    {
        var options = new CoordJobOptions();
        new ConfigurationBuilder().AddInMemoryCollection([new(setting, value)]).Build().Bind(options);
        Assert.Equal(keeps, options.HasDefaultRetries);
    }

    [Fact]
    public void A_further_retry_that_an_outage_has_delayed_gives_way_to_the_next_occurrence()
    {
        JobSchedule job = Schedule("@hourly");
        JobState state = job.Adopt(null, At("12:10"));
        for (int attempt = 0; attempt < 3; attempt++)
        {
            state = Run(job, state, state.Next!.Value, Away);
        }

        Assert.Equal([At("14:00")], RunAll(job, ref state, At("14:30")));
        Assert.Equal(JobOutcomes.Failed, state.Earlier![0].Outcome);
    }

    [Fact]
    public void Crashes_get_two_retries_also_after_exceptions_and_the_last_one_is_known()
    {
        JobSchedule job = Schedule("0 13 * * *");
        JobState state = job.Adopt(null, At("12:10"));
        for (int attempt = 0; attempt < 4; attempt++)
        {
            state = Run(job, state, state.Next!.Value, Away);
        }

        foreach (bool isLast in (bool[])[false, false, true])
        {
            Assert.Equal(isLast, job.IsLastTry(state));
            state = job.Adopt(Stored(Claim(job, state, At("13:01"))), At("13:01"));
        }

        Assert.Equal((JobOutcomes.Failed, 7), (state.Last!.Outcome, state.Last.Attempt));
    }

    [Fact]
    public void A_job_that_is_always_due_still_serves_its_requests()
    {
        JobSchedule job = Schedule("* * * * * *");
        JobState state = job.Adopt(null, At("12:00")).Obey(JobAction.Request, new("web", At("12:00:05")), null)!;
        Assert.Equal("web", Run(job, state, At("12:01")).Last!.RequestedBy);
    }

    [Fact]
    public void An_occurrence_has_one_id_in_all_its_attempts_and_no_other_has_it()
    {
        JobSchedule job = Schedule("0 13 * * *");
        var order = new JobOrder("ann", At("13:00"));
        JobState state = job.Adopt(null, At("12:00"));
        HashSet<string> ids = [];
        foreach (JobAction? action in (JobAction?[])[null, JobAction.Run, JobAction.Request, JobAction.Request])
        {
            state = Run(job, action is { } asks ? state.Obey(asks, order, null)! : state, At("13:00"), Away);
            string id = JobRecord.IdOf(state.Last!.ScheduledFor, state.Last.Request);
            state = Run(job, state.Obey(JobAction.Run, order with { By = "bob" }, null)!, At("13:00"));
            Assert.Equal((2, id), (state.Last!.Attempt, JobRecord.IdOf(state.Last.ScheduledFor, state.Last.Request)));
            Assert.True(ids.Add(id));
        }
    }

    [Fact]
    public void A_request_that_comes_between_a_claim_and_its_undoing_is_kept()
    {
        JobSchedule job = Schedule("@hourly");
        JobState before = job.Adopt(job.Adopt(null, At("12:10")), At("13:00"));
        JobState current = Claim(job, before, At("13:00")).Obey(JobAction.Request, new("web", At("13:00:01")), null)!;
        JobState state = job.Unclaim(before, current, At("13:00:02"));
        Assert.Equal([At("13:00"), At("13:00:01")], RunAll(job, ref state, At("13:01")));
    }

    private static DateTimeOffset At(string time) =>
        DateTimeOffset.Parse($"2030-03-29 {time}Z", CultureInfo.InvariantCulture);

    private static JobSchedule Schedule(string cron, CoordJobOptions? options = null) =>
        JobSchedule.Checked(cron, "UTC", options ?? new());

    private static JobState Stored(JobState state) => JobState.Parse(new(state.ToBytes(), default), "/job")!;

    private JobState Claim(JobSchedule job, JobState state, DateTimeOffset now) =>
        job.Claim(job.Adopt(state, now), ++_zxid, "runner", "host", now);

    private JobState Run(JobSchedule job, JobState state, DateTimeOffset now, Exception? error = null)
    {
        JobState claim = Claim(job, state, now);
        JobRecord end = error is null ? claim.Last!.Succeeded(now) : job.Threw(claim, error, now);
        return Stored(job.WithNext(claim with { Last = end }, now));
    }

    private List<DateTimeOffset> RunAll(JobSchedule job, ref JobState state, DateTimeOffset now)
    {
        List<DateTimeOffset> runs = [];
        while ((state = job.Adopt(state, now)).DueAt(now) <= now)
        {
            state = Run(job, state, now);
            runs.Add(state.Last!.ScheduledFor);
        }

        return runs;
    }

    // When the first occurrence is tried, if it always throws.
    private List<TimeSpan> FailAll(JobSchedule job)
    {
        JobState state = job.Adopt(null, At("12:10"));
        List<TimeSpan> tries = [];
        do
        {
            state = Run(job, state, state.Next!.Value, Away);
            tries.Add(state.Last!.StartedAt - state.Last.ScheduledFor);
        }
        while (state.Last.IsOpen);

        return tries;
    }
}
