using System.Net;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Tcp;

/// <summary>The transport's log messages. Their event ids never change, so alarms may rely on them.</summary>
internal static partial class PeerLog
{
    [LoggerMessage(200, LogLevel.Information, "Member {Self} of {Cluster} listens for the others on {EndPoint}")]
    public static partial void Listening(ILogger logger, ReplicaId self, string cluster, EndPoint endPoint);

    [LoggerMessage(201, LogLevel.Information, "Stopped listening for the other members on {EndPoint}")]
    public static partial void Stopped(ILogger logger, EndPoint endPoint);

    [LoggerMessage(
        202, LogLevel.Error,
        "Could not accept a member on {EndPoint}. This member tries again. Most likely this process has reached its "
        + "limit on open files: raise it (ulimit -n)")]
    public static partial void AcceptFailed(ILogger logger, Exception exception, EndPoint endPoint);

    [LoggerMessage(210, LogLevel.Information, "Linked to member {Peer} at {Address}")]
    public static partial void Linked(ILogger logger, ReplicaId peer, string address);

    [LoggerMessage(
        211, LogLevel.Warning,
        "The link to member {Peer} broke: {Reason}. This member keeps trying to restore it. The group works as long as "
        + "a majority is connected. If this lasts, check whether that member runs")]
    public static partial void Broke(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        212, LogLevel.Warning,
        "Cannot link to member {Peer} at {Address}: {Reason}. This member keeps trying. The group works as long as a "
        + "majority is connected. Start that member, or check its address, the port and the network")]
    public static partial void CannotLink(ILogger logger, ReplicaId peer, string address, string reason);

    [LoggerMessage(213, LogLevel.Information, "Member {Peer} has linked from {Remote}")]
    public static partial void Accepted(ILogger logger, ReplicaId peer, EndPoint? remote);

    [LoggerMessage(214, LogLevel.Information, "The link from member {Peer} ended: {Reason}")]
    public static partial void Ended(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        215, LogLevel.Warning,
        "More than {Bytes} bytes wait for member {Peer}. New messages for it are dropped, and sent again later. That "
        + "member is too slow: check its disk, its load and the network")]
    public static partial void QueueFull(ILogger logger, int bytes, ReplicaId peer);

    [LoggerMessage(
        216, LogLevel.Warning,
        "Messages for member {Peer} are dropped, because this member does not know its address yet. This passes once "
        + "the configuration is read. If it lasts, check Coord:Members")]
    public static partial void NoAddress(ILogger logger, ReplicaId peer);

    [LoggerMessage(217, LogLevel.Information, "Member {Peer} has left the group, or has a new address")]
    public static partial void Left(ILogger logger, ReplicaId peer);

    [LoggerMessage(
        218, LogLevel.Information,
        "Member {Peer} at {Host}:{Port} is not in the configuration yet. This member ignores it until a known member "
        + "vouches for it. If all known members are gone, see Guests in docs/service/members.md")]
    public static partial void Guest(ILogger logger, ReplicaId peer, string host, int port);

    [LoggerMessage(
        219, LogLevel.Information,
        "Member {Peer} was not added to the configuration, and has not connected again. This member no longer tries to "
        + "reach it")]
    public static partial void GuestGone(ILogger logger, ReplicaId peer);

    [LoggerMessage(
        220, LogLevel.Warning,
        "Refused {Remote}, which tried to link as a member: {Reason}. The ensemble continues without it")]
    public static partial void Refused(ILogger logger, EndPoint? remote, string reason);

    [LoggerMessage(
        221, LogLevel.Warning,
        "Closed {Remote}, which connected to the port for members: {Reason}. If it is not a member, block its access "
        + "to that port")]
    public static partial void Malformed(ILogger logger, EndPoint? remote, string reason);

    [LoggerMessage(
        222, LogLevel.Error,
        "Closed the link with {Other}: a fault in this member. The link will be restored. Please report this with the "
        + "exception")]
    public static partial void Fault(ILogger logger, Exception exception, string other);

    [LoggerMessage(
        224, LogLevel.Error,
        "Closed the link from member {Peer}: {Reason}. That is impossible. That member's program or data is damaged, "
        + "or somebody impersonates it. This member ignores the message")]
    public static partial void Untrue(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        225, LogLevel.Error,
        "A message of {Bytes} bytes for member {Peer} is dropped: a link carries at most {Limit}. Please report this")]
    public static partial void TooLarge(ILogger logger, int bytes, ReplicaId peer, int limit);

    [LoggerMessage(
        230, LogLevel.Warning,
        "Dropped a large message to or from member {Peer}: {Reason}. The sender tries again. If this lasts, check "
        + "that member's disk, its load and the network")]
    public static partial void NoRoom(ILogger logger, ReplicaId peer, string reason);

    [LoggerMessage(
        227, LogLevel.Information,
        "The certificates for links between members were read again: {Subject}, valid until {End:u}. New links use "
        + "them")]
    public static partial void Renewed(ILogger logger, string subject, DateTime end);

    [LoggerMessage(
        228, LogLevel.Error,
        "The changed certificates for links between members cannot be used: {Reason}. The old ones stay in use. "
        + "Replace the files before the old certificate expires")]
    public static partial void OldCertificates(ILogger logger, string reason);

    [LoggerMessage(
        226, LogLevel.Warning,
        "{Count} members that are not in the configuration are connected already, so member {Peer} has to wait. Add "
        + "those that belong to the ensemble, and stop the others")]
    public static partial void TooManyGuests(ILogger logger, int count, ReplicaId peer);

    [LoggerMessage(
        229, LogLevel.Error,
        "This member takes no part in the group, because member {Peer} has found its data directory to be an old copy, "
        + "or an empty one. Stop it and put the newest directory back, or mount it. After an import or a restore, give "
        + "it the same data as the others. If there are none, give it an empty directory and a new id")]
    public static partial void StaysOut(ILogger logger, ReplicaId peer);
}
