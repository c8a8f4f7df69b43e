using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Owner;

/// <summary>The messages of a silo whose log is in the application's grain storage.</summary>
internal static partial class OwnerLog
{
    public const string Category = "Orleans.Coord.Owner";

    [LoggerMessage(
        1440, LogLevel.Information,
        "This silo now owns the log and serves it: epoch {Epoch}, {Znodes} znodes, loaded in {Ms} ms")]
    public static partial void Serves(ILogger logger, long epoch, int znodes, long ms);

    [LoggerMessage(1441, LogLevel.Information, "This silo no longer owns the log: {Reason}")]
    public static partial void Ended(ILogger logger, string reason);

    [LoggerMessage(
        1442, LogLevel.Warning,
        "The grain storage {Name} does not answer: {Reason}. Writes wait, and holders lose their locks if this lasts. "
        + "Check the store and the network to it. The silo goes on when the store answers")]
    public static partial void Away(ILogger logger, string name, string reason);

    [LoggerMessage(1443, LogLevel.Information, "The grain storage {Name} answers again")]
    public static partial void Back(ILogger logger, string name);

    [LoggerMessage(
        1444, LogLevel.Error,
        "This silo cannot run the log in the grain storage {Name}, and tries again. Do what the reason says: {Reason}")]
    public static partial void Refused(ILogger logger, string name, string reason);

    [LoggerMessage(
        1445, LogLevel.Warning,
        "This silo waits, and serves no locks meanwhile. Do what the reason says, unless you expect it: {Reason}")]
    public static partial void Waits(ILogger logger, string reason);

    [LoggerMessage(
        1447, LogLevel.Error,
        "This silo serves no ZooKeeper clients, because its port is not available. Choose another ClientPort")]
    public static partial void NoPort(ILogger logger, Exception error);

    [LoggerMessage(
        1448, LogLevel.Critical,
        "This silo no longer follows the owner of the log, and continues without locks. Restart the silo, and please "
        + "report this with the exception")]
    public static partial void Failed(ILogger logger, Exception error);

    [LoggerMessage(
        1449, LogLevel.Warning,
        "This silo's clock is {Seconds} s {Direction} the time of the log. The log keeps its time, so that no lease is "
        + "cut short. Set this machine's clock. If that clock is right, stop all silos, and start them again")]
    public static partial void ClockFarOff(ILogger logger, long seconds, string direction);

    [LoggerMessage(
        1450, LogLevel.Information,
        "The log takes its tree from the snapshot {File}, at zxid 0x{Zxid:x}. Remove the setting ImportSnapshot once "
        + "the silos serve")]
    public static partial void Imports(ILogger logger, string file, long zxid);

    [LoggerMessage(
        1451, LogLevel.Information,
        "The log began with the snapshot {File}, so it is not imported again. Remove the setting ImportSnapshot")]
    public static partial void NotImported(ILogger logger, string file);

    [LoggerMessage(
        1452, LogLevel.Error,
        "The setting ImportSnapshot does not fit the log that the silos serve. Do what the reason says: {Reason}")]
    public static partial void WrongImport(ILogger logger, string reason);

    [LoggerMessage(
        1453, LogLevel.Error,
        "The database has lost writes that it had confirmed: it was restored, copied or emptied, or a standby has "
        + "taken over without them. The processes go on from what it has now. All locks are free, and fencing tokens "
        + "still rise. Leases and the records of jobs have gone back with it, so a job may run again")]
    public static partial void GoesOn(ILogger logger);
}
