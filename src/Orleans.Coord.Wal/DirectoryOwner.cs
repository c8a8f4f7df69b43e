using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Remembers, durably, which member a directory belongs to (file <c>MEMBER</c>). A silo that is started with another
/// member's directory says so and changes nothing. A directory without the file, from an older version, belongs to the
/// first member that opens it.
/// </summary>
public static class DirectoryOwner
{
    /// <summary>
    /// Sets the times of the small files to now, so that a job that deletes old files spares them. A running member
    /// replaces a lost log or snapshot, but not most of these. Throws nothing.
    /// </summary>
    /// <param name="directory">An owned data directory on this machine.</param>
    public static void KeepYoung(string directory)
    {
        foreach (string name in FileNames.Small)
        {
            try
            {
                File.SetLastWriteTimeUtc(Path.Combine(directory, name), DateTime.UtcNow);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Not every member has every file.
            }
        }
    }

    /// <summary>
    /// Makes sure that the directory belongs to a member. If nobody owns it yet, the member claims it.
    /// </summary>
    /// <param name="directory">An owned data directory.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="member">The member that is to run with it.</param>
    /// <param name="ensemble">Its ensemble's name: one word.</param>
    /// <exception cref="StorageException">The directory belongs to another member, is damaged, or cannot be
    /// written.</exception>
    public static void Settle(string directory, IDisk disk, ReplicaId member, string ensemble)
    {
        if (TextFile.Read(disk, directory, FileNames.Member) is not { } text)
        {
            RefuseIfMetAsPeer(directory, disk, member);
            TextFile.Write(disk, directory, FileNames.Member, Format(member, ensemble));
            return;
        }

        (ReplicaId owner, string group) = Parse(Path.Combine(directory, FileNames.Member), text);
        if (owner != member)
        {
            throw Refusal.OthersDirectory(directory, owner, group, member);
        }

        if (group != ensemble)
        {
            throw Refusal.OtherEnsemble(directory, owner, group, ensemble);
        }
    }

    /// <summary>
    /// The member that a directory belongs to, and the name of its ensemble. Null if the directory does not say.
    /// </summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    public static (ReplicaId Member, string Ensemble)? Find(string directory, IDisk disk) =>
        TextFile.Read(disk, directory, FileNames.Member) is { } text
            ? Parse(Path.Combine(directory, FileNames.Member), text)
            : null;

    /// <summary>Which holder of its id the directory's member is (file <c>TENURE</c>; none for the first).</summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    internal static ushort TenureOf(string directory, IDisk disk) => ushort.TryParse(
        TextFile.Read(disk, directory, FileNames.Tenure) ?? "0", CultureInfo.InvariantCulture, out ushort tenure)
            ? tenure
            : throw Refusal.Damaged(Path.Combine(directory, FileNames.Tenure), "it contains no number");

    /// <summary>Records the tenure of a new member, before its first start.</summary>
    /// <exception cref="StorageException">It cannot be written.</exception>
    internal static void SetTenure(string directory, IDisk disk, ushort tenure)
    {
        if (TenureOf(directory, disk) != tenure)
        {
            try
            {
                disk.CreateDirectory(directory);
            }
            catch (DiskException e)
            {
                throw Refusal.Unusable(directory, e);
            }

            TextFile.Write(
                disk, directory, FileNames.Tenure, string.Create(CultureInfo.InvariantCulture, $"{tenure}\n"));
        }
    }

    /// <summary>Empties a closed directory that has nothing from a leader. Its next start is a first one.</summary>
    /// <param name="directory">Its path. If that leads to other data by now, they stay.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="incarnation">The incarnation of the directory that was found empty.</param>
    /// <exception cref="StorageException">A file cannot be deleted.</exception>
    internal static void Release(string directory, IDisk disk, ulong incarnation)
    {
        try
        {
            string[] found = [.. disk.List(directory)];
            if (Manifest.Read(disk, directory)?.Incarnation != incarnation)
            {
                // The member's real disk may have been mounted meanwhile.
                return;
            }

            // VOTERS goes last. Until then, the directory starts as the member that it was.
            string[] names =
            [
                .. found.Where(static name =>
                    FileNames.IsSegment(name, out _) || FileNames.IsSnapshot(name, out _, out _)),
                FileNames.Manifest, FileNames.Refused, FileNames.Shown, FileNames.Peers, FileNames.Member,
                FileNames.Voters,
            ];
            foreach (string name in names.Intersect(found))
            {
                disk.Delete(Path.Combine(directory, name));
                disk.SyncDirectory(directory);
            }
        }
        catch (DiskException e)
        {
            throw Refusal.Unusable(directory, e);
        }
    }

    // A member never connects to itself. If the directory remembers this member as another one, it is the wrong
    // directory.
    private static void RefuseIfMetAsPeer(string directory, IDisk disk, ReplicaId member)
    {
        if (new PeerRegistry(directory, disk).Find(member) is not null)
        {
            throw Refusal.PeersDirectory(directory, member);
        }
    }

    private static string Format(ReplicaId member, string ensemble) =>
        string.Create(CultureInfo.InvariantCulture, $"member {member.Value}\nensemble {ensemble}\n");

    private static (ReplicaId Owner, string Ensemble) Parse(string path, string text)
    {
        string[] words = text.Split(' ', '\n');
        return words is ["member", var id, "ensemble", var ensemble, ""]
            && byte.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out byte owner)
            && owner > 0 && Format(new ReplicaId(owner), ensemble) == text
            ? (new ReplicaId(owner), ensemble)
            : throw Refusal.Damaged(path, "its content has changed");
    }
}
