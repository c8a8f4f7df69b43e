namespace Orleans.Coord.Replication;

/// <summary>
/// Short notes that the hosts of a group's members send one another, for their operators. A lost note does no harm, and
/// members of an older version ignore them. Called in the replica's turn, so nothing here waits and nothing throws.
/// </summary>
public interface IMemberNotes
{
    /// <summary>The longest note, in bytes.</summary>
    const int MaxBytes = 16 << 10;

    /// <summary>The note that each member gets when it is first heard after it was linked; empty for none.</summary>
    ReadOnlyMemory<byte> Greeting { get; }

    /// <summary>A member has sent a note. Returns false if it cannot be true.</summary>
    bool Take(ReplicaId from, ReadOnlySpan<byte> note);
}
