using System.Security;
using Cronos;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The checked schedule of a job or of one key, and which occurrence comes next.</summary>
internal sealed class JobSchedule
{
    // Lists that name every second and minute are shorter.
    private const int MaxLength = 500;

    // Null if there is no schedule.
    private readonly CronExpression? _cron;
    private readonly TimeZoneInfo _zone;

    private JobSchedule(string cron, string? timeZone, CoordJobOptions options, bool isStored)
    {
        string[] fields = cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        (Text, Options) = (string.Join(' ', fields), options);
        Require(Text.Length <= MaxLength, $"A schedule has at most {MaxLength} characters, not {Text.Length}");
        try
        {
            _zone = TimeZoneInfo.FindSystemTimeZoneById(timeZone?.Trim() ?? "");
        }
        catch (Exception e) when (e is TimeZoneNotFoundException or InvalidTimeZoneException or SecurityException)
        {
            throw new FormatException(
                $"This machine does not know the time zone '{timeZone}'. Use a name such as Europe/Berlin. "
                + "In a container, install tzdata. On Windows such a name needs ICU, so turn InvariantGlobalization "
                + "off, or use a name such as W. Europe Standard Time");
        }

        if (isStored && fields is [])
        {
            return;
        }

        if (!isStored && MisreadingOf(Text) is { } misreading)
        {
            throw new FormatException(misreading);
        }

        try
        {
            _cron = CronExpression.Parse(Text, fields.Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard);
        }
        catch (Exception e)
        {
            // The types of these exceptions differ between the versions of Cronos.
            throw new FormatException(
                $"'{cron}' is not a cron expression with five fields, or six with seconds first. {e.Message}");
        }

        // A crontab runs on either day. Cronos, and so some programs, want both. Nobody can tell which is meant.
        Require(
            fields is not [.., var monthDay, _, var weekDay] || monthDay[0] is '*' or '?' || weekDay[0] is '*' or '?',
            $"'{cron}' names a day of the month and a day of the week, and crons disagree on what that means. For "
            + "either day, add the job twice, with two names. For the first Monday of a month, write 1#1 as the day "
            + "of the week. For other days on which both must match, name one, and let the job check the other");

        // Six fields with a question mark are Quartz's form, but also Spring's, which counts as we do.
        Require(
            fields is not [_, _, _, "?", _, var days]
                || !days.Split(',', '-').Any(static day => day is [>= '0' and <= '9', ..]),
            $"'{cron}' may come from Quartz, where Monday is 2. Here it is 1. Write the day's name, such as MON");
        Require(_cron.GetNextOccurrence(DateTimeOffset.UnixEpoch, _zone) is not null, $"'{cron}' never occurs");
    }

    /// <summary>The cron expression; empty if there is no schedule.</summary>
    public string Text { get; }

    public string TimeZone => _zone.Id;

    public CoordJobOptions Options { get; }

    /// <summary>Why a schedule does not mean what its author most likely meant; null if it does.</summary>
    public static string? MisreadingOf(string text)
    {
        // AWS has the year last and no seconds, so its question mark stands where we have the hour or the month.
        string[] fields = text.Split(' ');
        return fields is [_, _, "?", _, _, _] or [_, _, _, _, "?", _]
            ? $"'{text}' is in AWS' form, with the year last. Here six fields begin with the seconds. Write "
                + $"'{string.Join(' ', fields[..5]).Replace('?', '*')}'"
                + (fields[4].Any(char.IsAsciiDigit) ? ", but with the names of the days: AWS' Monday is 2" : "")
            : null;
    }

    /// <summary>A schedule that a user gives.</summary>
    /// <exception cref="FormatException">The expression or the time zone is not valid.</exception>
    public static JobSchedule Checked(string cron, string? timeZone, CoordJobOptions options) =>
        new(cron, timeZone, options, isStored: false);

    /// <summary>A schedule from a state. It may be empty, or in a form that only an earlier release accepted.</summary>
    /// <exception cref="FormatException">This host cannot read the expression or the time zone.</exception>
    public static JobSchedule Stored(string cron, string? timeZone, CoordJobOptions options) =>
        new(cron, timeZone, options, isStored: true);

    /// <summary>Whether a text looks like a schedule.</summary>
    public static bool IsCron(string text) =>
        text.StartsWith('@') || (text.Contains('*', StringComparison.Ordinal) && text.Split(' ').Length >= 5);

    /// <summary>The occurrence to run next, which may be overdue; null if there will be none.</summary>
    public DateTimeOffset? Next(JobState state, DateTimeOffset now)
    {
        DateTimeOffset?[] found =
            [NextAfter(state.After, now), .. (state.Former ?? []).Select(former => NextUnder(former, now))];
        return Options.Missed == MissedOccurrences.All
            ? found.Min()
            : found.Where(time => time <= now).Max() ?? found.Min();
    }

    /// <summary>The first occurrence after a time; null if there is none.</summary>
    public DateTimeOffset? FirstAfter(DateTimeOffset after) => _cron?.GetNextOccurrence(after, _zone);

    /// <summary>An earlier schedule with this one's options; null if this host cannot read it.</summary>
    public JobSchedule? TryRead(FormerSchedule former)
    {
        try
        {
            return Stored(former.Schedule, former.TimeZone, Options);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private DateTimeOffset? NextAfter(DateTimeOffset after, DateTimeOffset now)
    {
        DateTimeOffset? first = FirstAfter(after);
        return first <= now ? DueAmong(first.Value, now, now) ?? FirstAfter(now) : first;
    }

    private DateTimeOffset? NextUnder(FormerSchedule former, DateTimeOffset now) =>
        TryRead(former) is { } schedule && schedule.FirstAfter(former.After) is { } first && first <= former.Until
            ? schedule.DueAmong(first, former.Until, now)
            : null;

    // Which of the occurrences from the oldest up to a time runs next; null if all are left out.
    private DateTimeOffset? DueAmong(DateTimeOffset oldest, DateTimeOffset until, DateTimeOffset now)
    {
        if (Options.Missed == MissedOccurrences.All)
        {
            return oldest;
        }

        DateTimeOffset newest = Newest(oldest, until);
        return Options.Missed == MissedOccurrences.Once || now - newest <= Options.MaxLateness ? newest : null;
    }

    // Looks ever further back, because a long outage of a frequent job has millions of occurrences.
    private DateTimeOffset Newest(DateTimeOffset oldest, DateTimeOffset until)
    {
        for (TimeSpan back = TimeSpan.FromSeconds(1); ; back *= 2)
        {
            DateTimeOffset from = back < until - oldest ? until - back : oldest;
            if (_cron!.GetOccurrences(from, until, _zone, fromInclusive: true, toInclusive: true).ToList()
                is [.., var newest])
            {
                return newest;
            }

            if (from == oldest)
            {
                return oldest;
            }
        }
    }

    private static void Require(bool condition, string reason)
    {
        if (!condition)
        {
            throw new FormatException(reason);
        }
    }
}
