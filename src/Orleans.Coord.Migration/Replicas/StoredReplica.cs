using Orleans.Coord.Migration.Export;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Replicas;

/// <summary>
/// One of the replicas that 0.4.0 kept in a database, and the owner's log that is made from it. The replica with the
/// newest log has every acknowledged write, as it would have won the next election (Raft paper, section 5.4.1).
/// </summary>
/// <param name="Id">The replica.</param>
/// <param name="Founders">The voters that it began with; empty if it joined later.</param>
/// <param name="Saved">Its state after all entries of its log.</param>
internal sealed record StoredReplica(ReplicaId Id, string Founders, SavedState Saved)
{
    private const string OwnersFolder = "/coord";

    /// <summary>Reads a replica's snapshot and its whole log.</summary>
    /// <exception cref="StartupException">The records are damaged.</exception>
    public static StoredReplica Read(string clusterId, ReplicaId id, MemoryRecords records)
    {
        string folder = $"/{clusterId}/replica-{id}";
        try
        {
            using var disk = new RecordDisk(records, "init-db");
            using DataDirectory directory = DataDirectory.Open(folder, new WalOptions { OwnThreads = false }, disk);
            return new(id, string.Join(',', FirstVoters.Read(folder, disk) ?? []), SavedState.Of(directory, disk));
        }
        catch (Exception e) when (e is IOException or SnapshotFormatException or FeatureLevelException)
        {
            throw new StartupException(
                $"Replica {id} cannot be read, so nothing was changed: {e.Message} If the others are a majority, "
                + $"delete its rows (coord_record, keys {id}/...), and run init-db again.", e);
        }
    }

    /// <summary>Of this replica and another one, the one with the newer log.</summary>
    /// <exception cref="StartupException">They are of different groups, so their logs cannot be compared.</exception>
    public StoredReplica OrNewer(StoredReplica other)
    {
        if (Founders.Length > 0 && other.Founders.Length > 0 && Founders != other.Founders)
        {
            throw new StartupException(
                $"The replicas have two trees, so nothing was changed: one group began with the voters {Founders}, and "
                + $"replica {other.Id} with {other.Founders}. Delete the rows of the replicas that you do not want "
                + "(coord_record, keys ID/...), and run init-db again.");
        }

        bool isNewer = Saved.LastTerm != other.Saved.LastTerm
            ? other.Saved.LastTerm > Saved.LastTerm
            : other.Saved.Last > Saved.Last;
        return (isNewer ? other : this) with { Founders = Founders.Length > 0 ? Founders : other.Founders };
    }

    /// <summary>The records of a released log with this tree. It keeps its zxids and its sessions.</summary>
    public MemoryRecords ToOwnersLog(string clusterId)
    {
        CoordStateMachine machine = Saved.Machine;
        machine.ForgetMembers();
        var records = new MemoryRecords();
        var nobody = new OwnerNote(
            "0.0.0.0:0@0", clusterId, Math.Max(machine.FeatureLevel, FeatureLevels.Floor), IsReleased: true);
        using var disk = new RecordDisk(records, nobody.ToString());
        ImportTarget.Write(OwnersFolder, [new ReplicaId(1)], machine, new Term(Saved.LastTerm.Value + 1), disk);
        return records;
    }
}
