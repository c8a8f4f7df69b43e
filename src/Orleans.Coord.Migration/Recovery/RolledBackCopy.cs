using System.Globalization;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Migration.Recovery;

/// <summary>
/// A silo's data directory from a disk snapshot, with the members of namespaces in it. Snapshots of several machines
/// are never of the same moment, so the members refuse each other as old copies until an operator accepts them.
/// </summary>
internal sealed class RolledBackCopy
{
    private readonly string _path;
    private readonly Member[] _members;

    private RolledBackCopy(string path, Member[] members) => (_path, _members) = (path, members);

    /// <summary>Reads a stopped silo's directory. Does not change it.</summary>
    /// <exception cref="StartupException">It is in use, damaged, or not a data directory.</exception>
    public static RolledBackCopy Read(string path, bool acceptTailLoss)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        SavedState.RequireData(path);
        string namespaces = Path.Combine(path, "namespaces");
        string[] folders = Directory.Exists(namespaces) ? Directory.GetDirectories(namespaces) : [];
        return new(path, [Of(path), .. folders.Where(DataDirectory.Exists).Order(StringComparer.Ordinal).Select(Of)]);

        Member Of(string folder)
        {
            SavedState saved = SavedState.OfMember(folder, acceptTailLoss);
            return new(folder, saved.Last, saved.LastTerm);
        }
    }

    /// <summary>What the copy has, and what is lost.</summary>
    public string Describe()
    {
        IEnumerable<string> lines = _members.Select(member => string.Create(
            CultureInfo.InvariantCulture,
            $"  {(member.Folder == _path ? "The default tree" : Path.GetRelativePath(_path, member.Folder))} ends at "
            + $"zxid 0x{member.Last.Value:x}, in term {member.LastTerm.Value}."));
        return $"""
            This lets the silo with {_path} run although its data may be an old copy.
            {string.Join('\n', lines)}
            Each group waits for all its voters, and then goes on with the newest of their copies.
            Writes after that copy are lost, even acknowledged ones. Their zxids, sequence numbers and fencing tokens
            will be given out again. So restart all clients, and reset whatever has stored a fencing token.
            """;
    }

    /// <summary>Lets each member run. If this is interrupted, it can be repeated.</summary>
    /// <exception cref="StartupException">A silo has started meanwhile.</exception>
    /// <exception cref="Replication.StorageException">A directory cannot be written.</exception>
    public void Accept()
    {
        var disk = new NativeDisk();
        using IDisposable held = disk.TryLock(Path.Combine(_path, FileNames.Lock), out _)
            ?? throw new StartupException($"{_path} is in use. Stop its silo first.");
        foreach (Member member in _members)
        {
            Rollback.Accept(member.Folder, disk, member.LastTerm);
        }
    }

    private sealed record Member(string Folder, LogIndex Last, Term LastTerm);
}
