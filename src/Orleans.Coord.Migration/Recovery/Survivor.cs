using Orleans.Coord.Migration.Export;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Recovery;

/// <summary>What one member still has of a group that lost its majority, and the new group made from it.</summary>
internal sealed class Survivor
{
    private readonly string _ensemble;
    private readonly CoordStateMachine _machine;

    private Survivor(string path, ReplicaId id, string ensemble, SavedState saved)
    {
        Path = path;
        Id = id;
        _ensemble = ensemble;
        RefusedBy = File.Exists(System.IO.Path.Combine(path, "REFUSED"))
            ? new PeerRegistry(path, new NativeDisk()).RefusedBy
            : [];
        Notes = saved.Machine.Ensemble.WasRemoved(id)
            ? [.. saved.Notes, $"Member {id} was being removed. If the others went on without it, its data is old."]
            : saved.Notes;
        LastZxid = saved.Machine.LastApplied;
        LastTerm = saved.LastTerm;
        Undecided = Math.Max(0, saved.Last.Value - saved.Committed.Value);
        EphemeralCount = saved.Machine.EphemeralCount;
        Zxid = ImportTarget.ZxidAfter(LastZxid);
        EnsembleConfig config = Alone(saved);
        Others = [.. saved.Machine.Ensemble.Members.Where(member => member.Id != id.Value).Select(member => member.Id)];
        _machine = saved.Machine.At(Zxid, saved.Machine.LastTime, config, saved.Machine.FeatureLevel);
    }

    /// <summary>Its data directory.</summary>
    public string Path { get; }

    /// <summary>Its id, which it keeps.</summary>
    public ReplicaId Id { get; }

    /// <summary>The other members of its group, which are removed.</summary>
    public IReadOnlyList<long> Others { get; }

    /// <inheritdoc cref="PeerRegistry.RefusedBy"/>
    public IReadOnlyList<ReplicaId> RefusedBy { get; }

    /// <inheritdoc cref="SavedState.Notes"/>
    public IReadOnlyList<string> Notes { get; }

    /// <summary>The zxid of its last entry.</summary>
    public long LastZxid { get; }

    /// <summary>The term of its last entry. It counts before the zxid: Raft paper, section 5.4.1.</summary>
    public Term LastTerm { get; }

    /// <summary>The zxid at which the new group begins.</summary>
    public long Zxid { get; }

    /// <summary>How many of its last entries may not have been acknowledged.</summary>
    public long Undecided { get; }

    /// <summary>How many ephemeral znodes are deleted.</summary>
    public int EphemeralCount { get; }

    /// <summary>Znodes of the new group.</summary>
    public int ZnodeCount => _machine.ZnodeCount;

    /// <summary>Reads a stopped member's directory with its whole log. Does not change it.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="target">The new one.</param>
    /// <param name="acceptTailLoss">Whether to cut off a damaged last batch.</param>
    /// <exception cref="StartupException">It is in use, damaged, not a member's, or belongs to a group that needs no
    /// recovery; or the new directory cannot be used.</exception>
    public static Survivor Read(string path, string target, bool acceptTailLoss)
    {
        path = System.IO.Path.GetFullPath(path);
        TargetFolder.ForSilo(target);
        SavedState.RequireData(path);
        (ReplicaId id, string ensemble) = DirectoryOwner.Find(path, new NativeDisk())
            ?? throw new StartupException(
                $"{path} does not say whose it is: it has no file MEMBER. Start its silo once with this version, stop "
                + "it, and try again.");
        return new Survivor(path, id, ensemble, SavedState.OfMember(path, acceptTailLoss));
    }

    /// <summary>Writes the new group's first member, and reads it back.</summary>
    /// <exception cref="Replication.StorageException">It cannot be written, or does not read back.</exception>
    public void Write(string target)
    {
        ImportTarget.Write(TargetFolder.ForSilo(target), [Id], _machine);
        DirectoryOwner.SetTenure(target, new NativeDisk(), _machine.Ensemble.TenureOf(Id));
        DirectoryOwner.Settle(target, new NativeDisk(), Id, _ensemble);
    }

    private EnsembleConfig Alone(SavedState saved)
    {
        EnsembleConfig old = saved.Machine.Ensemble;
        if (saved.Group.IsSoleVoter(Id))
        {
            throw new StartupException($"Member {Id} is the only voter of its group. Just start it.");
        }

        if (old.IsEmpty)
        {
            throw new StartupException(
                $"{Path} does not contain the list of members (/zookeeper/config), so the new group could not refuse "
                + "the old members. Create a new ensemble instead: ./coord import --from-snapshot.");
        }

        // A removed voter keeps its vote until the new voters have caught up. It may have the only copy.
        EnsembleMember own = old.Find(Id)
            ?? old.Removed.FirstOrDefault(member => member.Replica == Id && saved.Group.IsVoter(Id))
            ?? throw new StartupException(
                $"Member {Id} is not in the group's list of members: it was removed, or not yet added. Use another "
                + "survivor.");
        return old.TenureOf(Id) == DirectoryOwner.TenureOf(Path, new NativeDisk())
            ? old.Only(own, Zxid)
            : throw new StartupException(
                $"The list of members in {Path} means another holder of the id {Id}. Use another survivor.");
    }
}
