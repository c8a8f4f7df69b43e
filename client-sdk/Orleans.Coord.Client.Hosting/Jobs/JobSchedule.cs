using System.Text;
using Cronos;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>A job's checked options, and which occurrence comes next.</summary>
internal sealed class JobSchedule
{
    private static readonly TimeSpan LongestTime = TimeSpan.FromDays(24);

    private readonly CronExpression _cron;
    private readonly TimeZoneInfo _zone;

    /// <exception cref="OptionsValidationException">An option is not valid. The message names the job.</exception>
    public JobSchedule(string name, string cron, CoordJobOptions options)
    {
        string[] fields = cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        (Name, Text, Options) = (name, string.Join(' ', fields), options);
        Require(IsName(name), "Its name must be that of one znode: not empty, and without a slash");
        try
        {
            _zone = TimeZoneInfo.FindSystemTimeZoneById(options.TimeZone?.Trim() ?? "");
        }
        catch (Exception e) when (e is TimeZoneNotFoundException or InvalidTimeZoneException)
        {
            throw Invalid(
                name,
                $"This machine does not know the time zone '{options.TimeZone}'. Use a name such as Europe/Berlin. "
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
            throw Invalid(
                name, $"'{cron}' is not a cron expression with five fields, or six with seconds first. {e.Message}");
        }

        // A crontab runs on either day. Cronos, and so some programs, want both. Nobody can tell which is meant.
        Require(
            fields is not [.., var monthDay, _, var weekDay] || monthDay[0] is '*' or '?' || weekDay[0] is '*' or '?',
            $"'{cron}' names a day of the month and a day of the week, and crons disagree on what that means. For "
            + "either day, add the job twice, each with a Name. For the first Monday of a month, write 1#1 as the day "
            + "of the week. For other days on which both must match, name one, and let the job check the other");
        Require(_cron.GetNextOccurrence(DateTimeOffset.UnixEpoch, _zone) is not null, $"'{cron}' never occurs");
        Require(Enum.IsDefined(options.Missed), $"Missed is {options.Missed}. It must be Once, Skip or All");
        Require(options.Retries >= 0, $"Retries is {options.Retries}. It must not be negative");
        RequireTime(options.RetryDelay, nameof(options.RetryDelay));
        RequireTime(options.MaxLateness, nameof(options.MaxLateness));
        RequireTime(options.Timeout ?? LongestTime, nameof(options.Timeout));
    }

    public string Name { get; }

    /// <summary>The job's class and its assembly, which tell the jobs of two applications apart.</summary>
    public required string Class { get; init; }

    /// <summary>The cron expression.</summary>
    public string Text { get; }

    public string TimeZone => _zone.Id;

    public CoordJobOptions Options { get; }

    /// <summary>The znode with the job's <see cref="JobState"/>.</summary>
    public string Path => $"{JobState.Parent}/{Name}";

    /// <summary>The election among the processes that have the job.</summary>
    public string RunnersPath => $"{Path}/{JobState.Runners}";

    public static bool IsName(string name) => name.Length > 0 && !name.Contains('/', StringComparison.Ordinal)
        && ZnodePath.IsValid(Encoding.UTF8.GetBytes("/" + name));

    public static OptionsValidationException Invalid(string name, string reason) =>
        new(name, typeof(CoordJobOptions), [$"The job '{name}' cannot start. {reason.TrimEnd('.')}."]);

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

    private void RequireTime(TimeSpan time, string option) => Require(
        time > TimeSpan.Zero && time <= LongestTime, $"{option} is {time}. It must be above zero, and at most 24 days");

    private void Require(bool condition, string reason)
    {
        if (!condition)
        {
            throw Invalid(Name, reason);
        }
    }
}
