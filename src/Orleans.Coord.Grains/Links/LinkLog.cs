using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Grains.Links;

/// <summary>Log messages about links, for the operator.</summary>
internal static partial class LinkLog
{
    public const string Category = "Orleans.Coord.Links";

    [LoggerMessage(240, LogLevel.Information, "Replica {Peer} answers again")]
    public static partial void Up(ILogger logger, ReplicaId peer);

    [LoggerMessage(
        241, LogLevel.Warning,
        "Replica {Peer} cannot be reached: {Reason}. This silo keeps trying. The group works as long as a majority is "
        + "reached. Check whether that silo runs")]
    public static partial void Down(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        242, LogLevel.Warning,
        "Dropped messages to or from replica {Peer}: {Reason}. The sender tries again. If this lasts, check that "
        + "replica's disk, its load and the network")]
    public static partial void NoRoom(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        243, LogLevel.Error,
        "Replica {Peer}: {Reason}. That is impossible. That replica's program or data is damaged, or somebody "
        + "impersonates it. This replica ignores the message")]
    public static partial void Untrue(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        1120, LogLevel.Warning,
        "Closed Orleans' connection with {Remote}, because it brought nothing for seconds while that silo took new "
        + "connections. Orleans opens another one. If this happens often, check the firewalls between the silos")]
    public static partial void Silent(ILogger logger, EndPoint? remote);
}
