namespace Orleans.Coord.Tree;

/// <summary>
/// Builds a state from a snapshot's chunks as they arrive, so that an invalid snapshot is noticed early.
/// </summary>
public sealed class SnapshotIntake
{
    private readonly SnapshotReader _reader = new();

    /// <summary>A lower bound for <see cref="CoordStateMachine.MemoryBytes"/> of the znodes read so far.</summary>
    public long MemoryBytes => _reader.MemoryBytes;

    /// <summary>Memory for building a state of what was read so far, roughly. It includes the sessions.</summary>
    public long PeakBytes => _reader.PeakBytes;

    /// <summary>Takes the next chunk.</summary>
    /// <exception cref="SnapshotFormatException">The chunk is not valid.</exception>
    /// <exception cref="FeatureLevelException">The snapshot has a feature level that this version does not
    /// know.</exception>
    public void Add(ReadOnlySpan<byte> chunk) => _reader.Add(chunk);

    /// <summary>Returns the state, once all chunks are in.</summary>
    /// <exception cref="SnapshotFormatException">The chunks contain no valid state, or not the one that their header
    /// describes.</exception>
    public CoordStateMachine Finish()
    {
        CoordStateMachine machine = CoordStateMachine.Assemble(_reader);
        return machine.Digest == _reader.Header.Digest
            ? machine
            : throw new SnapshotFormatException(
                $"This is not a valid snapshot: its content has the digest {machine.Digest:x16}, but its header says "
                + $"{_reader.Header.Digest:x16}.");
    }
}
