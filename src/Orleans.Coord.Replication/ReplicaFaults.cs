namespace Orleans.Coord.Replication;

/// <summary>
/// Bugs that tests plant in a replica, to prove that their checkers find them. Never set in production.
/// </summary>
[Flags]
internal enum ReplicaFaults
{
    None = 0,

    /// <summary>Answers reads at once, before the session's earlier requests.</summary>
    ReadEarly = 1 << 0,

    /// <summary>Answers a sync without asking the leader.</summary>
    SyncAtOnce = 1 << 1,

    /// <summary>A new leader grants no session a lease, so none ever expires.</summary>
    GrantNothing = 1 << 2,

    /// <summary>A new leader takes over sessions with almost nothing left of their time-outs.</summary>
    GrantLittle = 1 << 3,

    /// <summary>Reports a change after the answer that shows it.</summary>
    EventsLate = 1 << 4,

    /// <summary>Keeps its clients when a snapshot from the leader replaces its tree.</summary>
    KeepClients = 1 << 5,

    /// <summary>A leader ignores what other members report of their clients.</summary>
    IgnoreTouches = 1 << 6,

    /// <summary>Never sends again what was lost on the way to the leader.</summary>
    NeverResend = 1 << 7,

    /// <summary>Answers a linearizable read without asking the leader.</summary>
    ReadLocally = 1 << 8,

    /// <summary>Applies all committed entries in one turn, however long they take.</summary>
    ApplyAll = 1 << 9,

    /// <summary>Answers all of a client's reads in one turn, however long they take.</summary>
    ReadAll = 1 << 10,

    /// <summary>Closes every connection if one client watches too much.</summary>
    CutAll = 1 << 11,

    /// <summary>Admits numbered writes however many results are kept. The tree has a switch for its own rule.</summary>
    KeepAllResults = 1 << 12,

    /// <summary>A follower answers pings without waiting for the leader.</summary>
    PingLocally = 1 << 13,

    /// <summary>A leader answers its own clients' pings without asking a quorum.</summary>
    PingWithoutQuorum = 1 << 14,

    /// <summary>A leader acknowledges other members' touches without asking a quorum.</summary>
    TouchWithoutQuorum = 1 << 15,

    /// <summary>Ends a session as soon as its client has closed, without waiting for the grace.</summary>
    SkipGrace = 1 << 16,

    /// <summary>Never ends a session when its grace is over.</summary>
    IgnoreGrace = 1 << 17,

    /// <summary>Ends a session after the grace although it has attached again.</summary>
    GraceEndsNewConnection = 1 << 18,

    /// <summary>Starts the grace although the host has ended the connection.</summary>
    GraceAfterAnyClose = 1 << 19,

    /// <summary>Tells clients that their graces are withdrawn, and applies them all the same.</summary>
    KeepWithdrawnGrace = 1 << 20,

    /// <summary>Takes any holder of an id for the one that the configuration names.</summary>
    IgnoreTenure = 1 << 21,

    /// <summary>Lets an id return before the consensus group has committed the removal of its former holder.</summary>
    ReturnEarly = 1 << 22,

    /// <summary>An owner keeps its connections although it does not reach the store.</summary>
    ServeWithoutProof = 1 << 23,
}
