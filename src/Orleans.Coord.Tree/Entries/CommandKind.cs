namespace Orleans.Coord.Tree;

/// <summary>
/// What a command asks of the state machine. The values are in logs on disk: never change one, and never exceed 15.
/// </summary>
public enum CommandKind : byte
{
    /// <summary>A client's write, or an internal one (session 0). The body is the client's jute request.</summary>
    Request = 1,

    /// <summary>A new session.</summary>
    CreateSession = 2,

    /// <summary>A connection takes a session over.</summary>
    AttachSession = 3,

    /// <summary>A session was silent for its time-out.</summary>
    ExpireSession = 4,

    /// <summary>A part of a snapshot that is to replace the tree.</summary>
    RestorePart = 5,

    /// <summary>A part of a large command, which runs with its last part.</summary>
    Part = 6,
}

/// <summary>
/// Settings of the proposing replica, and facts that only the leader knows. The command carries them, so that all
/// replicas judge it alike.
/// </summary>
[Flags]
public enum CommandOptions : byte
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>TTL znodes may be created (ZooKeeper's <c>extendedTypesEnabled</c>).</summary>
    ExtendedTypesAllowed = 1,

    /// <summary>Writes beyond a hard quota are refused (ZooKeeper's <c>enforceQuota</c>).</summary>
    EnforceQuota = 2,

    /// <summary>The membership may be changed (ZooKeeper's <c>reconfigEnabled</c>).</summary>
    ReconfigAllowed = 4,

    /// <summary>When the leader proposed it, no quorum of the requested voters followed.</summary>
    NewConfigLacksQuorum = 8,

    /// <summary>When the leader proposed it, the voters were being changed.</summary>
    ReconfigUnderWay = 16,

    /// <summary>
    /// The write takes long, so the leader may let others pass it. This changes nothing when the entry is applied.
    /// </summary>
    Heavy = 32,
}
