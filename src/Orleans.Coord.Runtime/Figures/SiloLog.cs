using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Log messages of the replica's host for the operator. The event ids never change, so alarms may rely on them.
/// </summary>
internal static partial class SiloLog
{
    [LoggerMessage(
        300, LogLevel.Information,
        "This member ({Member}) leads term {Term} now, after {WithoutMs} ms without a leader. Writes go through it")]
    public static partial void Leads(ILogger logger, ReplicaId member, Term term, long withoutMs);

    [LoggerMessage(
        301, LogLevel.Information,
        "Member {Leader} leads term {Term} now, after {WithoutMs} ms without a leader; this member follows it")]
    public static partial void Follows(ILogger logger, ReplicaId leader, Term term, long withoutMs);

    [LoggerMessage(
        302, LogLevel.Warning,
        "The leader is lost: member {Leader}, which led term {Term} for {LedMs} ms, no longer answers. Writes wait "
        + "until the members have elected a new leader, which they do by themselves. If this lasts, check whether "
        + "that member runs and can be reached")]
    public static partial void LeaderLost(ILogger logger, ReplicaId leader, Term term, long ledMs);

    [LoggerMessage(
        303, LogLevel.Warning,
        "This member ({Member}) no longer leads term {Term}: a majority of the voters did not answer in time. Voters "
        + "linked: {Linked}; not linked: {NotLinked}. {Advice}")]
    public static partial void StoppedLeading(
        ILogger logger, ReplicaId member, Term term, string linked, string notLinked, string advice);

    [LoggerMessage(
        304, LogLevel.Warning,
        "This member ({Member}) has had no leader for {Seconds} s, and accepts no writes until it has one. Voters "
        + "linked with it: {Linked}; not linked: {NotLinked}. A leader needs a majority of the voters {Voters}. "
        + "{Advice}")]
    public static partial void NoQuorum(
        ILogger logger, ReplicaId member, long seconds, string linked, string notLinked, string voters, string advice);

    [LoggerMessage(
        305, LogLevel.Information,
        "This member ({Member}) has waited {Seconds} s to be added to its ensemble. Add it with ./coord member add. "
        + "If you have added it, it cannot reach the leader: check its settings and the network")]
    public static partial void NotAdded(ILogger logger, ReplicaId member, long seconds);

    [LoggerMessage(
        306, LogLevel.Information,
        "Member {Leader} gave up leadership on request, after it led term {Term} for {LedMs} ms. Another member will "
        + "lead soon")]
    public static partial void HandedOver(ILogger logger, ReplicaId leader, Term term, long ledMs);

    [LoggerMessage(310, LogLevel.Information, "Member {Member} was added to the ensemble: {Text}")]
    public static partial void MemberAdded(ILogger logger, long member, string text);

    [LoggerMessage(
        311, LogLevel.Information,
        "Member {Member} was removed from the ensemble ({Text}). If its silo runs, keep it running until it logs "
        + "event 411")]
    public static partial void MemberRemoved(ILogger logger, long member, string text);

    [LoggerMessage(312, LogLevel.Information, "Member {Member} was changed: {Text}")]
    public static partial void MemberChanged(ILogger logger, long member, string text);

    [LoggerMessage(313, LogLevel.Information, "This member ({Member}) {What}")]
    public static partial void Votes(ILogger logger, ReplicaId member, string what);

    [LoggerMessage(
        320, LogLevel.Information,
        "Sessions that have expired: {Count}. Their clients were silent for longer than their time-outs, or gone "
        + "for longer than their disconnect graces, or an operator or a silo ended them, or they made room for new "
        + "ones (Coord:MaxSessions). Their ephemeral znodes were deleted. If many expire at once, the network was "
        + "interrupted or the clients were paused")]
    public static partial void SessionsExpired(ILogger logger, long count);

    [LoggerMessage(330, LogLevel.Information, "A snapshot of zxid 0x{Zxid:x} is durable; it took {Milliseconds} ms")]
    public static partial void SnapshotTaken(ILogger logger, long zxid, long milliseconds);

