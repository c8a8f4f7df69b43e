using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client;

/// <summary>The client's log messages.</summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Information, "Connected to {Server}: session {SessionId:x}, time-out {TimeoutMs} ms")]
    public static partial void Connected(ILogger logger, string server, long sessionId, int timeoutMs);

    [LoggerMessage(2, LogLevel.Warning, "Session {SessionId:x} has lost its connection to {Server}: {Reason}")]
    public static partial void ConnectionLost(ILogger logger, string server, long sessionId, string reason);

    [LoggerMessage(EventId = 3, Message = "No connection to {Server}: {Reason}")]
    public static partial void ConnectFailed(ILogger logger, LogLevel level, string server, string reason);

    [LoggerMessage(4, LogLevel.Error, "Session {SessionId:x} has expired: {Reason}")]
    public static partial void Expired(ILogger logger, long sessionId, string reason);

    [LoggerMessage(5, LogLevel.Error,
        "The server refused the credential of scheme {Scheme}: {Code}. The client is closed")]
    public static partial void AuthRefused(ILogger logger, string scheme, CoordErrorCode code);

    [LoggerMessage(1100, LogLevel.Error,
        "This client's namespace was deleted, so the client is closed. If there is now a namespace {Name}, it is "
        + "another one")]
    public static partial void OtherNamespace(ILogger logger, string name);

    [LoggerMessage(6, LogLevel.Information, "Session {SessionId:x} closed")]
    public static partial void Closed(ILogger logger, long sessionId);

    [LoggerMessage(7, LogLevel.Information,
        "Closed session {SessionId:x} on the server. This client had given it up. Its ephemeral znodes are deleted")]
    public static partial void ClosedLate(ILogger logger, long sessionId);

    [LoggerMessage(1180, LogLevel.Warning,
        "DisconnectGrace has no effect with {Server}, so this process keeps its locks for the session's time-out if it "
        + "ends. The server is ZooKeeper, or it cannot see this client's connection over grains")]
    public static partial void NoGrace(ILogger logger, string server);
}
