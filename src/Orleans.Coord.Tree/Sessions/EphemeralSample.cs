namespace Orleans.Coord.Tree;

/// <summary>Up to 16 of a session's ephemerals, for estimates of what its end costs.</summary>
internal readonly ref struct EphemeralSample
{
    private const int Most = 16;

    private readonly ZnodeTree _tree;
    private readonly IndexedSet? _slots;
    private readonly long _first;

    public EphemeralSample(CoordStateMachine machine, long sessionId)
    {
        _tree = machine.Tree;
        _slots = _tree.EphemeralsOf(sessionId);
        // The sample moves with the log, so a client cannot put its expensive znodes where nobody looks.
        _first = (uint)TreeHash.Pair((ulong)sessionId, machine.LastApplied);
    }

    /// <summary>The number of all the session's ephemerals.</summary>
    public int Total => _slots?.Count ?? 0;

    /// <summary>The number of those in the sample.</summary>
    public int Count => Math.Min(Most, Total);

    public Znode this[int index] => _tree[_slots![(int)((_first + ((long)index * Total / Count)) % Total)]]!.Value;
}
