namespace Orleans.Coord.Replication;

/// <summary>
/// Remembers how far the other members have come, so that a member that returns with less is noticed. The replica calls
/// it in its turn, and nothing here waits.
/// </summary>
public interface IPeerMemory
{
    /// <summary>The newest entry's term when an operator accepted these data as an old copy; null if never.</summary>
    internal Term? RolledBackTo => null;

    /// <summary>Which holder of its id this member is. See <see cref="Tree.Tenures"/>.</summary>
    internal ushort Tenure => 0;

    /// <summary>Rises whenever <see cref="HeardTenure"/> changes.</summary>
    internal int TenuresHeard => 0;

    /// <summary>The highest tenure in which a holder of an id has greeted this process.</summary>
    internal ushort HeardTenure(ReplicaId member) => 0;

    /// <summary>This member has applied a configuration. Holders before those that it names are refused.</summary>
    internal void Follow(Tree.EnsembleConfig listed)
    {
    }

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
