namespace Orleans.Coord.Replication;

/// <summary>What a replica has refused since it was opened. Read it in the replica's turn.</summary>
public sealed class ReplicaCounters
{
    /// <summary>How many replies would have been longer than allowed.</summary>
    public long RefusedReplies { get; internal set; }

    /// <summary>How many watches exceeded a limit.</summary>
    public long RefusedWatches { get; internal set; }

    /// <summary>How many identities exceeded a connection's limit.</summary>
    public long RefusedIdentities { get; internal set; }

    /// <summary>How many new sessions exceeded the limit.</summary>
    public long RefusedSessions { get; internal set; }

    /// <summary>How many connections had a wrong password, or named a session that does not exist.</summary>
    public long RefusedAttaches { get; internal set; }

    /// <summary>How many logins (auth and SASL) had wrong credentials. Each ended its connection.</summary>
    public long RefusedLogins { get; internal set; }

    /// <summary>
    /// How many sessions expired or were ended by an operator, counted when this member applied their end. Entries in
    /// the log count again after a restart that replays them.
    /// </summary>
    public long Expiries { get; internal set; }

    /// <summary>How many writes were too large for the log and the links.</summary>
    public long RefusedCommands { get; internal set; }

    /// <summary>How many writes of this member's clients reached a limit, a full tree or a low disk.</summary>
    public long RefusedWrites { get; internal set; }

    /// <summary>Bytes of the last entry that this member proposed as a leader; −1 before the first.</summary>
    public long LastProposalBytes { get; private set; } = -1;

    /// <summary>Bytes of the smallest such entry; −1 before the first.</summary>
    public long MinProposalBytes { get; private set; } = -1;

    /// <summary>Bytes of the largest such entry; −1 before the first.</summary>
    public long MaxProposalBytes { get; private set; } = -1;

    /// <summary>Bytes of the watch events that were sent to clients.</summary>
    public long EventBytes { get; internal set; }

    /// <summary>How many requests failed because of a defect. Each ended its connection.</summary>
    public long Faults { get; internal set; }

    /// <summary>How often a session's requests had to continue in a later turn.</summary>
    public long Pauses { get; internal set; }

    /// <summary>How many consensus messages came from senders that no known member has vouched for.</summary>
    public long IgnoredGuestMessages { get; internal set; }

    /// <summary>How often writes were slowed down because a member could not follow.</summary>
    public long Slowdowns { get; internal set; }

    internal void NoteEntry(long bytes, bool isProposal)
    {
        // An entry without a payload opens a term, or changes the group. No client asked for it.
        if (!isProposal || bytes == 0)
        {
            return;
        }

        LastProposalBytes = bytes;
        MinProposalBytes = MinProposalBytes < 0 ? bytes : Math.Min(MinProposalBytes, bytes);
        MaxProposalBytes = Math.Max(MaxProposalBytes, bytes);
    }
}
