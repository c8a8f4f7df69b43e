using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The log messages of this package.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(1, LogLevel.Information, "{Candidate} leads at {Path}, fencing token {Token}")]
    public static partial void Leads(ILogger logger, string candidate, string path, long token);

    [LoggerMessage(2, LogLevel.Information, "{Candidate} has resigned at {Path}. It runs for leader again")]
    public static partial void Resigns(ILogger logger, string candidate, string path);

    [LoggerMessage(3, LogLevel.Warning, "{Candidate} no longer leads at {Path}. It runs for leader again")]
    public static partial void Lost(ILogger logger, string candidate, string path, Exception? error);

    [LoggerMessage(4, LogLevel.Error,
        "{Candidate} failed while it led at {Path}. It resigns and runs for leader again")]
    public static partial void TermFailed(ILogger logger, string candidate, string path, Exception error);

    [LoggerMessage(5, LogLevel.Warning,
        "{Candidate} has lost its session. It runs for leader at {Path} again with the next one")]
    public static partial void SessionLost(ILogger logger, string candidate, string path);

    [LoggerMessage(6, LogLevel.Error, "{Candidate} cannot run for leader at {Path}. It tries again")]
    public static partial void CannotStand(ILogger logger, string candidate, string path, Exception error);

    [LoggerMessage(7, LogLevel.Warning,
        "Could not read the configuration at {Path}. The application keeps the last one that it read")]
    public static partial void ConfigurationUnread(ILogger logger, string path, Exception error);

    [LoggerMessage(8, LogLevel.Warning,
        "Could not write the configuration to {File}. If no server is available, a restart cannot use it")]
    public static partial void FileUnwritten(ILogger logger, string file, Exception error);

    [LoggerMessage(9, LogLevel.Warning,
        "No server was available at the start. The application uses the last configuration of {Path} from {File}")]
    public static partial void StartedFromFile(ILogger logger, string path, string file);

    [LoggerMessage(10, LogLevel.Warning,
        "Could not read the last configuration from {File}. The application cannot start with it")]
    public static partial void FileUnread(ILogger logger, string file, Exception error);

    [LoggerMessage(11, LogLevel.Warning, "{Candidate} has thrown after it was told to stop leading at {Path}")]
    public static partial void Stopped(ILogger logger, string candidate, string path, Exception error);
}
