using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The log messages of jobs. A job by key is named with its key, as <c>Report[tenant]</c>.</summary>
internal static partial class JobLog
{
    [LoggerMessage(
        EventId = 630, Message = "Job {Job} runs for {Occurrence}, attempt {Attempt}, fencing token {Token}")]
    public static partial void Started(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, int attempt, long token);

    [LoggerMessage(EventId = 631, Message = "Job {Job} failed for {Occurrence}, in attempt {Attempt}")]
    public static partial void Failed(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, int attempt, Exception error);

    [LoggerMessage(
        EventId = 632, Message = "Job {Job} was interrupted for {Occurrence} on {Runner}. It runs again: {Repeats}")]
    public static partial void Interrupted(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, string runner, bool repeats);

    [LoggerMessage(EventId = 633, Message = "Job {Job} has ended, but could not record that. It tries again")]
    public static partial void Unrecorded(ILogger logger, LogLevel level, string job, Exception error);

    [LoggerMessage(
        EventId = 634,
        Message = "Job {Job} has stopped its run for {Occurrence}, because the host stops, takes no work, or has "
            + "lost the job")]
    public static partial void Stopped(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, Exception? error);

    [LoggerMessage(635, LogLevel.Warning,
        "Job {Job} does not run before {Next}: its record has reached {Stored}, but this clock shows {Now}. Some clock "
        + "was ahead, or this one is behind. If this one is right, call CoordJobs.RewindAsync, or run: coord jobs "
        + "--rewind {Name}")]
    public static partial void Ahead(
        ILogger logger, string job, DateTimeOffset? next, DateTimeOffset stored, DateTimeOffset now, string name);

    [LoggerMessage(636, LogLevel.Warning,
        "Job {Job} goes on with its stored schedule, which most likely runs at other times than were meant. {Why}")]
    public static partial void Misread(ILogger logger, string job, string why);

    [LoggerMessage(
        EventId = 637,
        Message = "Job {Job} still runs for {Occurrence}, although its Timeout of {Timeout} has cancelled its token. "
            + "No host can run the job until this run ends. Make the job obey its token, and restart this process")]
    public static partial void Overrun(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, TimeSpan? timeout);

    [LoggerMessage(EventId = 638, Message = "Job {Job} cannot run on this host")]
    public static partial void CannotRun(ILogger logger, LogLevel level, string job, Exception error);

    [LoggerMessage(EventId = 639, Message = "Job {Job} has thrown, and then so has the disposal of its services")]
    public static partial void NotDisposed(ILogger logger, LogLevel level, string job, Exception error);

    [LoggerMessage(655, LogLevel.Error, "{Problem}")]
    public static partial void WrongClock(ILogger logger, string problem);

    [LoggerMessage(656, LogLevel.Information, "This host's clock is right again, so it runs jobs")]
    public static partial void RightClock(ILogger logger);

    [LoggerMessage(657, LogLevel.Warning, "This host cannot check its clock. It runs jobs by it, and tries again")]
    public static partial void UncheckedClock(ILogger logger, Exception error);

    [LoggerMessage(658, LogLevel.Error, "Job {Job} begins no further key on this host: {Blockage}")]
    public static partial void Blocked(ILogger logger, string job, string blockage);
}
