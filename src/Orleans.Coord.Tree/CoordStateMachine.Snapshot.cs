namespace Orleans.Coord.Tree;

/// <summary>Makes and restores snapshots.</summary>
public sealed partial class CoordStateMachine
{
    private uint _snapshots;

    /// <summary>The snapshot that is being made, or null.</summary>
    public TreeSnapshot? RunningSnapshot => Tree.Snapshot;

    /// <summary>Begins a snapshot that is exact at <see cref="LastApplied"/>. Only one at a time.</summary>
    public TreeSnapshot BeginSnapshot()
    {
        Invariant.Check(Tree.Snapshot is null);
        _snapshots++;
        Invariant.Check(_snapshots < uint.MaxValue >> 2);
        var snapshot = new TreeSnapshot(this, _snapshots);
        Tree.Snapshot = snapshot;
        Sessions.Snapshot = snapshot;
        return snapshot;
    }

    /// <summary>Builds a machine from a snapshot's chunks, in the order in which they were made.</summary>
    /// <exception cref="SnapshotFormatException">The chunks contain no valid state, or not the one that their header
    /// describes.</exception>
    /// <exception cref="FeatureLevelException">The snapshot has a feature level that this version does not
    /// know.</exception>
    public static CoordStateMachine Restore(IEnumerable<ReadOnlyMemory<byte>> chunks)
    {
        ArgumentNullException.ThrowIfNull(chunks);
        var intake = new SnapshotIntake();
        foreach (ReadOnlyMemory<byte> chunk in chunks)
        {
            intake.Add(chunk.Span);
        }

        return intake.Finish();
    }

    /// <summary>
    /// Builds the state from a snapshot's bytes, without comparing it with the digest in the header. Somebody who
    /// forges a snapshot can forge the digest too, so every state must be usable.
    /// </summary>
    internal static CoordStateMachine Assemble(SnapshotReader reader)
    {
        var machine = new CoordStateMachine(
            reader.Assemble(), reader.Sessions, reader.Header.LastApplied, reader.FeatureLevel)
        {
            LastTime = reader.Header.LastTime,
        };
        machine.Tree.EndEntry();
        machine.RestoreEnsemble(reader.RemovedMembers);
        return machine;
    }

    private void RestoreEnsemble(ReadOnlySpan<byte> removed)
    {
        byte[]? text = Tree.Find(Reconfiguration.ConfigPath)?.Data.ToArray();
        bool read = EnsembleConfig.TryRead(text, removed, out EnsembleConfig? config);
        Ensemble = read && config is { HasPossibleIds: true }
            ? config
            : throw new SnapshotFormatException(
                "This is not a valid snapshot: the ensemble's configuration is malformed.");
    }

    /// <summary>A state made of another system's znodes, without sessions.</summary>
    internal static CoordStateMachine FromImport(ZnodeTree tree, long zxid, long time, byte level)
    {
        var machine = new CoordStateMachine(tree, new SessionTable(), zxid, level) { LastTime = time };
        machine._quotas.Recount();
        return machine;
    }

    internal SnapshotHeader DescribeState() => new(LastApplied, LastTime, Digest, ZnodeCount, Sessions.Count);

    internal void EndSnapshot(TreeSnapshot snapshot)
    {
        Invariant.Check(ReferenceEquals(Tree.Snapshot, snapshot));
        Tree.Snapshot = null;
        Sessions.Snapshot = null;
    }
}
