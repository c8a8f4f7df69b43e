using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>The times that a replica goes by. They come from its host and from the other members' reports.</summary>
internal sealed class ReplicaTime(RaftNode raft, CurrentTree tree)
{
    private readonly GroupClock _group = new();

    /// <summary>The time at which the turn began.</summary>
    public TurnTime Now { get; set; }

    /// <summary>
    /// The time that this process has run, in milliseconds. The silence of others is measured in it, not by the clock.
    /// </summary>
    public long RanMs { get; set; }

    /// <summary>
    /// The time for an entry, in milliseconds since 1970. Members report their clocks together with what they have
    /// committed, and only other members' reports count.
    /// </summary>
    public long StampMs => _group.StampMs(Now, raft.Configuration, tree.Machine.LastTime);

    /// <summary>The voters whose clocks are far from the middle one, and by how much.</summary>
    public IReadOnlyList<(ReplicaId Member, long OffsetMs)> FarOff(ReplicaId self) =>
        _group.FarOff(Now, self, raft.Configuration, tree.Machine.LastTime);

    /// <summary>Another member has shown its clock.</summary>
    public void Heard(ReplicaId member, long wallMs) => _group.Heard(member, wallMs, Now.MonotonicMs);
}
