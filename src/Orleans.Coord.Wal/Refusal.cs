using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>The messages that operators get: which file, what is wrong with it, what to do.</summary>
internal static class Refusal
{
    // The others refuse an emptied directory under the old id for good, because they remember its incarnation.
    private const string Restore =
        "Do not delete anything. If this silo runs alone, restore the directory from a backup. If other members "
        + "accept writes without it, they have everything. Then keep a copy of this directory, and replace "
        + "the member with one that has a new id and an empty directory (docs/service/members.md, \"A member's machine "
        + "or disk is gone\"). If they do not, see \"The quorum is lost\" there. Never start the old id with an empty "
        + "directory, because the others refuse that for good.";

    /// <summary>What an exception says is wrong, without what to do. For damage that needs no action.</summary>
    internal static string Finding(StorageException damage) =>
        damage.Message.Replace(" " + Restore, "", StringComparison.Ordinal);

    internal static StorageException Unusable(string directory, DiskException cause) => new(
        cause.Error switch
        {
            _ when cause.Path == RecordDisk.StoreName => Refused(cause),
            DiskError.AccessDenied =>
                $"The data directory {directory} cannot be written ({cause.Message}). " +
                "Give this user write permission, or choose another directory.",
            DiskError.NotADirectory =>
                $"The data directory {directory} is not a directory ({cause.Message}). Choose another path.",
            DiskError.NoSpace =>
                $"The disk that holds the data directory {directory} is full ({cause.Message}). Free some space.",
            _ => $"The data directory {directory} cannot be used ({cause.Message}). Check the disk and the path.",
        },
        cause);

    internal static StorageException Owned(string directory, string owner)
    {
        string who = owner.Length == 0 ? "another process"
            : owner == Environment.ProcessId.ToString(CultureInfo.InvariantCulture) ? $"this process (pid {owner})"
            : $"process {owner}";
        return new StorageException(
            $"The data directory {directory} is in use by {who}, " +
            $"which holds {Path.Combine(directory, FileNames.Lock)}. " +
            "Stop that process first, or choose another directory.");
    }

    internal static StorageException OthersDirectory(
        string directory, ReplicaId owner, string ensemble, ReplicaId member) => new(
        $"The data directory {directory} belongs to member {owner} of the ensemble '{ensemble}', but this silo is " +
        $"member {member}. Start each member with its own directory (Coord:DataDirectory), its own id " +
        "(Coord:ReplicaId) and the settings of its group: Coord:Cluster or Coord:Members. Nothing is lost or " +
        "changed, and no member needs to be removed.");

    internal static StorageException OtherEnsemble(
        string directory, ReplicaId owner, string ensemble, string asked) => new(
        $"The data directory {directory} belongs to member {owner} of the ensemble '{ensemble}', but this silo is " +
        $"set to run in the ensemble '{asked}'. Give it the directory that it had before, or set Coord:EnsembleName " +
        $"to {ensemble}. Nothing is lost or changed. To rename an ensemble on purpose, stop all its members and " +
        $"delete the file {FileNames.Member} in each data directory.");

    internal static StorageException PeersDirectory(string directory, ReplicaId member) => new(
        $"The data directory {directory} knows member {member} as another one, so it is not that member's own. " +
        "Start each member with its own directory (Coord:DataDirectory) and its own id (Coord:ReplicaId). Nothing is " +
        "lost or changed, and no member needs to be removed.");

    internal static StorageException NewerFormat(string file, int version) => new(
        $"{file} says format {version}, which is from a newer release. "
        + $"This release knows format {Manifest.NewestFormat}. "
        + "Start the newer release, or choose another directory.");

    internal static StorageException Damaged(string file, string what) => new($"{file} is damaged: {what}. {Restore}");

    internal static StorageException Damaged(string file, long offset, string what) => new(
        string.Create(CultureInfo.InvariantCulture, $"{file} is damaged at offset {offset}: {what}. {Restore}"));

    internal static StorageException Missing(string file, string why) => new($"{file} is missing: {why}. {Restore}");

    internal static StorageException Unfinished(string directory) =>
        new($"An import, restore or recovery into {directory} did not finish. Empty the folder, and run it again.");

    internal static StorageException TailInDoubt(string file, long offset, string what) => new(
        string.Create(CultureInfo.InvariantCulture, $"{file} is damaged at offset {offset}: {what}. ") +
        "The batch there may have been acknowledged. Keep a copy of this directory. Do not put an older file in " +
        "its place, because that loses more. If other members accept writes, replace this one under a new id. " +
        "Otherwise start once with --accept-tail-loss, which drops the writes from there on.");

    internal static StorageException DiskFailed(DiskException cause) => new(
        cause.Path == RecordDisk.StoreName ? Refused(cause)
        : cause.Error == DiskError.TakenOver
            ? $"This silo must stop running the replica ({cause.Message}). The new owner has all acknowledged writes."
        : cause.Error == DiskError.RolledBack
            ? $"The database has lost writes that it had confirmed ({cause.Message}). It was restored, or a standby "
                + "that was behind has replaced it. After a restart, the silos serve without these writes. If the "
                + "newest state of the database still exists, stop all silos and bring it back."
            : $"Writing to disk failed ({cause.Message}). Unacknowledged writes may be lost, and no more are accepted. "
                + "Check the disk, then restart.",
        cause);

    internal static StorageException ReadFailed(string file, DiskException cause) => new(
        $"{file} cannot be read ({cause.Message}). Check the disk. {Restore}", cause);

    // The store's own reason names the cure.
    private static string Refused(DiskException cause) => $"The replica cannot {cause.Message}";
}
