namespace Orleans.Coord;

/// <content>What one client may use of a member's resources. Each member decides for its own clients.</content>
public static partial class CoordLimits
{
    /// <summary>
    /// Identities of a connection: its address, and those that it adds with <c>auth</c>. Every write carries them.
    /// </summary>
    [Limit(LimitTopic.Clients, "", "`AUTHFAILED`, and the connection is closed")]
    public const int MaxIdentities = 64;

    /// <summary>Total size of a connection's identities, as they are sent with every write.</summary>
    [Limit(LimitTopic.Clients, "bytes", "`AUTHFAILED`, and the connection is closed")]
    public const int MaxIdentitiesBytes = 16 * 1024;

    /// <summary>Size of the credentials in one <c>auth</c> request, or of the token in one SASL request.</summary>
    [Limit(LimitTopic.Clients, "bytes", "`AUTHFAILED`, and the connection is closed")]
    public const int MaxCredentialsBytes = 64 * 1024;

    /// <summary>What a client or another member sends during a TLS handshake, with its certificates.</summary>
    [Limit(LimitTopic.Clients, "bytes", "The connection is closed")]
    public const int MaxTlsHandshakeBytes = 32 * 1024;

    /// <summary>
    /// What each connection may hold of requests, and again of replies, outside the two budgets. So small requests go
    /// on when a budget is short.
    /// </summary>
    [Limit(LimitTopic.Clients, "bytes", "While half of a budget is taken, the connection waits")]
    public const int FreeConnectionBytes = 4 << 10;

    /// <summary>
    /// While half of a budget is taken, a client must read a quarter of its unread output in this time, or send a
    /// quarter of a large request that it has begun.
    /// </summary>
    [Limit(LimitTopic.Clients, "ms", "Such connections are closed, the largest holder first, until there is room")]
    public const int MaxStallMs = 3_000;

    /// <summary>Requests of one session that wait for the log, the leader or an earlier request.</summary>
    [Limit(LimitTopic.Clients, "", "Further requests of the session wait")]
    public const int MaxPendingRequests = 16_384;

    /// <summary>Syncs and linearizable reads of one member's clients that wait for the leader.</summary>
    [Limit(LimitTopic.Clients, "", "Further ones wait, except in sessions that have none under way")]
    public const int MaxWaitingSyncs = 2_048;

    /// <summary>Pings of one session that wait for the leader.</summary>
    [Limit(LimitTopic.Clients, "", "Further requests of the session wait")]
    public const int MaxWaitingPings = 64;

    /// <summary>
    /// An unfinished list keeps the children that are deleted meanwhile. All of them may take <c>MaxTreeBytes</c>,
    /// divided by this number.
    /// </summary>
    [Limit(LimitTopic.Clients, "", "The connection whose list has kept the most for the longest is closed")]
    public const int DepartedPart = 8;

    /// <summary>Connections to the admin port.</summary>
    [Limit(LimitTopic.Clients, "", "The oldest connection is closed")]
    public const int MaxAdminConnections = 100;

    /// <summary>Size of a request's body at the admin port, unless it is a snapshot.</summary>
    [Limit(LimitTopic.Requests, "bytes", "The request fails")]
    public const int MaxAdminBodyBytes = 30_000_000;

    /// <summary>Seconds in which a caller of the admin port must read a list.</summary>
    [Limit(LimitTopic.Clients, "", "The connection is closed")]
    public const int MaxAdminReadSeconds = 30;

    /// <summary>TLS records without data, such as key updates, that a client may send between two replies.</summary>
    [Limit(LimitTopic.Clients, "bytes", "The connection is closed")]
    public const int MaxTlsBytesWithoutData = 128 << 10;

    /// <summary>Size of one write in the log: the request, the caller's identities and what the member adds.</summary>
    [Limit(LimitTopic.Requests, "bytes", "`BADARGUMENTS`")]
    public const int MaxCommandBytes = 48 << 20;

    /// <summary>
    /// Names in all paths of one write. A name counts as 8, or as 1 if the previous operation's path has the same
    /// folder. A path counts as at least 1 for every 8 bytes. Each entry of an access control list counts as 4, even a
    /// duplicate.
    /// </summary>
    [Limit(LimitTopic.Requests, "", "`BADARGUMENTS`")]
    public const int MaxWriteNames = 1 << 20;

    /// <summary>Length of a watched path. Only larger frames than the default ones can reach this.</summary>
    [Limit(LimitTopic.Requests, "bytes", "`THROTTLEDOP`, as for one watch too many; `BADARGUMENTS` from getChanges")]
    public const int MaxWatchedPathBytes = 1 << 20;

    /// <summary>
    /// Grains of each kind that Orleans clients keep busy on one silo: sessions, streams of changes, and znodes. A
    /// small silo allows one for each 8 KiB of <c>MaxUnsentBytes</c>, and at least 4,096.
    /// </summary>
    [Limit(
        LimitTopic.Clients, "",
        "Further sessions and streams are refused. Further grains of znodes end after each call")]
    public const int MaxGrains = 20_000;

    /// <summary>
    /// New sessions, and again reconnects, that one address gets in one period once a flood of connects has begun to
    /// fill a nearly full disk. At most 100 addresses are served in a period. The period is one second at first, and
    /// doubles as connects take more of the disk, until there is space for a snapshot.
    /// </summary>
    [Limit(LimitTopic.Disk, "", "The connection is closed, and the client tries again")]
    public const int MaxFullDiskConnects = 8;

    /// <summary>
    /// The secret of one credential in a call of a znode's grain. A call has at most 8 credentials, and their schemes
    /// have at most 64 characters.
    /// </summary>
    [Limit(LimitTopic.Clients, "bytes", "`BADARGUMENTS`")]
    public const int MaxCallSecretBytes = 4_096;

    /// <summary>Callers of one silo's znode grains that have different credentials.</summary>
    [Limit(LimitTopic.Clients, "", "A new one replaces the longest idle one. If none is idle, it gets `THROTTLEDOP`")]
    public const int MaxGrainCallers = 256;

    /// <summary>Members that one <c>reconfig</c> request can name: those that join, and those that leave.</summary>
    [Limit(LimitTopic.Requests, "", "`BADARGUMENTS`")]
    public const int MaxReconfigMembers = 256;

    /// <summary>
    /// The largest value of the setting <c>MaxFrameBytes</c>. Members can always exchange entries of this size.
    /// </summary>
    [Limit(LimitTopic.Requests, "bytes", "The silo does not start")]
    public const int LargestMaxFrameBytes = 32 << 20;

    /// <summary>
    /// Total size of the paths in one list of sessions or watches (<c>dump</c>, <c>wchp</c>, <c>wchc</c>). Each
    /// watch counts for 64 bytes more. A byte that JSON may escape counts for six.
    /// </summary>
    [Limit(LimitTopic.Clients, "bytes", "The list ends there, and says so")]
    public const int MaxReportBytes = 16 << 20;

    /// <summary>
    /// Total size of the names that label the metrics of quotas. A byte that JSON may escape counts for six.
    /// </summary>
    [Limit(LimitTopic.Clients, "bytes", "The longest names have no metrics. Their quotas still apply")]
    public const int MaxQuotaLabelBytes = 32 << 10;

    /// <summary>Contenders for a lock that the silo searches to tell one of them who is before it.</summary>
    [Limit(LimitTopic.Requests, "", "`BADARGUMENTS`. The SDK then lists the contenders itself")]
    public const int MaxLockContenders = 2_000;
}
