namespace Orleans.Coord;

/// <content>What members carry to each other.</content>
public static partial class CoordLimits
{
    /// <summary>The largest message between members: one entry and its envelope.</summary>
    [Limit(LimitTopic.Members, "bytes", "The message is dropped and logged. No entry needs a larger one")]
    public const int MaxPeerMessageBytes = 72 << 20;

    /// <summary>The largest frame on a link between members. A larger message travels in pieces.</summary>
    [Limit(LimitTopic.Members, "bytes", "The link is closed")]
    public const int MaxLinkFrameBytes = 64 << 20;

    /// <summary>
    /// Total size of the messages from other members that wait in this one. Each counts for 128 bytes more. One sender
    /// may have half of it. A small silo allows less.
    /// </summary>
    [Limit(LimitTopic.Members, "bytes", "Further messages are dropped and counted, and the sender repeats them")]
    public const int MaxQueuedPeerBytes = 256 << 20;

    /// <summary>Each sender may have this much waiting, even if others have used up all room.</summary>
    [Limit(LimitTopic.Members, "bytes", "`MaxQueuedPeerBytes` applies")]
    public const int SureQueuedPeerBytes = 256 << 10;

    /// <summary>Messages that wait for the link to one member. A single message may be larger.</summary>
    [Limit(LimitTopic.Members, "bytes", "Further messages are dropped, and sent again later")]
    public const int MaxLinkQueueBytes = 64 << 20;

    /// <summary>Messages that wait for the grain of one member, if messages travel through Orleans.</summary>
    [Limit(LimitTopic.Members, "bytes", "Further messages are dropped, and sent again later")]
    public const int MaxGrainQueueBytes = 2 * MaxPeerMessageBytes;

    /// <summary>Large messages that wait to travel to one member in pieces.</summary>
    [Limit(LimitTopic.Members, "bytes", "All of them are dropped, and sent again later")]
    public const int MaxPieceQueueBytes = 128 << 20;

    /// <summary>Large writes that wait at the leader for their turn in the log.</summary>
    [Limit(LimitTopic.Members, "bytes", "Further ones wait at their members")]
    public const int MaxWaitingWriteBytes = 128 << 20;

    /// <summary>
    /// Entries that wait for the leader's own disk. The other members can commit them without that disk.
    /// </summary>
    [Limit(LimitTopic.Members, "bytes", "Writes wait, and the leader hands over to another member")]
    public const long MaxUnsyncedBytes = 128 << 20;

    /// <summary>
    /// How far the group's log may run ahead of a member that has clients. An expensive write counts for more than its
    /// size: about 35 ms of work reach this limit too. A member without clients counts once it has been behind for a
    /// second, or for <c>MaxLagMs</c> if it does not serve. It counts until a minute after it has caught up.
    /// </summary>
    [Limit(
        LimitTopic.Members, "bytes",
        "Writes slow down to that member's speed. A member that is silent for 1 s does not count")]
    public const int MaxLeadBytes = 2 << 20;

    /// <summary>
    /// What each member still accepts in a second while the group waits for a slow one. A write counts for at
    /// least 500 bytes for each znode.
    /// </summary>
    [Limit(LimitTopic.Members, "bytes", "Further writes wait. A member that is even slower falls behind")]
    public const int LeastWriteRate = 4 << 20;

    /// <summary>How far a member may be behind the leader and still serve clients.</summary>
    [Limit(LimitTopic.Members, "ms", "Its clients lose their connections, and take their sessions to other members")]
    public const int MaxLagMs = 10_000;

    /// <summary>Connections to the port for members that have not authenticated yet.</summary>
    [Limit(LimitTopic.Members, "", "The oldest connection of the address with the most connections is closed")]
    public const int MaxStrangers = 64;

    /// <summary>Links to members that are not in the configuration yet.</summary>
    [Limit(LimitTopic.Members, "", "Further ones must wait")]
    public const int MaxGuests = 16;

    /// <summary>Election time-outs that a member without a leader waits for somebody to vouch for a guest.</summary>
    [Limit(LimitTopic.Members, "", "The member then obeys the guest, but only with the key, TLS or `TrustNetwork`")]
    public const int GuestElectionTimeouts = 10;

    /// <summary>
    /// A message's term may be at most this number plus the seconds since 1970. The limit is the same for all
    /// members, and it grows. So even a group that was driven up to it can link and elect again.
    /// </summary>
    [Limit(LimitTopic.Members, "", "The link is closed; the message changes nothing")]
    public const long MaxTerm = 2_200_000_000;

    /// <summary>How many entries a member may claim to have committed beyond the log of one that serves.</summary>
    [Limit(LimitTopic.Members, "", "The link is closed; the message changes nothing")]
    public const long MaxEntriesAhead = 1L << 32;

    /// <summary>Intermediate certificates that a member shows. Each one takes time to check.</summary>
    [Limit(LimitTopic.Members, "", "Further ones are ignored, so the handshake may fail")]
    public const int MaxIntermediates = 4;
}
