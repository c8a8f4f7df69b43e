using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The log messages of singletons. What is said for each of many keys has the debug level.</summary>
internal static partial class SingletonLog
{
    /// <summary>The level of an error: only the first one with its cause is for the operator.</summary>
    public static LogLevel LevelOf(
        this CauseLog causes, string subject, Exception? error, LogLevel first = LogLevel.Warning) =>
        causes.IsNew(subject, error) ? first : LogLevel.Debug;

    [LoggerMessage(EventId = 640, Message = "The singleton {Singleton} works in this process, fencing token {Token}")]
    public static partial void Works(ILogger logger, LogLevel level, string singleton, long token);

    [LoggerMessage(EventId = 641, Message = "The singleton {Singleton} has lost its lock. It asks for it again")]
    public static partial void Lost(ILogger logger, LogLevel level, string singleton, Exception? error);

    [LoggerMessage(
        EventId = 642, Message = "The singleton {Singleton} failed. It runs again, on another host if it can")]
    public static partial void Failed(ILogger logger, LogLevel level, string singleton, Exception error);

    [LoggerMessage(EventId = 643, Message = "The singleton {Singleton} could not use its lock or its status")]
    public static partial void NoLock(ILogger logger, LogLevel level, string singleton, Exception error);

    [LoggerMessage(EventId = 644, Message = "Could not activate the singleton {Singleton}. This silo keeps trying")]
    public static partial void NotWoken(ILogger logger, LogLevel level, string singleton, Exception error);

    [LoggerMessage(651, LogLevel.Critical, "The application stops, because another one has one of its singletons")]
    public static partial void Refused(ILogger logger, Exception error);

    [LoggerMessage(
        EventId = 659, Message = "The singleton {Singleton} has thrown, and then so has the disposal of its services")]
    public static partial void NotDisposed(ILogger logger, LogLevel level, string singleton, Exception error);
}
