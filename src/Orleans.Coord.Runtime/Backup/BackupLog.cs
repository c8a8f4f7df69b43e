using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>The log messages of scheduled backups. The event ids never change, so alarms may rely on them.</summary>
internal static partial class BackupLog
{
    [LoggerMessage(
        450, LogLevel.Information,
        "Backups to {To} begin a new line, {Line}, because no line there continues this group's history. Older lines "
        + "stay; ./coord backup list shows them")]
    public static partial void Begins(ILogger logger, string to, string line);

    [LoggerMessage(
        451, LogLevel.Information,
        "Added the snapshot of zxid 0x{Zxid:x} to the backup: {Name}, {Bytes} bytes")]
    public static partial void SnapshotSent(ILogger logger, long zxid, string name, long bytes);

    [LoggerMessage(
        452, LogLevel.Warning,
        "The backup to {To} cannot be written: {Reason} Clients are not affected. The silo tries again every {Seconds} "
        + "s. The backup is {Age} old")]
    public static partial void Fails(ILogger logger, string to, string reason, double seconds, TimeSpan age);

    [LoggerMessage(
        453, LogLevel.Information,
        "The backup to {To} works again")]
    public static partial void GoesOn(ILogger logger, string to);

    [LoggerMessage(
        454, LogLevel.Warning,
        "The backup to {To} fails or is too slow, and the log kept for it has grown to {Bytes} bytes. The silo no "
        + "longer keeps this log (Coord:Backup:MaxLogBytes). When the backup works again, it begins a new line, and "
        + "the time in between cannot be restored")]
    public static partial void LogLetGo(ILogger logger, long bytes, string to);

    [LoggerMessage(
        455, LogLevel.Information,
        "Removed {Count} files from the backup that were older than {Days} days")]
    public static partial void Removed(ILogger logger, int count, int days);
}
