using System.Security;
using Cronos;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The checked schedule of a job or of one key, and which occurrence comes next.</summary>
internal sealed class JobSchedule
{
    // Lists that name every second and minute are shorter.
    private const int MaxLength = 500;

    private readonly CronExpression _cron;
    private readonly TimeZoneInfo _zone;

    /// <exception cref="FormatException">The expression or the time zone is not valid.</exception>
    public JobSchedule(string cron, string? timeZone, CoordJobOptions options)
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

    /// <summary>The cron expression.</summary>
    public string Text { get; }

    public string TimeZone => _zone.Id;

    public CoordJobOptions Options { get; }

    /// <summary>The occurrence to run next, which may be overdue; null if there will be none.</summary>
    /// <param name="after">Everything up to here is done, or was left out.</param>
    /// <param name="now">The time.</param>
    public DateTimeOffset? Next(DateTimeOffset after, DateTimeOffset now)
    {
        DateTimeOffset? first = _cron.GetNextOccurrence(after, _zone);
        if (first is not { } oldest || oldest > now || Options.Missed == MissedOccurrences.All)
        {
            return first;
        }

        DateTimeOffset newest = Newest(oldest, now);
        return Options.Missed == MissedOccurrences.Once || now - newest <= Options.MaxLateness
            ? newest
            : _cron.GetNextOccurrence(now, _zone);
    }

    /// <summary>The wait after a number of failed runs of one occurrence.</summary>
    public TimeSpan DelayAfter(int failures) => TimeSpan.FromTicks((long)Math.Min(
        Options.RetryDelay.Ticks * Math.Pow(2, failures - 1),
        Math.Max(Options.RetryDelay.Ticks, TimeSpan.TicksPerDay)));

    // Looks ever further back, because a long outage of a frequent job has millions of occurrences.
    private DateTimeOffset Newest(DateTimeOffset oldest, DateTimeOffset now)
    {
        for (TimeSpan back = TimeSpan.FromSeconds(1); ; back *= 2)
        {
            DateTimeOffset from = back < now - oldest ? now - back : oldest;
            if (_cron.GetOccurrences(from, now, _zone, fromInclusive: true, toInclusive: true).ToList()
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
