using System.Globalization;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Recovery;

/// <summary>What one member still has of a group that lost its majority, and the new group made from it.</summary>
internal sealed class Survivor
{
    private readonly string _path;
    private readonly string _ensemble;
    private readonly CoordStateMachine _machine;

    private Survivor(string path, string target, ReplicaId id, string ensemble, SavedState saved)
    {
        _path = path;
        Id = id;
        _ensemble = ensemble;
        RefusedBy = File.Exists(Path.Combine(path, "REFUSED"))
            ? new PeerRegistry(path, new NativeDisk()).RefusedBy
            : [];
        CoordStateMachine old = saved.Machine;
        Notes = old.Ensemble.WasRemoved(id)
            ? [.. saved.Notes, $"Member {id} was being removed. If the others went on without it, its data is old."]
            : saved.Notes;
        (long lastZxid, int ephemerals) = (old.LastApplied, old.EphemeralCount);
        string others = string.Join(", ", old.Ensemble.Members.Select(one => one.Id).Where(other => other != id.Value));
        Zxid = ImportTarget.ZxidAfter(lastZxid);
        _machine = old.At(Zxid, old.LastTime, Alone(saved), old.FeatureLevel);
        // The term of the last entry counts before its zxid: Raft paper, section 5.4.1.
        Description = string.Create(
            CultureInfo.InvariantCulture,
            $"""
            This starts a new group of member {id} alone, in {target}, with the data in {path}.
              It has {_machine.ZnodeCount} znodes, up to zxid 0x{lastZxid:x}. Later writes are lost.
              Its last entry has term {saved.LastTerm.Value}. Use the survivor with the highest term, then zxid.
              Its last {saved.Undecided} entries may or may not have been acknowledged. They are kept.
              The new group continues at zxid 0x{Zxid:x}, above all that clients have seen.
              All sessions expire, and their {ephemerals} ephemeral znodes are deleted.
              The members {others} are removed, and their ids can never be used again.
            Never start the old members again with their old data, nor this one with {path}. A majority of them
            would continue as the old group, beside the new one.
            """);
    }

    /// <summary>What the new group has, and what is lost, for the operator.</summary>
    public string Description { get; }

    /// <summary>Its id, which it keeps.</summary>
    public ReplicaId Id { get; }

    /// <inheritdoc cref="PeerRegistry.RefusedBy"/>
    public IReadOnlyList<ReplicaId> RefusedBy { get; }

    /// <inheritdoc cref="SavedState.Notes"/>
    public IReadOnlyList<string> Notes { get; }

    /// <summary>The zxid at which the new group begins.</summary>
    public long Zxid { get; }

    /// <summary>Reads a stopped member's directory with its whole log. Does not change it.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="target">The new one.</param>
    /// <param name="acceptTailLoss">Whether to cut off a damaged last batch.</param>
    /// <exception cref="StartupException">It is in use, damaged, not a member's, or belongs to a group that needs no
    /// recovery; or the new directory cannot be used.</exception>
    public static Survivor Read(string path, string target, bool acceptTailLoss)
    {
        path = Path.GetFullPath(path);
        TargetFolder.ForSilo(target);
        SavedState.RequireData(path);
        (ReplicaId id, string ensemble) = DirectoryOwner.Find(path, new NativeDisk())
            ?? throw new StartupException(
                $"{path} does not say whose it is: it has no file MEMBER. Start its silo once with this version, stop "
                + "it, and try again.");
        return new Survivor(path, target, id, ensemble, SavedState.OfMember(path, acceptTailLoss));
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
                $"{_path} does not contain the list of members (/zookeeper/config), so the new group could not refuse "
                + "the old members. Create a new ensemble instead: ./coord import --from-snapshot.");
        }

        // A removed voter keeps its vote until the new voters have caught up. It may have the only copy.
        EnsembleMember own = old.Find(Id)
            ?? old.Removed.FirstOrDefault(member => member.Replica == Id && saved.Group.IsVoter(Id))
            ?? throw new StartupException(
                $"Member {Id} is not in the group's list of members: it was removed, or not yet added. Use another "
                + "survivor.");
        return old.TenureOf(Id) == DirectoryOwner.TenureOf(_path, new NativeDisk())
            ? old.Only(own, Zxid)
            : throw new StartupException(
                $"The list of members in {_path} means another holder of the id {Id}. Use another survivor.");
    }
}
