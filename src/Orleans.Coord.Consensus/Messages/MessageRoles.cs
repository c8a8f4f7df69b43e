namespace Orleans.Coord.Consensus;

/// <summary>What a message is for, as far as its transport cares. A batch has the roles of all its messages.</summary>
[Flags]
internal enum MessageRoles
{
    /// <summary>No message.</summary>
    None = 0,

    /// <summary>It only keeps a group or its sessions alive, and is quick to handle.</summary>
    Heartbeat = 1,

    /// <summary>An Append with entries. The follower acknowledges it after its sync.</summary>
    Entries = 2,

    /// <summary>An Append that only tells of a commit. It may be late or lost: each heartbeat tells that too.</summary>
    Commit = 4,

    /// <summary>A follower has stored entries. That stays true however late it arrives.</summary>
    Acknowledgement = 8,

    /// <summary>Anything else.</summary>
    Other = 16,
}
