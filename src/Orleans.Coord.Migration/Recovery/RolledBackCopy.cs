using System.Globalization;
using Orleans.Coord.Consensus;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Recovery;

/// <summary>
/// A silo's data directory from a disk snapshot, with the members of namespaces in it. Snapshots of several machines
/// are never of the same moment, so the members refuse each other as old copies until an operator accepts them.
/// </summary>
/// <remarks>
/// An election finds the newest copy, unless a majority of older ones has started first and begun a later term. So the
/// copy to keep leaps ahead: its tree becomes a snapshot with a far higher term and index. It then wins the election,
/// and the others take that snapshot in place of all they have, as any member does that is far behind.
/// </remarks>
internal sealed class RolledBackCopy
{
    // Not from the clock: which copy wins must not depend on the order in which the operator runs the commands.
    private const long ZxidLeap = 1L << 32;
    private const long TermLeap = 1 << 20;

    // The operator's choice wins against a copy that has found itself to be the newest.
    private const int LeapsOfChoice = 2;

    private readonly string _path;
    private readonly bool _acceptTailLoss;
    private readonly Member[] _members;

    private RolledBackCopy(string path, bool acceptTailLoss, Member[] members) =>
        (_path, _acceptTailLoss, _members) = (path, acceptTailLoss, members);

    /// <summary>Reads a stopped silo's directory. Does not change it.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="acceptTailLoss">Whether to cut off a damaged last batch.</param>
    /// <param name="isChosen">Whether the operator wants this copy, whatever the others have.</param>
    /// <exception cref="StartupException">It is in use, damaged, or not a data directory.</exception>
    public static RolledBackCopy Read(string path, bool acceptTailLoss, bool isChosen)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        SavedState.RequireData(path);
        string namespaces = Path.Combine(path, "namespaces");
        string[] folders = Directory.Exists(namespaces) ? Directory.GetDirectories(namespaces) : [];
        Member root = Of(path, isChosen ? LeapsOfChoice : 0);
        if (isChosen && root.Leaps == 0)
        {
            throw new StartupException($"{path} is not a voter's directory, so the group cannot go on with it.");
        }

        // The namespaces are on the same disk snapshot. They may never have run since, for lack of the default tree.
        IEnumerable<string> others = folders.Where(DataDirectory.Exists).Order(StringComparer.Ordinal);
        return new(path, acceptTailLoss, [root, .. others.Select(folder => Of(folder, root.Leaps))]);

        Member Of(string folder, int leaps)
        {
            var disk = new NativeDisk();
            SavedState saved = SavedState.OfMember(folder, acceptTailLoss);
            ReplicaId id = DirectoryOwner.Find(folder, disk)?.Member
                ?? new ReplicaId((byte)(MemberFolders.OwnerOf(folder)?.Member ?? 0));
            // A learner cannot lead, and would be ahead of every leader for ever.
            bool isVoter = saved.Group.IsVoter(id);
            leaps = leaps == 0 && Rollback.IsNewest(folder, disk, saved.Last) ? 1 : leaps;
            return new(folder, saved.Last, saved.LastTerm, saved.Machine.LastTime, isVoter ? leaps : 0);
        }
    }

    /// <summary>What the copy has, and what is lost.</summary>
    public string Describe()
    {
        IEnumerable<string> lines = _members.Select(member => string.Create(
            CultureInfo.InvariantCulture,
            $"  {(member.Folder == _path ? "The default tree" : Path.GetRelativePath(_path, member.Folder))} ends at "
            + $"zxid 0x{member.Last.Value:x}, in term {member.LastTerm.Value}, written at "
            + $"{DateTimeOffset.FromUnixTimeMilliseconds(member.LastMs):u}."
            + $"{(member.Leaps > 0 ? " It is kept." : "")}"));
        string choice = _members[0].Leaps switch
        {
            0 => "Each group waits for all its voters, and then goes on with the newest of their copies.",
            1 => "The others lack writes that this copy has. So each group waits for all its voters, and keeps this.",
            _ => "Each group waits for all its voters, and then goes on with this copy.",
        };
        return $"""
            This lets the silo with {_path} run although its data may be an old copy.
            {string.Join('\n', lines)}
            {choice}
            Writes after that copy are lost, even acknowledged ones. If older copies have served since they were put
            back, their writes are lost too. To choose the copy yourself, add --keep-this-copy on its machine.
            Zxids, sequence numbers and fencing tokens may be given out again. So restart all clients, and reset
            whatever has stored a fencing token.
            """;
    }

    /// <summary>Lets each member run. If this is interrupted, it can be repeated.</summary>
    /// <exception cref="StartupException">A silo has started meanwhile.</exception>
    /// <exception cref="Replication.StorageException">A directory cannot be written.</exception>
    public void Accept()
    {
        var disk = new NativeDisk();
        using (disk.TryLock(Path.Combine(_path, FileNames.Lock), out _)
            ?? throw new StartupException($"{_path} is in use. Stop its silo first."))
        {
            foreach (Member member in _members)
            {
                Rollback.Accept(member.Folder, disk, member.NewTerm);
            }

            Array.ForEach(_members[1..], Leap);
        }

        // The default tree comes last, because its leap ends the effect of its file NEWEST. It takes the lock itself.
        Leap(_members[0]);
    }

    private void Leap(Member member)
    {
        if (member.Leaps == 0)
        {
            return;
        }

        // Read again, because the trees of all namespaces may not fit into the memory together.
        SavedState saved = SavedState.OfMember(member.Folder, _acceptTailLoss);
        CoordStateMachine old = saved.Machine;
        long zxid = old.LastApplied + (member.Leaps * ZxidLeap);
        var owner = FileOwner.IfRoot(Path.Combine(member.Folder, FileNames.Manifest));
        try
        {
            ImportTarget.Replace(
                member.Folder, _acceptTailLoss, old.At(zxid, old.LastTime, old.Ensemble, old.FeatureLevel),
                new SnapshotMetadata(new LogIndex(zxid), member.NewTerm, saved.Group.Encode()));
        }
        finally
        {
            owner?.Take(member.Folder);
        }
    }

    private sealed record Member(string Folder, LogIndex Last, Term LastTerm, long LastMs, int Leaps)
    {
        public Term NewTerm => new(LastTerm.Value + (Leaps * TermLeap));
    }
}
