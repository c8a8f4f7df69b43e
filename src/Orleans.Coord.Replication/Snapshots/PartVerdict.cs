namespace Orleans.Coord.Replication;

/// <summary>What became of a snapshot's part that was offered to the log.</summary>
public enum PartVerdict
{
    /// <summary>It is proposed.</summary>
    Taken,

    /// <summary>The log accepts no more for now; offer it again.</summary>
    NoRoom,

    /// <summary>This member does not lead. Offer it to the leader.</summary>
    NotLeader,
}
