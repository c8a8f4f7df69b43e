namespace Orleans.Coord.Replication;

/// <summary>
/// Remembers how far the other members have come, so that a member that returns with less is noticed. The replica calls
/// it in its turn, and nothing here waits.
/// </summary>
public interface IPeerMemory
{
    /// <inheritdoc cref="Consensus.RaftStart.RolledBackTo"/>
    internal Term? RolledBackTo => null;

    /// <summary>A member has committed entries durably, up to this index.</summary>
    void Committed(ReplicaId member, long index);

    /// <summary>
    /// This member cannot go on, because the others lack entries that it knows to be committed. Only this call waits
    /// for the disk.
    /// </summary>
    /// <param name="last">The end of its log.</param>
    internal void NoteNewest(LogIndex last)
    {
    }
}