    [LoggerMessage(
        331, LogLevel.Information,
        "This member was too far behind to catch up from the log. It has installed the leader's snapshot of zxid "
        + "0x{Zxid:x}. Its clients reconnect")]
    public static partial void SnapshotInstalled(ILogger logger, long zxid);

    [LoggerMessage(
        340, LogLevel.Critical,
        "Writes are stopped: {Reason}. The members' states differ, and none has a majority. Reads still work. Do not "
        + "delete any member's data: keep a copy of all data folders, find out which state is right, and restore it "
        + "from a snapshot")]
    public static partial void WritesStopped(ILogger logger, string reason);

    [LoggerMessage(
        341, LogLevel.Warning,
        "The tree takes {Mebibytes} MiB and fills its memory, here or on a majority of the voters. This silo refuses "
        + "its clients' writes, except deletes. Delete znodes, or give all members more memory "
        + "(Coord:MaxTreeBytes)")]
    public static partial void TreeFull(ILogger logger, long mebibytes);

    [LoggerMessage(342, LogLevel.Information, "The tree has room again, and this silo accepts writes")]
    public static partial void TreeHasRoom(ILogger logger);

    [LoggerMessage(
        344, LogLevel.Warning,
        "Member {Member} has other values for {Settings} than this member. That is expected during a rolling change. "
        + "Otherwise, give all members the same values")]
    public static partial void SettingsDiffer(ILogger logger, ReplicaId member, string settings);

    [LoggerMessage(
        345, LogLevel.Warning,
        "{Count} lines are missing from this log, because the application's logger was blocked or failed. Check its "
        + "output")]
    public static partial void LinesLost(ILogger logger, long count);

    [LoggerMessage(
        350, LogLevel.Warning,
        "A sync of the log has taken {Milliseconds} ms and is still running. Writes may wait until it ends. "
        + "The disk of {Path} is busy, slow or broken: check its load and the kernel's messages")]
    public static partial void SyncHangs(ILogger logger, long milliseconds, string path);

    [LoggerMessage(
        351, LogLevel.Warning,
        "The disk is slow: a sync of the log took {Milliseconds} ms, and writes waited that long. Something else uses "
        + "the disk of {Path}, or it is failing. Give the log a disk of its own, or a faster one")]
    public static partial void SlowSync(ILogger logger, long milliseconds, string path);

    [LoggerMessage(
        352, LogLevel.Warning,
        "The store is slow: a write of the log has waited {Milliseconds} ms, and all clients wait with it. Check the "
        + "store's load, the network to it, and whether the application's queries fill the pool of connections")]
    public static partial void SlowStore(ILogger logger, long milliseconds);

    [LoggerMessage(
        360, LogLevel.Warning,
        "The certificate that this silo shows to {Whom} expires on {End:u}, in {Days} days. Renew it and replace its "
        + "file before then, or they will refuse to connect")]
    public static partial void CertificateEnds(ILogger logger, string whom, DateTime end, int days);

    [LoggerMessage(
        361, LogLevel.Error,
        "The certificate that this silo shows to {Whom} expired on {End:u}, and they refuse to connect. Renew it and "
        + "replace its file")]
    public static partial void CertificateEnded(ILogger logger, string whom, DateTime end);

    [LoggerMessage(
        362, LogLevel.Warning,
        "The clock of member {Member} is {Offset} {Direction} the clocks of the other members. The ensemble ignores "
        + "it, but the times in that machine's log are wrong, and it may refuse valid certificates. Set the clock, and "
        + "check that machine's time service")]
    public static partial void ClockFarOff(ILogger logger, ReplicaId member, TimeSpan offset, string direction);

    [LoggerMessage(
        363, LogLevel.Warning,
        "This process did not run for {Seconds} s, so it answered neither its clients nor the other members. Its "
        + "machine was paused or is overloaded. If this happens again, check the load, and the host of a virtual "
        + "machine")]
    public static partial void DidNotRun(ILogger logger, long seconds);

    [LoggerMessage(400, LogLevel.Information, "This is {What}; its data is in {Folder}")]
    public static partial void Starts(ILogger logger, string what, string folder);

    [LoggerMessage(401, LogLevel.Warning, "{Warning}")]
    public static partial void OpenPort(ILogger logger, string warning);

