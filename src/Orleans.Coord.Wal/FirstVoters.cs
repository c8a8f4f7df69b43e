using System.Globalization;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>
/// Remembers, durably, which voters a data directory began with (file <c>VOTERS</c>; none for a member that waits until
/// it is added). A start with other settings must not turn a waiting member into a voter.
/// </summary>
public static class FirstVoters
{
    /// <summary>Whether the directory already remembers what it began with.</summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    public static bool IsSettled(string directory, IDisk disk) => Read(directory, disk) is not null;

    /// <summary>The voters that the directory began with; null before its first start.</summary>
    /// <exception cref="StorageException">The file is damaged, or cannot be read.</exception>
    public static IReadOnlyList<ReplicaId>? Read(string directory, IDisk disk) =>
        TextFile.Read(disk, directory, FileNames.Voters) is { } text
            ? Parse(Path.Combine(directory, FileNames.Voters), text)
            : null;

    /// <summary>The voters that the directory began with. At its first start these are the ones asked for.</summary>
    /// <param name="directory">An owned data directory.</param>
    /// <param name="disk">The disk.</param>
    /// <param name="asked">What the settings say now.</param>
    /// <exception cref="StorageException">The file is damaged, or cannot be read or written.</exception>
    public static IReadOnlyList<ReplicaId> Settle(string directory, IDisk disk, IReadOnlyList<ReplicaId> asked)
    {
        if (Read(directory, disk) is { } first)
        {
            return first;
        }

        TextFile.Write(disk, directory, FileNames.Voters, Format(asked));
        return asked;
    }

    private static string Format(IReadOnlyList<ReplicaId> voters) =>
        "voters" + string.Concat(voters.Select(id => $" {id}")) + "\n";

    private static List<ReplicaId> Parse(string path, string text)
    {
        var voters = new List<ReplicaId>();
        foreach (string word in text.TrimEnd('\n').Split(' ').Skip(1))
        {
            bool readable = byte.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out byte id);
            voters.Add(readable && id > 0 ? new ReplicaId(id) : throw Refusal.Damaged(path, $"it contains '{word}'"));
        }

        return Format(voters) == text ? voters : throw Refusal.Damaged(path, "its content has changed");
    }
}
