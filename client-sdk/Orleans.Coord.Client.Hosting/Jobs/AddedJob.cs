using System.Globalization;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Client.Hosting;

/// <summary>One call of <c>AddCoordJob</c> or <c>AddCoordJobByKey</c>, as a service.</summary>
/// <param name="Name">The job's name.</param>
/// <param name="Cron">Its schedule; null for a job by key, and for one that runs only on request.</param>
/// <param name="IsKeyed">Whether it is a job by key.</param>
/// <param name="Options">Its options.</param>
/// <param name="Class">The service that does its work.</param>
internal sealed record AddedJob(string Name, string? Cron, bool IsKeyed, CoordJobOptions Options, Type Class)
{
    private static readonly TimeSpan LongestTime = TimeSpan.FromDays(24);

    public static bool IsName(string name) => name.Length > 0 && !name.Contains('/', StringComparison.Ordinal)
        && name != JobState.Hosts && ZnodePath.IsValid(Encoding.UTF8.GetBytes("/" + name));

    public OptionsValidationException Invalid(string reason) =>
        new(Name, typeof(CoordJobOptions), [$"The job '{Name}' cannot start. {reason.TrimEnd('.')}."]);

    /// <summary>Checks the name and the options. Returns the schedule, which a job by key does not have.</summary>
    /// <exception cref="OptionsValidationException">Something is not valid. The message names the job.</exception>
    public JobSchedule? Check(IServiceProvider services)
    {
        Require(IsName(Name), $"Its name must be that of one znode: not empty, not {JobState.Hosts}, and no slash");
        Require(Enum.IsDefined(Options.Missed), $"Missed is {Options.Missed}. It must be Once, Skip or All");
        Require(Options.Retries >= 0, $"Retries is {Options.Retries}. It must not be negative");
        Require(Options.MaxConcurrentRuns > 0, $"MaxConcurrentRuns is {Options.MaxConcurrentRuns}. It must be above 0");
        Require(Options.Application is not "", "Application is empty. Leave it null for the program's name");
        Require(
            !IsKeyed || Options.TimeZone == "UTC",
            "Each key has its own time zone. Pass it to ScheduleAsync, and leave TimeZone out of the options");
        RequireTime(services, Options.RetryDelay, nameof(Options.RetryDelay));
        RequireTime(services, Options.MaxLateness, nameof(Options.MaxLateness));
        RequireTime(services, Options.Timeout, nameof(Options.Timeout));
        RequireTime(services, Options.StopGrace == default ? null : Options.StopGrace, nameof(Options.StopGrace));
        Require(
            Cron is not null || IsKeyed || !JobSchedule.IsCron(Name),
            "Its name is a schedule, so it would never run. Pass a name first, and then the schedule");
        try
        {
            return IsKeyed ? null
                : Cron is null ? JobSchedule.Stored("", Options.TimeZone, Options)
                : JobSchedule.Checked(Cron, Options.TimeZone, Options);
        }
        catch (FormatException e)
        {
            throw Invalid(e.Message);
        }
    }

    /// <exception cref="OptionsValidationException">The application lacks the job's client.</exception>
    public CoordDataSource SourceIn(IServiceProvider services) =>
        services.GetKeyedService<CoordDataSource>(Options.ClientKey)
            ?? throw Invalid(WorkServices.NoClient(Options.ClientKey));

    private void RequireTime(IServiceProvider services, TimeSpan? time, string option)
    {
        // A day is a sensible time for a job, so this refuses only if a setting of that name has the bare number.
        if (time is { Days: > 0 and int days } && services.GetService<IConfiguration>()?.AsEnumerable().Any(
            setting => setting.Key.EndsWith(option, StringComparison.OrdinalIgnoreCase)
                && int.TryParse(setting.Value, CultureInfo.InvariantCulture, out int bare) && bare == days) == true)
        {
            Durations.RefuseDays(time, $"{option} of the job {Name}", $"For days, write {days}.00:00:00.");
        }

        Require(
            time is null || (time > TimeSpan.Zero && time <= LongestTime),
            $"{option} is {time}. It must be above zero, and at most 24 days");
    }

    private void Require(bool condition, string reason)
    {
        if (!condition)
        {
            throw Invalid(reason);
        }
    }
}