    [LoggerMessage(402, LogLevel.Warning, "Recovery: {Note}")]
    public static partial void Recovery(ILogger logger, string note);

    [LoggerMessage(
        403, LogLevel.Warning,
        "The limit on open files allows only {Usable} clients. To serve the {Wanted} clients of Coord:MaxConnections, "
        + "raise the limit (ulimit -n)")]
    public static partial void FewFiles(ILogger logger, int usable, int wanted);

    [LoggerMessage(
        424, LogLevel.Information,
        "This silo has {Mebibytes} MiB of memory (Coord:MemoryBytes), so some limits have lower defaults. It uses "
        + "{Limits}")]
    public static partial void LittleMemory(ILogger logger, long mebibytes, string limits);

    [LoggerMessage(
        404, LogLevel.Information,
        "This silo is new and joins as an observer. Its client port opens once the leader has added it")]
    public static partial void JoinsByItself(ILogger logger);

    [LoggerMessage(
        405, LogLevel.Information,
        "This silo is new and waits to be added. Run ./coord member add {Id}=HOST:PORT --clients PORT with this silo's "
        + "addresses, and --servers with the address of a member. Then the port for clients opens")]
    public static partial void WaitsToBeAdded(ILogger logger, int id);

    [LoggerMessage(
        406, LogLevel.Information, "This silo has {Znodes} znodes at zxid 0x{Zxid:x} and listens on {EndPoint}")]
    public static partial void Serves(ILogger logger, int znodes, long zxid, System.Net.IPEndPoint endPoint);

    [LoggerMessage(
        412, LogLevel.Information,
        "Connect with TLS, by a name that is in this silo's certificate, for instance: ./coord status --servers "
        + "NAME:{Port} --ca CA.pem --cert CLIENT.pem --key CLIENT-key.pem. Clients without TLS are not served. Ctrl-C "
        + "stops this silo")]
    public static partial void HowToConnectWithTls(ILogger logger, int port);

    [LoggerMessage(
        407, LogLevel.Information,
        "Connect any ZooKeeper client, for instance: zkCli.sh -server {Address}. Ctrl-C stops this silo")]
    public static partial void HowToConnect(ILogger logger, string address);

    [LoggerMessage(
        416, LogLevel.Information,
        "Orleans clients on this machine connect with UseCoordCluster(\"{Members}\", \"{KeyFile}\")")]
    public static partial void HowToConnectOrleans(ILogger logger, string members, string keyFile);

    [LoggerMessage(408, LogLevel.Information, "This silo is stopping on request")]
    public static partial void Stops(ILogger logger);

    [LoggerMessage(
        462, LogLevel.Warning,
        "This silo serves ZooKeeper clients, but has not joined its Orleans cluster yet. It keeps trying, and prints "
        + "`ready` when Orleans clients can connect too. Check the other silos")]
    public static partial void NotJoined(ILogger logger);

    [LoggerMessage(409, LogLevel.Information, "This silo was stopped before it was ready")]
    public static partial void StoppedEarly(ILogger logger);

    [LoggerMessage(410, LogLevel.Critical, "The silo has to stop. {Reason}")]
    public static partial void Fails(ILogger logger, string reason);

    [LoggerMessage(
        411, LogLevel.Warning,
        "This silo was removed from its ensemble. It no longer serves clients. Stop it. Delete its data directory "
        + "once the others accept writes without it. To add this machine again, use a new id")]
    public static partial void Removed(ILogger logger);

    [LoggerMessage(
        414, LogLevel.Information, "Metrics, probes and admin commands are at {Address} (docs/service/monitoring.md)")]
    public static partial void ForOperators(ILogger logger, string address);

    [LoggerMessage(
        415, LogLevel.Information,
        "Open the dashboard in a browser: {Address}/dashboard. To log in, use the token in {File}")]
    public static partial void HowToSee(ILogger logger, string address, string file);

    [LoggerMessage(
        420, LogLevel.Warning,
        "{Count} more lines like this one were left out in the last {Seconds} s, event {Event} of {Category}: {Text}")]
    public static partial void RepeatsSuppressed(
        ILogger logger, long count, long seconds, int @event, string category, string text);
}
