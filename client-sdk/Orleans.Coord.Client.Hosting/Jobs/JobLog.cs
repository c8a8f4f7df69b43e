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
        Message = "Job {Job} has stopped its run for {Occurrence}, because the host stops or this process has lost the "
            + "job")]
    public static partial void Stopped(
        ILogger logger, LogLevel level, string job, DateTimeOffset occurrence, Exception? error);

    [LoggerMessage(635, LogLevel.Warning,
        "Job {Job} does not run before {Next}: its record has reached {Stored}, but this clock shows {Now}. Some clock "
        + "was ahead, or this one is behind. If this one is right, reset the job with: coord set {Path} \"\"")]
    public static partial void Ahead(
        ILogger logger, string job, DateTimeOffset? next, DateTimeOffset stored, DateTimeOffset now, string path);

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
}
