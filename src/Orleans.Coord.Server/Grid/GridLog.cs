using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Server.Grid;

/// <summary>The grid's messages.</summary>
internal static partial class GridLog
{
    /// <summary>The name of their logger.</summary>
    public const string Category = "Orleans.Coord.Grid";

    [LoggerMessage(660, LogLevel.Information, "{Step}")]
    public static partial void Step(ILogger logger, string step);

    [LoggerMessage(661, LogLevel.Information, "Changed the catalog of namespaces for an operator: {Request}")]
    public static partial void Granted(ILogger logger, string request);

    [LoggerMessage(662, LogLevel.Information, "This silo runs member {Member} of namespace {Name}, in {Folder}")]
    public static partial void Runs(ILogger logger, int member, string name, string folder);

    [LoggerMessage(
        663, LogLevel.Error,
        "Member {Member} of namespace {Name} does not run. The other namespaces are not affected, and `coord "
        + "namespace show` tells whether a successor is being built. The cause: {Reason}")]
    public static partial void NotRunning(ILogger logger, int member, string name, string reason);

    [LoggerMessage(
        664, LogLevel.Information, "Deleted {Folder}, because its member was removed, or its namespace deleted")]
    public static partial void Deleted(ILogger logger, string folder);

    [LoggerMessage(
        665, LogLevel.Warning,
        "This silo cannot serve the clients of namespace {Name}, because port {Port} is not available. It keeps "
        + "trying. Stop the program that uses the port. If that is another silo, set Coord:NamespacePortOffset")]
    public static partial void PortBusy(ILogger logger, string name, int port);

    [LoggerMessage(
        666, LogLevel.Error,
        "Looking after the namespaces failed: {Reason} This silo tries again, and the members that run keep running. "
        + "If this lasts, check the znode /zookeeper/config/grid and the data folder")]
    public static partial void Failed(ILogger logger, string reason);

    [LoggerMessage(
        667, LogLevel.Information,
        "Namespace {Name} hands its leadership from silo {From} to silo {To}, to spread the leaders")]
    public static partial void Spreads(ILogger logger, string name, int from, int to);

    [LoggerMessage(
        668, LogLevel.Information,
        "Removed the backups in namespaces/{Folder}, because that namespace was deleted more than {Days} days ago")]
    public static partial void BackupsRemoved(ILogger logger, string folder, int days);
}
