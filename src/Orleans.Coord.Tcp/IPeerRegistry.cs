using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Remembers what each member has shown about its data. A wiped disk gets a new incarnation, so it cannot vote twice
/// under its old id. An old copy of a disk shows less than before, so it cannot vote without what it acknowledged.
/// </summary>
public interface IPeerRegistry
{
    /// <summary>The members that take this one for an old copy. Any thread may ask. It never waits.</summary>
    IReadOnlyList<ReplicaId> RefusedBy { get; }

    /// <summary>
    /// Remembers durably that a member has refused this one as an old copy, or has welcomed it. The transport calls it
    /// in the same way as <see cref="Judge"/>.
    /// </summary>
    void NoteAnswer(ReplicaId member, bool isRefused);

    /// <summary>
    /// Judges a member that connects, and remembers its data durably if it is welcome. The transport's threads call
    /// this, one call at a time; it may wait for the disk. An exception closes the connection, and the member tries
    /// again.
    /// </summary>
    PeerJudgement Judge(ReplicaId member, in PeerIdentity shown);

    /// <summary>A member greets, before its id is looked at. It may be a later holder of that id.</summary>
    internal void Hear(ReplicaId member, ulong incarnation)
    {
    }

    /// <summary>Whether a member was ever welcome. Any thread may call this. It never waits.</summary>
    bool Knows(ReplicaId member);
}
